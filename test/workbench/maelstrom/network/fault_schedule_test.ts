/** Tests the timing of random faults and the kinds of partitions generated. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import {
  type BlockedLink,
  randomPartition,
} from "../../../../workbench/maelstrom/network/partitions.ts";
import { nemesisSchedule } from "../../../../workbench/maelstrom/network/fault_schedule.ts";
import {
  DEFAULT_PLAN,
  FAULT_KINDS,
  type NemesisKind,
} from "../../../../workbench/maelstrom/plan.ts";
import { seededRandom } from "../../../../lib/random.ts";

const NODES = ["n0", "n1", "n2", "n3", "n4"];

function scheduleOf(faults: readonly NemesisKind[], seed = "1", timeLimitMs = 600_000) {
  const nemesis = { faults, intervalMs: 1000 };
  return nemesisSchedule({ ...DEFAULT_PLAN, nodes: NODES, nemesis, seed, timeLimitMs });
}

describe("nemesisSchedule", () => {
  it("is empty when no faults are requested", () => {
    expect(scheduleOf([])).toEqual([]);
  });

  it.each(FAULT_KINDS)("starts and ends %s faults at the configured mean interval", (fault) => {
    const faultEvents = scheduleOf([fault]);
    const names = new Set(faultEvents.map(({ f }) => f));
    expect(names.size).toBe(2);
    expect(faultEvents.every(({ f }, i) => f === faultEvents[i % 2]!.f)).toBe(true);
    expect(faultEvents.length).toBeGreaterThan(500);
    expect(faultEvents.length).toBeLessThan(700);
    expect(faultEvents.every(({ atNs }, i) => i === 0 || atNs >= faultEvents[i - 1]!.atNs)).toBe(
      true,
    );
    expect(faultEvents.at(-1)!.atNs).toBeLessThan(600_000e6);
  });

  it("starts partitions immediately but delays kills and pauses", () => {
    const isDelayed = FAULT_KINDS.map((fault) => scheduleOf([fault])[0]!.atNs > 0);
    expect(isDelayed).toEqual([false, false, true, true]);
  });

  it("schedules about three partitions in 20 s when the interval is 4 s, as Maelstrom does", () => {
    const nemesis = { faults: ["partition" as const], intervalMs: 4000 };
    const cuts = Array.from({ length: 1000 }, (_, seed) => {
      const plan = { ...DEFAULT_PLAN, nemesis, seed: String(seed), timeLimitMs: 20_000 };
      return nemesisSchedule(plan).filter(({ f }) => f === "cut").length;
    });
    const mean = cuts.reduce((sum, count) => sum + count) / cuts.length;
    // The minimum length of the first partition leaves slightly less time for the others.
    expect(mean).toBeGreaterThan(2.9);
    expect(mean).toBeLessThan(3.5);
  });

  it("derives an independent schedule for each fault type from the seed", () => {
    expect(scheduleOf(["partition"])).toEqual(scheduleOf(["partition"]));
    expect(scheduleOf(["partition"])).not.toEqual(scheduleOf(["partition"], "2"));
    const together = scheduleOf(["partition", "kill"]);
    expect(together.filter(({ f }) => f === "kill" || f === "restart")).toEqual(
      scheduleOf(["kill"]),
    );
  });

  it("kills at most half of the nodes at a time and then restarts them", () => {
    const faultEvents = scheduleOf(["kill"]);
    for (let i = 0; i + 1 < faultEvents.length; i += 2) {
      expect(faultEvents[i + 1]!.nodes).toEqual(faultEvents[i]!.nodes);
      expect(faultEvents[i]!.nodes!.length).toBeGreaterThanOrEqual(1);
      expect(faultEvents[i]!.nodes!.length).toBeLessThanOrEqual(2);
    }
  });

  it.each([1, 1000, 10_000])(
    "starts and ends every requested fault within %i ms",
    (timeLimitMs) => {
      const nemesis = { faults: FAULT_KINDS, intervalMs: 10_000 };
      for (let seed = 0; seed < 100; seed++) {
        const events = nemesisSchedule({
          ...DEFAULT_PLAN,
          nemesis,
          seed: String(seed),
          timeLimitMs,
        });
        const early = events.filter(({ atNs }) => atNs <= 0.875e6 * timeLimitMs);
        const names = early.map(({ f, isOneWay }) => (isOneWay ? "one-way" : f));
        expect(new Set(names).size).toBe(7);
        expect(names.filter((f) => f === "heal").length).toBeGreaterThanOrEqual(2);
        expect(names.indexOf("resume")).toBeLessThan(names.indexOf("kill"));
      }
    },
  );

  it("schedules a kill even if the cluster has only one node", () => {
    const nemesis = { faults: ["kill" as const], intervalMs: 1000 };
    const [first] = nemesisSchedule({ ...DEFAULT_PLAN, nodes: ["n0"], nemesis });
    expect(first?.nodes).toEqual(["n0"]);
  });
});

/** Maps each node to the senders that can reach it. */
function reachableSenders(
  nodes: readonly string[],
  cuts: readonly BlockedLink[],
): Map<string, string[]> {
  return new Map(
    nodes.map((receiver) => [
      receiver,
      nodes.filter((sender) => !cuts.some(([from, to]) => from === sender && to === receiver)),
    ]),
  );
}

