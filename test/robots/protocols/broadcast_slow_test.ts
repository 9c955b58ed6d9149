/** Checks the built-in Plumtree and gossipsub in simulated streams, by the messages in their traces. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";

import { compareWithSimulator, type RecordedTrials } from "../../../bench/agreement_gossipsub.ts";
import { meetsTarget } from "../../../bench/benchmark.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { runs } from "../../support/runs.ts";

interface Sent {
  readonly atMs: number;
  readonly from: number;
  readonly to: number;
  readonly name: string;
  readonly words: readonly number[];
}

const pathOf = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

/** Simulates a stream. In its messages, robots are numbered from 1. */
function run(settings: SettingValues, ...rules: Rule[]) {
  const { series, protocolSource } = planSimulation({
    robots: 40,
    topology: "random-regular:degree=10",
    words: 20,
    publishEveryMs: 1000,
    ...(rules.length > 0 && { faults: JSON.stringify({ rules }) }),
    ...settings,
  });
  const sent: Sent[] = [];
  const { result } = simulate(series.base, {
    protocolModule: protocolSource && compileProtocol(protocolSource),
    recorder(step) {
      if (step.kind !== "sent" || "content" in step) return;
      const { atMs, robot, peer, name, update = [] } = step;
      sent.push({ atMs, from: robot + 1, to: peer + 1, name: name!, words: update });
    },
  });
  expect(result!.violations).toEqual([]);
  return {
    ...result!.deliveries!,
    sent,
    named: (name: string) => sent.filter((message) => message.name === name),
    carrying: (word: number) => sent.filter(({ words }) => words.includes(word)),
  };
}

describe("Plumtree", () => {
  const ONE_PUBLISHER = { protocol: "plumtree", sources: "r1" };

  test.for([undefined, "20ms..80ms", pathOf("docs/examples/regions.csv")])(
    "duplicates only the first word of one publisher, with the latency %s",
    (latency) => {
      for (let seed = 1; seed <= runs(1, 20); seed++) {
        const { delivered, duplicates, carrying } = run({
          ...ONE_PUBLISHER,
          latency,
          seed: `${seed}`,
        });
        // A flood takes 2E - n + 1 messages, and a tree n - 1.
        const copies = Array.from({ length: 20 }, (_, word) => carrying(word).length);
        expect(copies).toEqual([400 - 39, ...Array<number>(19).fill(39)]);
        expect(delivered).toBe(1);
        expect(duplicates).toBeCloseTo((400 - 2 * 39) / (20 * 39));
      }
    },
  );

  test.for([undefined, "20ms..80ms"])(
    "is as fast as flooding with one publisher, with the latency %s",
    (latency) => {
      const flood = run({ ...ONE_PUBLISHER, protocol: "flood", latency });
      expect(run({ ...ONE_PUBLISHER, latency }).coverageMs).toEqual(flood.coverageMs);
    },
  );

  test("repairs its tree after crashes, and then has no need to wait", () => {
    const { delivered, named } = run({ ...ONE_PUBLISHER, crash: 0.3, crashAtMs: 7500 });
    expect(delivered).toBe(1);
    expect(named("graft").length).toBeGreaterThan(0);
    expect(named("graft").at(-1)!.atMs).toBeLessThan(15_000);
  });

  test("asks the next announcer if a request is lost", () => {
    const loss = { kind: "loss", rate: 0.1, afterMs: 5500 } as const;
    expect(run(ONE_PUBLISHER, loss).delivered).toBe(1);
  });
});

