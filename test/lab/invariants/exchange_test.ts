/**
 * Tests how the `exchange` checker validates messages sent on ticks.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { SecretMessage, GroundTruth } from "../../../lab/invariants/checker.ts";
import { ExchangeModel } from "../../../lab/invariants/exchange.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";
import type { Exchange } from "../../../robots/protocols/anti_entropy.ts";
import { FakeRobot, entriesOf, violationMessages, messageFrom, setOf, truth } from "./fixtures.ts";
import { antiEntropy } from "../../support/protocols.ts";

function setup(overrides: Partial<GroundTruth> = {}, ...shares: number[][]) {
  const checker = new ExchangeModel(truth(overrides));
  const robots = [0, 1, 2].map((index) => new FakeRobot(index, shares[index] ?? [1, 2]));
  for (const robot of robots) checker.generationStarted(robot);
  return { checker, robots, first: robots[0]! };
}

/** The first message of a push-pull exchange, sent by a robot that knows words 1 and 2. */
const OPENING = { wantsUpdate: true, offersUpdate: true, summary: setOf([1, 2]) };

/** Simulates one tick in which r1 sends the given messages. */
function ticks(overrides: Partial<GroundTruth>, ...sent: [to: number, Partial<SecretMessage>][]) {
  const { checker, first } = setup(overrides);
  checker.ticking(first);
  for (const [to, content] of sent) checker.sent(first, to, messageFrom(0, content), 5);
  checker.ticked(first, 5);
  return checker;
}

describe("ExchangeModel ticks", () => {
  test.each<[Exchange, boolean, boolean]>([
    ["push-pull", true, true],
    ["pull", true, false],
    ["push", false, true],
  ])(
    "checks the summary and flags in the first message of a %s exchange",
    (exchange, wantsUpdate, offersUpdate) => {
      const flags = { wantsUpdate, offersUpdate };
      expect(
        violationMessages(
          ticks({ protocol: antiEntropy({ exchange }) }, [1, { ...OPENING, ...flags }]),
        ),
      ).toEqual([]);
      for (const wrong of [{ wantsUpdate: !wantsUpdate }, { offersUpdate: !offersUpdate }]) {
        const lines = violationMessages(
          ticks({ protocol: antiEntropy({ exchange }) }, [1, { ...OPENING, ...flags, ...wrong }]),
        );
        expect(lines).toEqual([
          expect.stringContaining(`r1 must start a ${exchange} exchange, got `) as string,
        ]);
      }
    },
  );

  test("expects min(fanout, peer count) messages per tick", () => {
    expect(
      violationMessages(
        ticks({ protocol: antiEntropy({ fanout: 2 }) }, [1, OPENING], [2, OPENING]),
      ),
    ).toEqual([]);
    expect(
      violationMessages(
        ticks({ protocol: antiEntropy({ fanout: 9 }) }, [1, OPENING], [2, OPENING]),
      ),
    ).toEqual([]);
    expect(violationMessages(ticks({ protocol: antiEntropy({ fanout: 1 }), robots: 1 }))).toEqual(
      [],
    );
  });

  test.each<[string, [number, Partial<SecretMessage>][], string]>([
    ["to too few peers", [[1, OPENING]], "must start 2 exchanges per tick, but started 1"],
    [
      "to too many peers",
      [
        [1, OPENING],
        [2, OPENING],
        [0, OPENING],
      ],
      "must start 2 exchanges per tick, but started 3",
    ],
    [
      "to the same robot twice",
      [
        [1, OPENING],
        [1, OPENING],
      ],
      "started two exchanges with r2 in one tick",
    ],
    [
      "an update",
      [
        [1, { ...OPENING, update: entriesOf(1) }],
        [2, OPENING],
      ],
      "sent an update in the first message of an exchange",
    ],
    [
      "no summary",
      [
        [1, { ...OPENING, summary: undefined }],
        [2, OPENING],
      ],
      "did not send a summary",
    ],
    [
      "a summary with missing words",
      [
        [1, { ...OPENING, summary: setOf([1]) }],
        [2, OPENING],
      ],
      "knows words 1, 2, but its summary lists word 1",
    ],
    [
      "a summary with extra words",
      [
        [1, { ...OPENING, summary: setOf([1, 2, 7]) }],
        [2, OPENING],
      ],
      "knows words 1, 2, but its summary lists words 1, 2, 7",
    ],
    [
      "a summary with different words",
      [
        [1, { ...OPENING, summary: setOf([1, 3]) }],
        [2, OPENING],
      ],
      "knows words 1, 2, but its summary lists words 1, 3",
    ],
  ])("reports a tick that sends %s", (_name, sent, line) => {
    const checker = ticks({ protocol: antiEntropy({ fanout: 2 }) }, ...sent);
    expect(checker.violations).toEqual([
      { checker: "exchange", atMs: 5, robot: 0, what: `r1 ${line}` },
    ]);
  });

  test("allows consecutive ticks to pick the same peer", () => {
    const { checker, first } = setup();
    for (let i = 0; i < 3; i++) {
      checker.ticking(first);
      checker.sent(first, 1, messageFrom(0, OPENING), 5);
      checker.ticked(first, 5);
    }
    expect(violationMessages(checker)).toEqual([]);
  });
});

