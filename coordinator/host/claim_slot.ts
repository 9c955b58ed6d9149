/**
 * Chooses the one robot that a `hearsay robot` host runs, by acquiring its lease.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { LEASE_MS, Leases } from "./leases.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { execEach } from "../../robots/redis/pipeline.ts";
import { groupAt, type GroupLayout } from "../../robots/redis/robot_groups.ts";

/** Polling interval while waiting for a lease to be renewed or to expire. */
const POLL_MS = 100;

/**
 * Acquires the lease of the first robot that is not running, or of a new robot if all are running.
 *
 * A process that has just died still holds its lease, so its robot appears to be running. To rule
 * this out, the function waits for every lease to be renewed before adding a robot. Otherwise, the
 * dead robot might never be replaced, and its share of the secret would go unused.
 *
 * @throws Error if Redis is unavailable.
 */
export async function claimAnySlot(store: RunStore, holder: string): Promise<RobotId> {
  const leases = new Leases(store.redis, store.keys);
  const startedMs = performance.now();
  for (;;) {
    const [slots, roster] = await Promise.all([store.slots(), store.roster()]);
    // Skip robots that have reached their restart limit, since they would only fail again.
    const candidates = slots.filter((robot) => roster.get(robot)?.state !== "failed");
    const keys = candidates.map((robot) => store.keys.lease(robot));
    const elapsedMs = performance.now() - startedMs;
    const ttlsMs = (await execEach(store.redis, keys, (batch, key) => batch.pttl(key))) as number[];
    for (const [i, robot] of candidates.entries()) {
      if (ttlsMs[i]! < 0 && (await leases.acquire(robot, holder))) return robot;
    }
    // Any TTL passes this check once `LEASE_MS` has elapsed, which bounds the wait.
    const areAllRenewed = ttlsMs.every((ttlMs) => ttlMs > LEASE_MS - elapsedMs);
    if (areAllRenewed) {
      // The lease decides between processes that choose the same new name.
      for (const robot of unusedSlots(await store.layout(), slots)) {
        if (await leases.acquire(robot, holder)) return robot;
      }
    }
    await sleep(POLL_MS);
  }
}

/** Yields the names for groups that join the run, in order and without end. */
export function* unusedSlots(
  layout: GroupLayout,
  slots: readonly RobotId[],
): Generator<RobotId, never> {
  const used = new Set(slots);
  for (let index = 0; ; index++) {
    const group = groupAt(layout, index);
    if (!used.has(group)) yield group;
  }
}
