/**
 * Claims a slot (a robot name and its lease) for a standalone robot. Creates a new slot if none is
 * free.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { LEASE_MS, type Leases, RENEW_MS } from "./leases.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { sortRobots } from "./robot_order.ts";
import { execEach } from "../../robots/redis/pipeline.ts";
import { groupAt, groupNames } from "../../robots/redis/robot_groups.ts";

/** Polling interval while waiting for a robot name to become available. */
const POLL_MS = 100;

/**
 * Maximum number of names that a joining robot tries. This also limits the number of concurrent
 * joins.
 */
const JOIN_ATTEMPTS_MAX = 1000;

/** Maximum time for every existing lease to be renewed or to expire. */
const LEASE_SETTLE_TIMEOUT_MS = LEASE_MS + 2 * RENEW_MS;

export interface SlotClaimant {
  readonly store: RunStore;
  readonly leases: Leases;
  /** Identifier of this process, stored in the lease as its holder. */
  readonly holder: string;
}

/** A robot name for which this process holds the lease. */
export interface Slot {
  readonly robot: RobotId;
  /** Highest generation number (start count) that this robot is known to have used. */
  readonly lastGeneration: number;
}

/**
 * Acquires the lease of any robot that is not running, or adds a new robot if all are running.
 *
 * A process that has just died still holds its lease, so its robot appears to be running. To rule
 * this out, the function waits for every lease to be renewed before adding a robot. Otherwise, the
 * dead robot might never be replaced, and its share of the secret would go unused.
 *
 * @throws Error if Redis is unavailable or no robot name is free.
 */
export async function claimAnySlot(claimant: SlotClaimant): Promise<Slot> {
  const startedMs = performance.now();
  for (;;) {
    const slot = await claimFreeSlot(claimant);
    if (slot !== undefined) return slot;
    const elapsedMs = performance.now() - startedMs;
    if (elapsedMs > LEASE_SETTLE_TIMEOUT_MS || (await allRenewedWithin(claimant, elapsedMs))) break;
    await sleep(POLL_MS);
  }
  return createSlot(claimant);
}

/** Acquires the lease for a specific robot. Returns `undefined` if another process holds it. */
export async function claimSlot(claimant: SlotClaimant, robot: RobotId): Promise<Slot | undefined> {
  const { store, leases, holder } = claimant;
  if (!(await leases.acquire(robot, holder))) return undefined;
  const entry = await store.rosterEntry(robot);
  return { robot, lastGeneration: entry?.generation ?? 0 };
}

async function claimFreeSlot(claimant: SlotClaimant): Promise<Slot | undefined> {
  const { store, leases } = claimant;
  const [slots, assigned, roster] = await Promise.all([
    store.slots(),
    store.layout().then((layout) => new Set(groupNames(layout))),
    store.roster(),
  ]);
  // Skip robots that have reached their restart limit, since they would only fail again.
  const candidates = sortRobots(slots).filter((robot) => roster.get(robot)?.state !== "failed");
  const holders = await leases.holders(candidates);
  const free = candidates
    .filter((robot) => holders.get(robot) === undefined)
    .map((robot) => ({ robot, rank: assigned.has(robot) ? 0 : 1 }))
    .sort((a, b) => a.rank - b.rank);
  for (const { robot } of free) {
    const slot = await claimSlot(claimant, robot);
    if (slot !== undefined) return slot;
  }
  return undefined;
}

/**
 * Checks whether every robot's lease was renewed within the last `sinceMs`, ignoring robots marked
 * as failed.
 */
async function allRenewedWithin({ store }: SlotClaimant, sinceMs: number): Promise<boolean> {
  const [slots, roster] = await Promise.all([store.slots(), store.roster()]);
  const keys = slots
    .filter((robot) => roster.get(robot)?.state !== "failed")
    .map((robot) => store.keys.lease(robot));
  const replies = await execEach(store.redis, keys, (pipeline, key) => pipeline.pttl(key));
  // A negative TTL means that the lease has just expired or been released.
  return replies.every((leftMs) => {
    const left = leftMs as number;
    return left >= 0 && LEASE_MS - left < sinceMs;
  });
}

/**
 * Adds a robot to the run under a new name. Acquiring its lease first ensures that no two robots
 * get the same name.
 */
async function createSlot(claimant: SlotClaimant): Promise<Slot> {
  const { store } = claimant;
  const slots = new Set<string>(await store.slots());
  const layout = await store.layout();
  for (let tries = 0; tries < JOIN_ATTEMPTS_MAX; tries++) {
    const robot = groupAt(layout, slots.size + tries);
    if (slots.has(robot)) continue;
    const slot = await claimSlot(claimant, robot);
    if (slot !== undefined) return slot;
  }
  throw new Error(
    `cannot join the run: no unused robot name found after ${JOIN_ATTEMPTS_MAX} attempts`,
  );
}
