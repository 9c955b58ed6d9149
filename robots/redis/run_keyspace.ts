/**
 * Lists, expires and deletes the keys of a run, including BullMQ's, without scanning the database.
 * The keys follow from the run's index: its configuration, its roster and its set of tick queues.
 *
 * @module
 */
import { isNodeId, type RobotId } from "../../lib/ids.ts";
import { type RedisClient, KEY_TTL_MS } from "../../redis/client.ts";
import { controlKeys, type KeyPlacement, type RunKeys } from "./keys.ts";
import { queueKeys } from "../../redis/library_patches.ts";
import { execAll, execEach } from "../../redis/pipeline.ts";
import { groupNames, groupOf } from "./robot_groups.ts";
import { decodeRunConfig } from "./stored_json.ts";

interface Keyspace {
  readonly redis: RedisClient;
  readonly keys: RunKeys;
}

/** The data from which the names of a run's keys follow. */
export interface RunIndex {
  readonly placement: KeyPlacement;
  readonly slots: readonly RobotId[];
  /** The qualified name of each BullMQ queue, `<prefix>:<name>`. */
  readonly queues: readonly string[];
}

interface KeyList {
  /** Keys that expire with the run. */
  readonly lasting: string[];
  /** Locks and timers, which have a short expiry of their own. */
  readonly transient: string[];
}

/** Reads the index of whichever run Redis holds under this name. */
export async function readRunIndex({ redis, keys }: Keyspace): Promise<RunIndex> {
  const steps = redis.pipeline().hget(keys.run, "config").smembers(keys.queues);
  // A robot that has left the roster still has an inbox and a generation.
  steps.hkeys(keys.roster).hkeys(keys.generations);
  const [config, queues, ...names] = (await execAll(steps)) as [
    string | null,
    string[],
    ...string[][],
  ];
  const placement = config === null ? { robots: 0 } : decodeRunConfig(config);
  const seen = names
    .flat()
    .filter(isNodeId)
    .map((name) => groupOf(placement, name));
  return {
    placement,
    slots: [...new Set([...groupNames(placement), ...seen])],
    // An edited index must not lead to the deletion of another application's keys.
    queues: [keys.startQueue, ...queues.filter((queue) => keys.ownsQueue(queue))],
  };
}

/** Makes the run's keys expire one day from now, unless another run has taken over its name. */
export async function expireRunKeys(
  store: Keyspace & { isReplaced(): Promise<boolean> },
): Promise<void> {
  const { redis, keys } = store;
  const { lasting } = await listDataKeys(store, await readRunIndex(store));
  if (await store.isReplaced()) return;
  const control = controlKeys(keys).filter((key) => key !== keys.result);
  await execEach(redis, [...control, ...lasting], (pipeline, key) =>
    pipeline.pexpire(key, KEY_TTL_MS),
  );
}

/** Deletes the inboxes, reports, queues and leases in `index`, and returns the number of keys deleted. */
export async function removeDataKeys(keyspace: Keyspace, index: RunIndex): Promise<number> {
  const { lasting, transient } = await listDataKeys(keyspace, index);
  const leases = index.slots.map((slot) => keyspace.keys.lease(slot));
  return unlink(keyspace.redis, [...lasting, ...transient, ...leases]);
}

/** Deletes all keys of the run, and returns their number. */
export async function removeRunKeys(keyspace: Keyspace): Promise<number> {
  const { redis, keys } = keyspace;
  const index = await readRunIndex(keyspace);
  const removed = await removeDataKeys(keyspace, index);
  // The index goes last, so that an interrupted deletion can be repeated.
  return removed + (await redis.unlink(...controlKeys(keys)));
}

async function listDataKeys({ redis, keys }: Keyspace, index: RunIndex): Promise<KeyList> {
  const { placement, slots, queues } = index;
  const lists = await Promise.all(queues.map((queue) => listQueueKeys(redis, queue)));
  return {
    lasting: [...slotKeys(keys, slots, placement), ...lists.flatMap(({ lasting }) => lasting)],
    transient: lists.flatMap(({ transient }) => transient),
  };
}

function slotKeys(keys: RunKeys, slots: readonly RobotId[], placement: KeyPlacement): string[] {
  const { deduplication } = queueKeys(keys.startQueue);
  return slots.flatMap((slot) => [
    keys.inbox(slot, placement),
    keys.delivery(slot, placement),
    keys.reports(slot),
    deduplication(slot),
  ]);
}

/** Lists the keys of a BullMQ queue. Every job is in the list or sorted set of its state. */
async function listQueueKeys(redis: RedisClient, queue: string): Promise<KeyList> {
  const { jobLists, jobSets, schedulers, others, timers, job, lock, scheduler } = queueKeys(queue);
  // A transaction sees each job even if it is moving between states.
  const steps = redis.multi().zrange(schedulers, 0, "-1");
  for (const key of jobLists) steps.lrange(key, 0, -1);
  for (const key of jobSets) steps.zrange(key, 0, "-1");
  const [schedulerIds = [], ...states] = (await execAll(steps)) as string[][];
  const jobIds = states.flat();
  const fixed = [...jobLists, ...jobSets, schedulers, ...others];
  return {
    lasting: [...fixed, ...schedulerIds.map(scheduler), ...jobIds.flatMap(job)],
    transient: [...timers, ...jobIds.map(lock)],
  };
}

async function unlink(redis: RedisClient, keys: readonly string[]): Promise<number> {
  const counts = await execEach(redis, keys, (pipeline, key) => pipeline.unlink(key));
  return counts.filter((count) => count === 1).length;
}