describe("ExchangeModel: messages sent outside a tick or message handler", () => {
  const line = "r1 sent a message outside a tick or message handler";

  test.each<[string, (checker: ExchangeModel, robot: FakeRobot) => void]>([
    ["before the first tick", () => {}],
    [
      "after a tick",
      (checker, robot) => {
        checker.ticking(robot);
        checker.sent(robot, 1, messageFrom(0, OPENING), 5);
        checker.ticked(robot, 5);
      },
    ],
    [
      "after a message handler returned",
      (checker, robot) => {
        checker.receiving(robot, messageFrom(1), 5);
        checker.received(robot, messageFrom(1), 5);
      },
    ],
    [
      "after a crash during a tick",
      (checker, robot) => {
        checker.ticking(robot);
        checker.generationEnded();
      },
    ],
  ])("reports a message sent %s", (_name, act) => {
    const { checker, first } = setup();
    act(checker, first);
    expect(violationMessages(checker)).toEqual([]);
    checker.sent(first, 1, messageFrom(0, OPENING), 5);
    expect(violationMessages(checker)).toEqual([line]);
  });

  test("reports a violation if one robot sends a message during another robot's tick", () => {
    const { checker, robots, first } = setup();
    checker.ticking(robots[1]!);
    checker.sent(first, 2, messageFrom(0, OPENING), 5);
    expect(violationMessages(checker)).toEqual([line]);
  });
});

test.each<[string, (checker: ExchangeModel, robot: FakeRobot, request: SecretMessage) => void]>([
  ["was already handled", (checker, robot, request) => checker.received(robot, request, 5)],
  ["caused a crash", (checker) => checker.generationEnded()],
])(
  "does not treat a new gossip message as a reply when the last received message %s",
  (_name, end) => {
    const { checker, first } = setup();
    const request = messageFrom(1);
    checker.receiving(first, request, 5);
    end(checker, first, request);
    checker.ticking(first);
    checker.sent(first, 2, messageFrom(0, OPENING), 6);
    checker.ticked(first, 6);
    expect(violationMessages(checker)).toEqual([]);
  },
);

test("eventually detects a summary that was mutated in flight", () => {
  const { checker, first } = setup({ robots: 3 });
  const mutated = new (class extends Bitset {
    override get count(): number {
      return 1;
    }
  })(8);
  for (const word of [1, 2]) mutated.add(word);
  for (let i = 0; i < 100; i++) {
    const message = messageFrom(1, { summary: mutated });
    checker.receiving(first, message, i);
    checker.received(first, message, i);
  }
  expect(violationMessages(checker)).toEqual([
    "r1 received a summary with 2 words but a count of 1",
  ]);
});
