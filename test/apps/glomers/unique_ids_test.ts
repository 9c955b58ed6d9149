/** Tests that ids are unique across nodes and restarts without coordination. */
import { describe, expect, it } from "vitest";

import { seededRandom } from "../../../lib/random.ts";
import { randomGenerationName } from "../../../apps/glomers/gossip/generation_name.ts";
import uniqueIds from "../../../apps/glomers/unique_ids.ts";
import { KILLS_AND_PAUSES, PARTITIONS, trial } from "../../workbench/maelstrom/parts/trial.ts";
import { type NodeHarness, startInitializedNode } from "../../workbench/node/fixture.ts";

const FILE = "../../../apps/glomers/unique_ids";

function generateIds(node: NodeHarness, count: number): string[] {
  for (let n = 0; n < count; n++) node.receive({ type: "generate", msg_id: n });
  return node.bodies().map((body) => body["id"] as string);
}

describe("unique ids", () => {
  it("generates short ids that are unique across restarts", () => {
    const first = generateIds(startInitializedNode(uniqueIds, { random: 0.25 }), 1000);
    const second = generateIds(startInitializedNode(uniqueIds, { random: 0.75 }), 1000);
    expect(new Set([...first, ...second]).size).toBe(2000);
    expect(Math.max(...first.map(({ length }) => length))).toBeLessThanOrEqual(14);
  });

  it("uses a different id prefix after each restart", () => {
    const random = seededRandom("generations");
    const names = Array.from({ length: 10_000 }, () => randomGenerationName({ id: "n1", random }));
    expect(new Set(names).size).toBe(10_000);
    expect(names.every((name) => /^n1\.[0-9a-z]{8}$/.test(name))).toBe(true);
  });

  it("stays available during partitions and sends no inter-node messages", async () => {
    const plan = { workload: "unique-ids", rate: 1000, availability: "total" } as const;
    for (const seed of ["1", "2", "3"]) {
      const { outcome } = await trial(FILE, { ...plan, ...PARTITIONS, seed });
      expect(outcome.problems).toEqual([]);
      expect(outcome.net.servers.msgCount).toBe(0);
    }
  });

  it("generates unique ids even when nodes are killed and their counters reset", async () => {
    for (const seed of ["1", "2", "3"]) {
      const { outcome } = await trial(FILE, { workload: "unique-ids", ...KILLS_AND_PAUSES, seed });
      expect(outcome.record.faultEvents.some(({ f }) => f === "restart")).toBe(true);
      expect(outcome.problems).toEqual([]);
    }
  });
});