describe("gossipsub", () => {
  const protocol = "gossipsub";

  const recorded = JSON.parse(
    readFileSync(pathOf("docs/results/gossipsub.json"), "utf8"),
  ) as RecordedTrials[];
  test.for(recorded)("predicts the recorded figures of js-libp2p: $label", (trials) => {
    expect(compareWithSimulator(trials).filter((row) => !meetsTarget(row))).toEqual([]);
  });

  test.for([
    ["D=3", 2, 6],
    ["D=6", 4, 12],
    ["D=4:Dlo=4:Dhi=5", 4, 5],
  ] as const)("keeps each mesh within the bounds of %s", ([parameters, Dlo, Dhi]) => {
    const { carrying } = run({
      protocol: `gossipsub:${parameters}`,
      topology: "complete",
      sources: "r1",
    });
    for (let robot = 2; robot <= 40; robot++) {
      // A robot forwards to its mesh, except for the sender, who may not be in it.
      const copies = carrying(19).filter(({ from }) => from === robot).length;
      expect(copies).toBeGreaterThanOrEqual(Dlo - 1);
      expect(copies).toBeLessThanOrEqual(Dhi);
    }
  });

  test.for([0, 60_000])("grafts a pruned link only after a backoff of %i ms", (backoffMs) => {
    const { named } = run({ protocol: `gossipsub:D=4:Dlo=4:Dhi=4:backoffMs=${backoffMs}` });
    const prunes = named("prune");
    const hasRegrafted = named("graft").some((graft) =>
      // A prune takes up to 10 ms to arrive.
      prunes.some(
        ({ from, to, atMs }) => from === graft.to && to === graft.from && atMs + 10 < graft.atMs,
      ),
    );
    expect(hasRegrafted).toBe(backoffMs === 0);
  });

  test("grafts a new subscriber without waiting for a heartbeat", () => {
    const { named } = run({ protocol: "gossipsub:heartbeatMs=100000000", words: 2 });
    const first = named("subscribe")[0]!.from;
    expect(named("graft").filter(({ from }) => from === first)).not.toEqual([]);
  });

  test("recovers lost words through its announcements", () => {
    const sparse = "gossipsub:D=2:floodPublish=false";
    const silent = `${sparse}:Dlazy=0:gossipFactor=0`;
    expect(run({ protocol: sparse, loss: 0.2 }).delivered).toBeGreaterThan(0.995);
    expect(run({ protocol: silent, loss: 0.2 }).delivered).toBeLessThan(0.95);
  });

  test("keeps a crashed peer until the timeout, and then only dials it", () => {
    const { sent } = run({ protocol }, { kind: "crash-stop", robots: ["r1"], afterMs: 8000 });
    const lastMs = (names: RegExp) =>
      sent.findLast(({ to, name }) => to === 1 && names.test(name))!.atMs;
    expect(lastMs(/push/)).toBeGreaterThan(15_000);
    expect(lastMs(/push|ihave|ping/)).toBeLessThan(20_000);
    expect(lastMs(/dial/)).toBeGreaterThan(25_000);
  });

  test("keeps its meshes through a long silence", () => {
    const { named, p99Ms } = run({ protocol, words: 3, publishEveryMs: 30_000 });
    expect(named("graft").at(-1)!.atMs).toBeLessThan(5000);
    expect(p99Ms).toBeLessThan(100);
  });

  test("builds new meshes and publishes the overdue words after all robots restart", () => {
    const powerCut = { kind: "power-cut", everyMs: 2000, downMs: 2000, untilMs: 5000 } as const;
    // Announcements would repair a publication that has no recipient, and so hide that bug.
    const silent = "gossipsub:Dlazy=0:gossipFactor=0";
    const { sent, carrying } = run({ protocol: silent, warmUpMs: 3000 }, powerCut);
    expect(sent.filter(({ name }) => name === "dial").length).toBeGreaterThanOrEqual(400);
    for (let word = 0; word < 20; word++) expect(carrying(word)).not.toEqual([]);
    expect(new Set(carrying(19).map(({ to }) => to)).size).toBeGreaterThanOrEqual(39);
  });

  test.for<Rule>([
    { kind: "partition", groups: [["r2"]], untilMs: 4000 },
    { kind: "deaf", robots: ["r2"], afterMs: 4000, untilMs: 18_000 },
    { kind: "crash", robots: ["r2"], everyMs: 4000, downMs: 100, untilMs: 18_000 },
    { kind: "clock-skew", robots: ["r2"], skewMs: -3_600_000 },
  ])("has a robot in the mesh after %j", (rule) => {
    const { carrying } = run({ protocol, sources: "r1", words: 25 }, rule);
    const peersOf = (end: "from" | "to") =>
      carrying(24).filter((message) => message[end] === 2).length;
    expect(Math.min(peersOf("from"), peersOf("to"))).toBeGreaterThanOrEqual(2);
  });

  test.for([
    ["D=0", "D must be an integer of at least 1, got 0"],
    ["Dlo=7", "Dlo must be an integer from 1 to 6, got 7"],
    ["Dhi=many", "Dhi must be an integer of at least 6, got many"],
    ["D=3:Dout=2", "Dout must be an integer from 0 to 1, got 2"],
    ["gossipFactor=2", "gossipFactor must be from 0 to 1, got 2"],
  ])("rejects %s", ([parameters, problem]) => {
    expect(() => run({ protocol: `gossipsub:${parameters}` })).toThrow(problem);
  });

  test("is refused without a stream, with a command that works", async () => {
    const { code, stderr } = await hearsayInProcess(["sim", "--protocol", "gossipsub:D=4"]);
    expect(code).toBe(2);
    const [, command] = /try: hearsay (.*)/.exec(stderr)!;
    expect(await hearsayInProcess(command!.split(" "))).toMatchObject({ code: 0, stderr: "" });
  });
});

describe.for(["plumtree", "gossipsub"])("%s", (protocol) => {
  test("splits the replies to a request for several words of 64 KiB", () => {
    const stream = { sources: "r1", words: 12, publishEveryMs: 100, chunkBytes: 65_536 };
    // The first word builds Plumtree's tree. With common ticks, one message announces several.
    const { delivered, carrying } = run(
      { protocol, ...stream, topology: "complete", gossipMs: 500, synchronous: true },
      { kind: "loss", rate: 1, carrying: "update", to: ["r2"], afterMs: 5050, untilMs: 6200 },
    );
    expect(carrying(11).findLast(({ to }) => to === 2)!.atMs).toBeGreaterThan(6200);
    expect(delivered).toBe(1);
  });

  test("gives the same run when its source is loaded as a protocol file", () => {
    const { sent } = run({ protocol, words: 3 });
    expect(run({ protocol: pathOf(`robots/protocols/${protocol}.ts`), words: 3 }).sent).toEqual(
      sent,
    );
  });

  test("keeps the invariants under random faults", async () => {
    const options = `--protocol ${protocol} --publish-every 200ms --words 10 --swarm --seeds ${runs(10, 500)}`;
    expect(await hearsayInProcess(["sim", ...options.split(" ")])).toMatchObject({ code: 0 });
  });
});
