/** Tests group names in fault plans and commands. */
import { expect, test } from "vitest";
import { checkRobotOrGroup, expandRanges } from "../../../coordinator/nemesis/change_faults.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";

test("expands ranges in every field that names robots", () => {
  const { rules } = expandRanges({
    rules: [
      { kind: "partition", groups: [["r1-r2", "r5"]] },
      { kind: "cut", from: ["r1-r2"], to: ["r3-r4"] },
      { kind: "mute", robots: ["r9-r10"] },
    ],
  });
  expect(rules).toEqual([
    { kind: "partition", groups: [["r1", "r2", "r5"]] },
    { kind: "cut", from: ["r1", "r2"], to: ["r3", "r4"] },
    { kind: "mute", robots: ["r9", "r10"] },
  ]);
});

test("lists the groups if a range is not a group", async () => {
  const store = { run: "demo", slots: async () => ["r7-r12", "r1-r6"] } as unknown as RunStore;
  await expect(checkRobotOrGroup(store, "r1-r5", "cannot kill")).rejects.toThrow(
    "cannot kill: run demo has no group r1-r5 (groups: r1-r6, r7-r12)",
  );
});
