/** Tests the built-in protocols and topologies on real robots. */
import { expect, test } from "vitest";

import { inboxRecord } from "../../../cli/run/inspect_records.ts";
import { numberOf } from "../../../lib/ids.ts";
import { buildGraph, TOPOLOGY_DEFAULTS } from "../../../lib/gossip/topology.ts";
import { groupNames } from "../../../robots/redis/robot_groups.ts";
import { nextEntries } from "../../../robots/redis/scan_stream.ts";
import { secretCodec } from "../../../robots/secret/codec.ts";
import { byTier, LONG } from "../../support/runs.ts";
import { finish, ONE_WORD, setUp } from "./fixture.ts";
import { simCommandOf } from "../../../results/sim_command.ts";

type Row = [
  protocol: string,
  robots: number,
  topology: "ring" | "random-regular",
  robotsPerProcess: number,
];

const ACCEPTANCE = ["anti-entropy", "rumor", "flood"].flatMap((protocol): Row[] => [
  [protocol, 10, "ring", 1],
  [protocol, 10_000, "random-regular", 5000],
]);

for (const [rows, tier] of byTier<Row>([["flood", 200, "random-regular", 100]], ACCEPTANCE))
  test.each(rows)(
    "%s with %i robots on a %s graph sends only to neighbors",
    tier,
    async (protocol, robots, name, robotsPerProcess) => {
      const { run, store } = await setUp();
      const graph = buildGraph({ name, parameters: TOPOLOGY_DEFAULTS[name] }, robots, "1")!;
      const running = run(
        `--protocol ${protocol} --topology ${name} --robots ${robots} --robots-per-process ${robotsPerProcess} ${ONE_WORD}`,
      );

      // A group deletes the entries that it has read, so follow the inboxes during the run.
      const owners = new Map(
        groupNames({ robots, robotsPerProcess }).map((group) => [store.keys.inbox(group), group]),
      );
      const cursors = new Map([...owners.keys()].map((key) => [key, "0-0"]));
      const links: [from: number, to: number][] = [];
      const labels = new Set<string>();
      while (running.process.exitCode === null) {
        for (const [key, entries] of await nextEntries(store.redis, cursors, 100)) {
          for (const entry of entries) {
            cursors.set(key, entry.id);
            const record = inboxRecord(owners.get(key)!, entry, secretCodec(1), false);
            const recipients = record.to?.split(" ");
            for (const label of `${record.kinds} ${record.text}`.split(/,? /)) labels.add(label);
            for (const [i, message] of record.messages.entries()) {
              if (message.problem !== undefined) throw new Error(message.problem);
              links.push([numberOf(message.from), numberOf(recipients?.[i] ?? record.robot)]);
            }
          }
        }
      }

      const { messages, messagesByName, robotsComplete, diedOut } = await finish(running);
      expect(links.length).toBeGreaterThan(0);
      expect(links.filter(([from, to]) => !graph.hasEdge(from - 1, to - 1))).toEqual([]);
      expect(messages).toMatchObject({ lost: 0, rejected: 0 });
      expect(robotsComplete).toBe(
        protocol === "rumor" && diedOut ? diedOut.robotsComplete : robots,
      );
      expect([...labels]).toEqual(expect.arrayContaining(Object.keys(messagesByName ?? {})));
      if (protocol !== "flood") return;
      const flood = 2 * graph.edgeCount - robots + 1;
      expect(messagesByName).toEqual({ flood });
      expect(messages).toMatchObject({ sent: flood, delivered: flood });
    },
  );

test.for(["plumtree", "gossipsub:joinMs=500"])("%s delivers a stream", LONG, async (protocol) => {
  const { run } = await setUp();
  const stream = "--publish-every 200ms --words 10 --warm-up 2s --sources 1";
  const robots = "--robots 20 --robots-per-process 10 --topology random-regular:degree=8";
  const { deliveries } = await finish(run(`--protocol ${protocol} ${robots} ${stream}`));
  expect(deliveries).toMatchObject({ count: 190, delivered: 1 });
});

test("flooding many words through a hub loses no message", LONG, async () => {
  const { run } = await setUp();
  const result = await finish(
    run("--protocol flood --topology star --robots 2000 --robots-per-process 1000 --wait-for-all"),
  );
  expect(result).toMatchObject({ robotsComplete: 2000, messages: { lost: 0, rejected: 0 } });
});

test("a secret that does not fit in one message is flooded in several", LONG, async () => {
  const { run } = await setUp();
  const secret = "--words 100 --chunk-bytes 1000 --sources 1";
  const result = await finish(run(`--protocol flood --robots 2 ${secret} --wait-for-all`));
  expect(result).toMatchObject({ robotsComplete: 2, payloadMessages: 2 });
});

test("the simulator accepts the report's command, and floods the same graph", LONG, async () => {
  const { run, start, store } = await setUp();
  const { messagesByName } = await finish(
    run(`--protocol flood --topology scale-free --robots 50 --robots-per-process 25 ${ONE_WORD}`),
  );
  const { command } = simCommandOf((await store.describe())!.config, { rules: [] });
  const simulation = start(`${command.slice(command.indexOf(" sim ")).replaceAll("'", "")} --json`);
  expect(await finish(simulation)).toMatchObject({ messagesByName });
});
