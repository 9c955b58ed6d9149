/**
 * Tests that the echo, unique-ids, set and counter generators match Maelstrom's operation mix.
 *
 * @module
 */
import { expect, test } from "vitest";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { Invocation, Next, Workload } from "../../../../workbench/maelstrom/workload.ts";
import { broadcast } from "../../../../workbench/maelstrom/workloads/broadcast.ts";
import { gCounter, pnCounter } from "../../../../workbench/maelstrom/workloads/counters.ts";
import { echo } from "../../../../workbench/maelstrom/workloads/echo.ts";
import { gSet } from "../../../../workbench/maelstrom/workloads/g_set.ts";
import { uniqueIds } from "../../../../workbench/maelstrom/workloads/unique_ids.ts";
import { seededRandom } from "../../../../lib/random.ts";
import { workerOf } from "../../../support/perform.ts";

const SAMPLES = 20_000;

function generate(workload: Workload, seed = "1"): Invocation[] {
  const source = workload.source();
  const random = seededRandom(seed);
  return Array.from({ length: SAMPLES }, (_, at) =>
    asInvocation(source.next(workerOf(at % 5), random)),
  );
}

function asInvocation(next: Next): Invocation {
  if (typeof next === "string") throw new Error(next);
  return next;
}

test.each([
  [broadcast, "broadcast"],
  [gSet, "add"],
] as const)(
  "set workloads generate reads and adds equally often, adding consecutive integers",
  (factory, add) => {
    const invocations = generate(factory(DEFAULT_PLAN));
    const added = invocations.filter(({ f }) => f === add).map(({ value }) => value);
    expect(added).toEqual(Array.from(added, (_, at) => at));
    const reads = invocations.filter(({ f }) => f === "read");
    expect(reads.length + added.length).toBe(SAMPLES);
    expect(reads.length / SAMPLES).toBeCloseTo(1 / 2, 1);
    expect(reads[0]).toEqual({ f: "read", value: null });
  },
);

test.each([
  [pnCounter, 1 / 2, [-5, -4, -3, -2, -1, 0, 1, 2, 3, 4]],
  [gCounter, 2 / 3, [0, 1, 2, 3, 4]],
] as const)(
  "counter workloads generate reads and uniformly distributed deltas",
  (factory, readFraction, deltas) => {
    const invocations = generate(factory(DEFAULT_PLAN));
    const added = invocations.filter(({ f }) => f === "add").map(({ value }) => value as number);
    expect(1 - added.length / SAMPLES).toBeCloseTo(readFraction, 1);
    expect([...new Set(added)].toSorted((a, b) => a - b)).toEqual(deltas);
    for (const delta of deltas) {
      const times = added.filter((each) => each === delta).length;
      expect(times / added.length).toBeCloseTo(1 / deltas.length, 1);
    }
  },
);

test("the echo workload generates 128 distinct payloads", () => {
  const payloads = new Set(generate(echo(DEFAULT_PLAN)).map(({ value }) => value));
  expect(payloads.size).toBe(128);
  expect(payloads).toContain("Please echo 0");
  expect(payloads).toContain("Please echo 127");
});

test("the unique-ids workload produces only 'generate' operations", () => {
  const invocations = new Set(
    generate(uniqueIds(DEFAULT_PLAN)).map((invocation) => JSON.stringify(invocation)),
  );
  expect([...invocations]).toEqual(['{"f":"generate","value":null}']);
});

test("generators are deterministic per seed and share no state", () => {
  for (const factory of [broadcast, echo, gCounter]) {
    const workload = factory(DEFAULT_PLAN);
    expect(generate(workload)).toEqual(generate(workload));
    if (factory !== broadcast) expect(generate(workload)).not.toEqual(generate(workload, "2"));
  }
});

test("each client thread performs exactly one final read", () => {
  const random = seededRandom("1");
  for (const factory of [broadcast, gSet, gCounter, pnCounter]) {
    const source = factory(DEFAULT_PLAN).finalSource!();
    const next = (thread: number, process = thread) =>
      source.next(workerOf(thread, { process }), random);
    for (const thread of [0, 1, 2])
      expect(next(thread)).toEqual({ f: "read", value: null, final: true });
    // A thread does not repeat its final read, even if the read times out and the thread gets a new
    // process ID.
    expect(next(1, 6)).toBe("done");
    expect(next(0)).toBe("done");
  }
  for (const factory of [echo, uniqueIds])
    expect(factory(DEFAULT_PLAN)).not.toHaveProperty("finalSource");
});

test("only the broadcast workload sends a topology and treats reads as idempotent", () => {
  const workload = broadcast({ ...DEFAULT_PLAN, nodes: ["a", "b"], topology: "line" });
  expect(workload.setupRequest!()).toEqual({
    type: "topology",
    topology: { a: ["b"], b: ["a"] },
    responseType: "topology_ok",
  });
  expect(workload.idempotent).toEqual(["read"]);
  for (const factory of [echo, uniqueIds, gSet, gCounter, pnCounter])
    expect(factory(DEFAULT_PLAN).idempotent).toEqual([]);
});
