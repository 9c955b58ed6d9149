/**
 * Tests how the `exchange` checker validates replies.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { SecretMessage, GroundTruth } from "../../../lab/invariants/checker.ts";
import { ExchangeModel } from "../../../lab/invariants/exchange.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";
import { robotId } from "../../../lib/ids.ts";
import { FakeRobot, entriesOf, violationMessages, messageFrom, setOf, truth } from "./fixtures.ts";

function setup(overrides: Partial<GroundTruth> = {}, ...shares: number[][]) {
  const checker = new ExchangeModel(truth(overrides));
  const robots = [0, 1, 2].map((index) => new FakeRobot(index, shares[index] ?? [1, 2]));
  for (const robot of robots) checker.generationStarted(robot);
  return { checker, robots, first: robots[0]! };
}

/**
 * Simulates r1 sending the given replies to r2, and returns any violations. Robot r1 knows words 1
 * and 2 of the secret.
 */
function checkReplies(
  request: Partial<SecretMessage>,
  ...sent: [to: number, Partial<SecretMessage>][]
): string[] {
  const { checker, first } = setup();
  const message = messageFrom(1, request);
  checker.receiving(first, message, 5);
  for (const [to, content] of sent) checker.sent(first, to, messageFrom(0, content), 5);
  checker.received(first, message, 5);
  return violationMessages(checker);
}

describe("ExchangeModel replies", () => {
  const pushPull = { wantsUpdate: true, offersUpdate: true };
  const local = setOf([1, 2]);

  test.each<[string, Partial<SecretMessage>, [number, Partial<SecretMessage>][]]>([
    [
      "a reply with the words that the peer is missing",
      { ...pushPull, summary: setOf([1]) },
      [[1, { update: entriesOf(2) }]],
    ],
    [
      "a request for missing words",
      { ...pushPull, summary: setOf([1, 2, 3]) },
      [[1, { wantsUpdate: true, summary: local }]],
    ],
    [
      "a reply that both sends and requests words",
      { ...pushPull, summary: setOf([2, 3]) },
      [[1, { wantsUpdate: true, summary: local, update: entriesOf(1) }]],
    ],
    ["no reply if both robots have the same words", { ...pushPull, summary: setOf([1, 2]) }, []],
    ["no reply if no update was requested", { offersUpdate: true, summary: setOf([1]) }, []],
    ["no reply if no update was offered", { wantsUpdate: true, summary: setOf([1, 2, 3]) }, []],
    ["no reply to a message without a summary", pushPull, []],
    [
      "not replying to the robot's own echoed message",
      { ...pushPull, summary: setOf([1]), from: robotId("r1") },
      [],
    ],
  ])("accepts %s", (_name, request, sent) => {
    expect(checkReplies(request, ...sent)).toEqual([]);
  });

  test.each<[string, Partial<SecretMessage>, [number, Partial<SecretMessage>][], string]>([
    [
      "a missing reply to an update request",
      { ...pushPull, summary: setOf([1, 3]) },
      [],
      "did not send the words that r2 requested",
    ],
    [
      "a missing reply to an update offer",
      { ...pushPull, summary: setOf([1, 2, 3]) },
      [],
      "did not request the words that r2 offered",
    ],
    [
      "two replies to one message",
      { ...pushPull, summary: setOf([1]) },
      [
        [1, { update: entriesOf(2) }],
        [1, { update: entriesOf(2) }],
      ],
      "sent more than one reply",
    ],
    [
      "a reply to the robot's own echoed message",
      { ...pushPull, summary: setOf([1]), from: robotId("r1") },
      [[0, { update: entriesOf(2) }]],
      "replied to its own message",
    ],
    [
      "a reply to a message without a summary",
      { ...pushPull, update: entriesOf(1) },
      [[1, { update: entriesOf(2) }]],
      "replied to a message that has no summary",
    ],
    [
      "a reply to the wrong robot",
      { ...pushPull, summary: setOf([1]) },
      [[2, { update: entriesOf(2) }]],
      "must reply to r2, but replied to r3",
    ],
    [
      "a reply without the required update request",
      { ...pushPull, summary: setOf([1, 2, 3]) },
      [[1, { summary: local }]],
      "must reply with an update request, got no update request, no update offer",
    ],
    [
      "an unnecessary update request",
      { ...pushPull, summary: setOf([1]) },
      [[1, { wantsUpdate: true, summary: local, update: entriesOf(2) }]],
      "must reply without an update request, got update request, no update offer",
    ],
    [
      "a reply with an update offer",
      { ...pushPull, summary: setOf([1]) },
      [[1, { offersUpdate: true, update: entriesOf(2) }]],
      "must reply without an update request, got no update request, update offer",
    ],
    [
      "an update request without a summary",
      { ...pushPull, summary: setOf([1, 2, 3]) },
      [[1, { wantsUpdate: true }]],
      "did not send a summary",
    ],
    [
      "an update request with an incorrect summary",
      { ...pushPull, summary: setOf([1, 2, 3]) },
      [[1, { wantsUpdate: true, summary: setOf([1, 2, 3]) }]],
      "knows words 1, 2, but its summary lists words 1, 2, 3",
    ],
    [
      "an unnecessary summary",
      { ...pushPull, summary: setOf([1]) },
      [[1, { summary: local, update: entriesOf(2) }]],
      "replied with an unnecessary summary",
    ],
    [
      "an unrequested update",
      { offersUpdate: true, summary: setOf([1, 3]) },
      [[1, { wantsUpdate: true, summary: local, update: entriesOf(2) }]],
      "replied with an unnecessary update",
    ],
    ["an empty reply", { ...pushPull, summary: setOf([1, 2]) }, [[1, {}]], "sent an empty reply"],
    [
      "a reply without the requested update",
      { ...pushPull, summary: setOf([1, 3]) },
      [[1, { wantsUpdate: true, summary: local }]],
      "replied without the requested update",
    ],
    [
      "an incomplete update",
      { ...pushPull, summary: setOf([]) },
      [[1, { update: entriesOf(1) }]],
      "must send word 2 next, but sent word 1",
    ],
    [
      "an update with words out of order",
      { ...pushPull, summary: setOf([]) },
      [[1, { update: entriesOf(2, 1) }]],
      "must send word 1 next, but sent words 2, 1",
    ],
    [
      "an update with a word that the peer already has",
      { ...pushPull, summary: setOf([1]) },
      [[1, { update: entriesOf(1, 2) }]],
      "must send word 2 next, but sent words 1, 2",
    ],
    [
      "an update with an extra word",
      { ...pushPull, summary: setOf([1]) },
      [[1, { update: entriesOf(2, 3) }]],
      "must end its update after 1 word, but sent words 2, 3",
    ],
    [
      "an update with incorrect bytes",
      { ...pushPull, summary: setOf([1]) },
      [[1, { update: [{ index: 2, value: new Uint8Array(6) }] }]],
      "sent the wrong bytes for word 2",
    ],
  ])("reports %s", (_name, request, sent, line) => {
    expect(checkReplies(request, ...sent)).toEqual([`r1 ${line}`]);
  });

  // Each word takes 6 bytes plus 14 bytes of framing.
  test.each([
    [19, 1],
    [20, 1],
    [39, 1],
    [40, 2],
    [59, 2],
    [60, 3],
  ])(
    "with a limit of %i bytes, an update must contain exactly %i word(s)",
    (updateBytesMax, words) => {
      for (const count of [1, 2, 3]) {
        const { checker, first } = setup({ updateBytesMax }, [1, 2, 3]);
        const request = messageFrom(1, { ...pushPull, summary: setOf([]) });
        checker.receiving(first, request, 5);
        checker.sent(
          first,
          1,
          messageFrom(0, { update: entriesOf(...[1, 2, 3].slice(0, count)) }),
          5,
        );
        checker.received(first, request, 5);
        expect(violationMessages(checker).length).toBe(count === words ? 0 : 1);
      }
    },
  );

  test("accepts a reply containing a word learned from the request", () => {
    const { checker, first } = setup();
    const request = messageFrom(1, { ...pushPull, summary: setOf([1]), update: entriesOf(4) });
    checker.receiving(first, request, 5);
    first.learn(4);
    checker.sent(first, 1, messageFrom(0, { update: entriesOf(2, 4) }), 5);
    checker.received(first, request, 5);
    expect(violationMessages(checker)).toEqual([]);
  });
});