describe("randomPartition", () => {
  const clusters = fc.record({ count: fc.integer({ min: 2, max: 12 }), seed: fc.string() });

  it("blocks links in both directions for a two-way partition", async () => {
    await fc.assert(
      fc.property(clusters, ({ count, seed }) => {
        const nodes = Array.from({ length: count }, (_, i) => `n${i}`);
        const { cuts, what } = randomPartition(nodes, false, seededRandom(seed));
        expect(cuts.length).toBeGreaterThan(0);
        // Skip the three-node ring partition, whose links are one-way: each node receives from only
        // one neighbor.
        if (count === 3 && what.startsWith("majorities-ring")) return;
        const names = new Set(cuts.map((cut) => cut.join()));
        expect(cuts.every(([from, to]) => names.has([to, from].join()))).toBe(true);
      }),
    );
  });

  it("blocks links in one direction for a one-way partition", async () => {
    await fc.assert(
      fc.property(clusters, ({ count, seed }) => {
        const nodes = Array.from({ length: count }, (_, i) => `n${i}`);
        const { cuts, what } = randomPartition(nodes, true, seededRandom(seed));
        expect(cuts.length).toBeGreaterThan(0);
        const names = new Set(cuts.map((cut) => cut.join()));
        expect(cuts.some(([from, to]) => names.has([to, from].join()))).toBe(false);
        expect(what).toMatch(/^(isolate|third|halves): drop all messages from .+ to .+$/);
      }),
    );
  });

  // Each node normally sees a bare majority. With 7 or 11 nodes, symmetric links make that
  // impossible, so each sees one extra node.
  it.each([
    [3, 2],
    [4, 3],
    [5, 3],
    [6, 4],
    [7, 5],
    [8, 5],
    [10, 6],
    [25, 13],
  ])(
    "in a %i-node ring partition, each node sees a different majority of %i nodes",
    (count, majoritySize) => {
      const nodes = Array.from({ length: count }, (_, i) => `n${i}`);
      const rings = Array.from({ length: 50 }, (_, seed) =>
        randomPartition(nodes, false, seededRandom(String(seed))),
      ).filter(({ what }) => what.startsWith("majorities-ring"));
      expect(rings.length).toBeGreaterThan(0);
      for (const { cuts } of rings) {
        const majorities = [...reachableSenders(nodes, cuts).values()];
        expect(majorities.map(({ length }) => length)).toEqual(nodes.map(() => majoritySize));
        expect(new Set(majorities.map(String)).size).toBe(count);
      }
    },
  );

  it("generates every type of partition", () => {
    const shapes = new Set(
      Array.from({ length: 200 }, (_, seed) =>
        randomPartition(NODES, false, seededRandom(String(seed))).what.replace(/:.*/, ""),
      ),
    );
    expect([...shapes].toSorted()).toEqual(["halves", "isolate", "majorities-ring", "third"]);
  });
});
