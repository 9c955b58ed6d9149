/** Tests that the workbench never passes a run that tested nothing. */
import { describe, expect, test } from "vitest";

import { DEFAULT_PLAN, WORKLOADS } from "../../../../workbench/maelstrom/plan.ts";
import {
  coverageProblems,
  combineSeeds,
  seedEvidence,
  totalEvidence,
} from "../../../../workbench/maelstrom/report/coverage.ts";
import { testInVirtualTime } from "../../../../workbench/maelstrom/run/run_test.ts";
import type { Rule } from "../../../../lib/faults/plan.ts";
import { MessageLog, readMessages } from "../../../../workbench/maelstrom/record/message_log.ts";
import type { MessageEvent } from "../../../../workbench/maelstrom/record/record.ts";
import broadcast from "../correct/broadcast.ts";
import { trial } from "../parts/trial.ts";
import { NO_EVIDENCE, PARTITION_EVIDENCE, recordOf, workloadOf } from "../fixtures.ts";
import { recordedRuns } from "../oracle_runs.ts";

const ECHO = { workload: "echo", rate: 10 } as const;
const REQUESTS = "echo generate broadcast add read write cas txn send poll".split(" ");

describe.each(WORKLOADS)("%s", (workload) => {
  test.each([{ rate: 0 }, { timeLimitMs: 0 }])("is not valid with %j", async (change) => {
    const file = `correct/${workload.replaceAll("-", "_")}`;
    const { outcome } = await trial(file, { workload, checkMode: "compat", ...change });
    expect(outcome.valid).not.toBe(true);
  });

  test.each(["fails", "times out"])("is invalid if every request %s", async (behavior) => {
    const { outcome } = await testInVirtualTime({
      plan: { ...DEFAULT_PLAN, workload, nodes: ["n0"], concurrency: 2, timeLimitMs: 3000 },
      program(node) {
        node.on("topology", () => ({ type: "topology_ok" }));
        if (behavior === "times out") for (const type of REQUESTS) node.on(type, () => {});
      },
    });
    expect(outcome.valid).toBe(false);
  });
});

test("a fault rule that starts after the time limit makes the verdict unknown", async () => {
  const faults = { rules: [{ kind: "loss" as const, rate: 1, afterMs: 60_000 }] };
  const { outcome } = await trial("correct/echo", { ...ECHO, faults });
  expect(outcome).toMatchObject({ valid: "unknown", problems: [{ anomaly: "untested" }] });
});

test.each(["kill", "pause"] as const)("%s fires in a test shorter than its interval", async (f) => {
  const nemesis = { faults: [f], intervalMs: 1e9 };
  const { outcome } = await trial("correct/echo", { ...ECHO, nemesis });
  expect(outcome.record.faultEvents[0]).toMatchObject({ f });
});

test("no run recorded by Maelstrom counts as untested", () => {
  const untested = recordedRuns().filter(
    ({ history }) =>
      coverageProblems(recordOf({ history }), workloadOf({ unchecked: ["crash"] }), []).length > 0,
  );
  expect(untested.map(({ name }) => name)).toEqual([]);
});

const run = (count: number) => ({
  valid: count > 0 || ("unknown" as const),
  lacksOnlyFaults: count === 0,
  evidence: {
    ...NO_EVIDENCE,
    faults: [
      {
        ...PARTITION_EVIDENCE,
        affectedCount: count,
        ...(count === 0 && { isUntested: true, reason: "it affected no message" }),
      },
    ],
  },
});

test.each([
  [0, "unknown"],
  [3, true],
])(
  "if a fault affected no message with one seed and %i with another, both are %s",
  (count, valid) => {
    expect(combineSeeds([run(0), run(count)])).toMatchObject([{ valid }, { valid }]);
  },
);

test.each(["1", "2", "3"])(
  "the facts about faults match the message log (seed %s)",
  async (seed) => {
    const chunks: string[] = [];
    const log = new MessageLog((lines) => void chunks.push(lines));
    const rules: Rule[] = [
      { kind: "loss", rate: 0.1 },
      { kind: "duplicate", rate: 0.3, copies: 2 },
    ];
    const { outcome } = await testInVirtualTime({
      plan: {
        ...DEFAULT_PLAN,
        workload: "broadcast",
        seed,
        timeLimitMs: 10_000,
        rate: 20,
        latency: { meanMs: 20, distribution: "uniform" },
        nemesis: { faults: ["partition", "kill", "pause"], intervalMs: 1500 },
        faults: { rules },
      },
      program(node) {
        broadcast(node);
        node.every(500, () =>
          node
            .kv("lin-kv")
            .write("alive", node.id)
            .catch(() => {}),
        );
      },
      journals: [log],
    });
    log.flush();
    const messages = [...readMessages(chunks)].filter(({ src, dest }) =>
      /^n\d n\d$/.test(`${src} ${dest}`),
    );
    const count = (matches: (message: MessageEvent) => boolean) =>
      new Set(messages.filter(matches).map(({ id }) => id)).size;
    const { faultEvents } = outcome.record;
    const isPaused = ({ dest, atNs }: MessageEvent) => {
      const own = faultEvents.filter((event) => event.atNs <= atNs && event.nodes?.includes(dest));
      return own.at(-1)?.f === "pause";
    };
    const outages = (start: string, end: string) => {
      const [starts, ends] = [start, end].map((name) => faultEvents.filter(({ f }) => f === name));
      const lengthsMs = starts!.map(({ atNs }, at) => (ends![at]!.atNs - atNs) / 1e6);
      return { firedCount: lengthsMs.length, longestOutageMs: Math.max(...lengthsMs) };
    };
    const faults = [
      {
        effect: "dropped",
        affectedCount: count(({ reason }) => reason === "cut"),
        ...outages("cut", "heal"),
      },
      {
        effect: "dropped",
        affectedCount: count(({ reason }) => reason === "down"),
        ...outages("kill", "restart"),
      },
      {
        effect: "delayed",
        affectedCount: count((each) => each.event === "received" && isPaused(each)),
      },
      { effect: "dropped", affectedCount: count(({ reason }) => reason === "loss") },
      { effect: "duplicated", affectedCount: count(({ event }) => event === "duplicated") },
    ];
    const nodeMessageCount = count(({ event }) => event === "sent");
    expect(faults.map(({ affectedCount }) => affectedCount)).not.toContain(0);
    expect(outcome.results).toMatchObject({ evidence: { nodeMessageCount, faults } });
    expect(totalEvidence([outcome, outcome].map(seedEvidence))).toMatchObject({
      nodeMessageCount: 2 * nodeMessageCount,
      faults: outcome.evidence.faults.map(({ affectedCount, longestOutageMs }) => ({
        affectedCount: 2 * affectedCount,
        longestOutageMs,
      })),
    });
  },
);
