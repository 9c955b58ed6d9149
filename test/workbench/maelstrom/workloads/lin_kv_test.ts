/**
 * Tests the lin-kv workload's generator and client, and compares its verdicts with Maelstrom's.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Content } from "../../../../workbench/node/node.ts";
import { seededRandom } from "../../../../lib/random.ts";
import type { Json, CheckMode } from "../../../../workbench/checkers/history.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import { MalformedResponseError } from "../../../../workbench/maelstrom/workload.ts";
import type { Invocation } from "../../../../workbench/maelstrom/workload.ts";
import { linKv } from "../../../../workbench/maelstrom/workloads/lin_kv.ts";
import { perform, workerOf } from "../../../support/perform.ts";
import { done } from "../../checkers/oracle.ts";
import { play, RejectedError } from "./play.ts";
import type { StubNode } from "./play.ts";
import { runsOf } from "./recorded.ts";
import type { Results } from "./recorded.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  nodes: ["n0", "n1"],
  concurrency: 8,
  checkMode: "compat",
};

describe.each(runsOf("lk-"))("$name", ({ run, expected }) => {
  const { valid, results, problems } = linKv(PLAN).check(run.history);
  const actual = results as Results;

  test("matches Maelstrom's verdict for each key", () => {
    expect(valid).toBe(expected["valid?"]);
    expect(actual["failures"]).toEqual(expected["failures"]);
    expect(verdicts(actual["results"])).toEqual(verdicts(expected["results"]));
  });

  test("reports each nonlinearizable key along with the history events involved", () => {
    expect(problems).toHaveLength((expected["failures"] as Json[]).length);
    for (const { anomaly, what, events } of problems) {
      expect(anomaly).toBe("nonlinearizable");
      expect(what).toMatch(/^key 0: process \d+'s (read|write|cas) .* cannot be linearized: /);
      expect(events.length).toBeGreaterThan(0);
      expect(events.every((at) => run.history[at] !== undefined)).toBe(true);
    }
  });
});

describe("generator", () => {
  test("splits each key's threads evenly into readers and writers", () => {
    const invocations = generate(PLAN, 50);
    expect(invocations.map(keysOf)).toEqual([[0], [0], [0], [0], [1], [1], [1], [1]]);
    const reader = ["read"];
    const writer = ["cas", "write"];
    const group = [reader, reader, writer, writer];
    expect(invocations.map(kindsOf)).toEqual([...group, ...group]);
    const writes = invocations.flat().filter(({ f }) => f === "write").length;
    expect(writes / 200).toBeCloseTo(1 / 3, 1);
  });

  test("uses no dedicated reader threads at low concurrency", () => {
    for (const concurrency of [1, 3, 5]) {
      const invocations = generate({ ...PLAN, concurrency }, 50);
      expect(kindsOf(invocations.at(-1)!)).toEqual(["cas", "read", "write"]);
      expect(keysOf(invocations.at(-1)!)).toEqual([concurrency === 5 ? 1 : 0]);
    }
  });

  test("switches to a new key once 20 client processes have used the current one", () => {
    const plan = { ...PLAN, concurrency: 4 };
    const source = linKv(plan).source();
    const random = seededRandom("1");
    const keys = Array.from({ length: 45 }, (_, id) =>
      keysOf([source.next(workerOf(id % 4, { process: id }), random) as Invocation]),
    ).flat();
    expect(keys).toEqual([
      ...Array<number>(20).fill(0),
      ...Array<number>(20).fill(1),
      2,
      2,
      2,
      2,
      2,
    ]);
  });

  test("does not move to the next key early when a group has more than 20 threads", () => {
    const nodes = Array.from({ length: 25 }, (_, at) => `n${at}`);
    expect(keysOf(generate({ ...PLAN, nodes, concurrency: 50 }, 5).flat())).toEqual([0]);
  });

  test.each(["1", "2", "3"])(
    "produces a linearizable history on a single node with seed %s",
    (seed) => {
      const plan: TestPlan = { ...PLAN, seed, checkMode: "strict" };
      const { history } = play(linKv(plan), plan, 2000, registerNode());
      expect(linKv(plan).check(history)).toMatchObject({ valid: true, problems: [] });
      const oks = history.filter(({ type, f }) => type === "ok" && f === "cas").length;
      expect(oks).toBeGreaterThan(50);
    },
  );
});

describe("client", () => {
  test("sends read, write and cas requests and records their results", () => {
    expect(performWith("read", [3, null], { type: "read_ok", value: 4 })).toEqual({
      requests: [{ type: "read", key: 3 }],
      done: { type: "ok", value: [3, 4] },
    });
    expect(performWith("write", [3, 1], { type: "write_ok" })).toEqual({
      requests: [{ type: "write", key: 3, value: 1 }],
      done: { type: "ok", value: [3, 1] },
    });
    expect(performWith("cas", [3, [1, 2]], { type: "cas_ok" })).toEqual({
      requests: [{ type: "cas", key: 3, from: 1, to: 2 }],
      done: { type: "ok", value: [3, [1, 2]] },
    });
  });

  test.each<[string, Content]>([
    ["read", { type: "read_ok" }],
    ["read", { type: "read_ok", value: 1, key: 3 }],
    ["write", { type: "cas_ok" }],
    ["cas", { type: "cas_ok", value: 1 }],
  ])("rejects a malformed response to a %s request: %j", (f, response) => {
    expect(() => performWith(f, [3, [1, 2]], response)).toThrow(MalformedResponseError);
  });

  test("uses a timeout of 10 times the mean latency (minimum 1 s)", () => {
    expect([0, 100, 500].map(waitMs)).toEqual([1000, 1000, 5000]);
  });
});

describe("key-does-not-exist errors", () => {
  test("strict mode rejects a key-does-not-exist error for a key that was written", () => {
    const { valid, problems } = checkMissingKey("strict", "read", [3, null]);
    expect(valid).toBe(false);
    expect(problems[0]!.what).toContain(
      "key 3: process 1's read -> key-does-not-exist (events 2 to 3)",
    );
    expect(problems[0]!.events).toContain(3);
    expect(checkMissingKey("strict", "cas", [3, [1, 2]]).valid).toBe(false);
  });

  test("compat mode ignores key-does-not-exist errors", () => {
    expect(checkMissingKey("compat", "read", [3, null]).valid).toBe(true);
  });

  test("strict mode allows a key-does-not-exist error for a key that was never written", () => {
    expect(checkMissingKey("strict", "read", [4, null]).valid).toBe(true);
  });
});

test("returns an unknown verdict with a reason when the history is malformed", () => {
  const { valid, problems } = linKv(PLAN).check(done(0, "read", 5));
  expect(valid).toBe("unknown");
  expect(problems[0]!.what).toContain("value must be a [key, value] pair");
});

function verdicts(all: Json | undefined) {
  return Object.entries(all as Record<string, Results>).map(([key, each]) => [key, each["valid?"]]);
}

/** Generates `count` operations for each thread. */
function generate(plan: TestPlan, count: number): Invocation[][] {
  const source = linKv(plan).source();
  const random = seededRandom(plan.seed);
  const draw = (thread: number) => source.next(workerOf(thread), random) as Invocation;
  return Array.from({ length: plan.concurrency }, (_, thread) =>
    Array.from({ length: count }, () => draw(thread)),
  );
}