test("reports a violation instead of hanging when bitset iteration gets stuck", () => {
  const { checker, first } = setup();
  first.known = new (class extends Bitset {
    override nextBeyond(): number {
      return 1;
    }
  })(8);
  first.learn(1);
  checker.receiving(first, messageFrom(1, { wantsUpdate: true, summary: setOf([]) }), 5);
  checker.sent(first, 1, messageFrom(0, { update: entriesOf(1, 1) }), 5);
  expect(violationMessages(checker)).toEqual([
    "r1 must end its update after 1 word, but sent words 1, 1",
  ]);
});

test("detects a bitset whose nextBeyond() skips set bits", () => {
  const skipping = new (class extends Bitset {
    override nextBeyond(other: Bitset, from: number): number {
      return super.nextBeyond(other, from === 0 ? 3 : from);
    }
  })(8);
  const { checker, first } = setup();
  first.known = skipping;
  first.learn(1, 2, 3);
  for (let i = 0; i < 100; i++) {
    const request = messageFrom(1, { wantsUpdate: true, summary: setOf([]) });
    checker.receiving(first, request, i);
    checker.sent(first, 1, messageFrom(0, { update: entriesOf(3) }), i);
    checker.received(first, request, i);
  }
  expect(violationMessages(checker)).toEqual(["r1 must send word 1 next, but sent word 3"]);
});
