/** Tests group names in fault plans and commands. */
import { expect, test } from "vitest";
import { checkRobotOrGroup } from "../../../coordinator/nemesis/change_faults.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";

test("lists the groups if a range is not a group", async () => {
  const store = {
    run: "demo",
    describe: async () => undefined,
    roster: { slots: async () => ["r7-r12", "r1-r6"] },
  } as unknown as RunStore;
  await expect(checkRobotOrGroup(store, "r1-r5", "cannot kill")).rejects.toThrow(
    "cannot kill: run demo has no group r1-r5 (groups: r1-r6, r7-r12)",
  );
});