function keysOf(invocations: readonly Invocation[]): number[] {
  return [...new Set(invocations.map(({ value }) => (value as [number, Json])[0]))];
}

function kindsOf(invocations: readonly Invocation[]): string[] {
  return [...new Set(invocations.map(({ f }) => f))].toSorted();
}

function performWith(f: string, value: Json, response: Content) {
  return perform(linKv(PLAN).newClient(workerOf()), { f, value }, () => response);
}

function waitMs(meanMs: number) {
  return linKv({ ...PLAN, latency: { meanMs, distribution: "constant" } }).timeoutMs;
}

/**
 * Runs the checker on a history in which key 3 is written and a later operation fails with a
 * key-does-not-exist error.
 */
function checkMissingKey(checkMode: CheckMode, f: string, value: Json) {
  const error = ["key-does-not-exist", "?"];
  const [invoked, ended] = done(1, f, value, value, "fail");
  const history = [...done(0, "write", [3, 1]), invoked!, { ...ended!, error }];
  return linKv({ ...PLAN, checkMode }).check(history);
}

function registerNode(): StubNode {
  const values = new Map<Json, Json>();
  return (content) => {
    const { type } = content;
    const key = content["key"] as Json;
    if (type === "read") {
      if (!values.has(key)) throw new RejectedError();
      return { type: "read_ok", value: values.get(key) };
    }
    if (type === "cas" && values.get(key) !== content["from"]) throw new RejectedError();
    values.set(key, content[type === "cas" ? "to" : "value"] as Json);
    return { type: `${type}_ok` };
  };
}
