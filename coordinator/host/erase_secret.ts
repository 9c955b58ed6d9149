/**
 * Erases a hidden secret from Redis once its attempt is over. The coordinator, every host and
 * `hearsay stop` each do so, because any of them may be the only one left. Afterward, the scripts
 * that store shares, messages and the result refuse late writes. Events and quarantine entries need
 * no erasing, because robots never put hidden words there.
 *
 * @module
 */
import { sleep } from "../../lib/platform/deadline.ts";
import { runHint } from "../progress/run_hint.ts";
import { explainError } from "../../redis/errors.ts";
import { COORDINATOR, RESULT_TTL_MS } from "../../robots/redis/keys.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { execEach } from "../../redis/pipeline.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import { hasEnded, type RunEnd, type RunState } from "../../robots/redis/run_config.ts";
import { readRunIndex } from "../../robots/redis/run_keyspace.ts";
import { needsCoordinator, type RunStore } from "../../robots/redis/run_store.ts";
import { DISCARD_INBOX_SCRIPT, ERASE_INBOX_SCRIPT } from "../../robots/transport/inbox_scripts.ts";
import { LEASE_MS } from "./leases.ts";

/** Number of inboxes per round trip. Rewriting a full history blocks Redis for about 10 ms. */
const INBOXES_PER_BATCH = 10;

const LEASE_POLL_MS = 100;

/** Runs the command in ARGV[2] on KEYS[2], unless a run other than ARGV[1] has the name by now. */
const IF_CURRENT_SCRIPT = `
if redis.call('HGET', KEYS[1], 'id') == ARGV[1] then redis.call(ARGV[2], KEYS[2], unpack(ARGV, 3)) end`;

/** Equivalent to `PEXPIRE key ttl LT`, which Redis 6.2 lacks. */
const SHORTEN_TTL_SCRIPT = `
local ttl = redis.call('PTTL', KEYS[1])
if ttl == -1 or ttl > tonumber(ARGV[1]) then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end`;

/**
 * Deletes the shares, the robots' durable state, the bodies of all messages, and a result that no
 * coordinator will fetch. Does nothing unless the attempt is over and its secret is hidden. Idempotent.
 *
 * @param options With `keepsResult`, the result of a won run stays. By default, it is deleted unless
 *   a coordinator renews its lease in time.
 * @throws Error if Redis is unavailable.
 */
export async function eraseSecret(store: RunStore, { keepsResult = false } = {}): Promise<void> {
  const run = await store.describe();
  if (!run?.config.isSecretHidden || !hasEnded(run.state)) return;
  const { config, state } = run;
  const { redis, keys, id = "" } = store;
  const ifCurrent = (command: string, key: string, ...args: string[]): Promise<unknown> =>
    redis.eval(IF_CURRENT_SCRIPT, 2, keys.run, key, id, command, ...args);
  await ifCurrent("UNLINK", keys.shares);
  await ifCurrent("UNLINK", keys.persisted);
  // Until the outcome is reported, a replacement coordinator must be able to compare its secret.
  if (!needsCoordinator(run)) await ifCurrent("HDEL", keys.run, "secretDigest");
  const slots = [
    ...new Set([...(await readRunIndex(store)).slots, ...groupNames(config), ...store.roster.seen]),
  ];
  const hasHistory = Number((config.robotsPerProcess ?? 1) === 1);
  for (let at = 0; at < slots.length; at += INBOXES_PER_BATCH) {
    // Once another process has finished, the name may be cleaned or reused at any time.
    const [storedId, erased] = await redis.hmget(keys.run, "id", "erased");
    const isLost = state === "lost" || storedId !== id;
    if (!isLost && erased !== null) break;
    const batch = slots.slice(at, at + INBOXES_PER_BATCH);
    const inboxes = batch.map((slot) => keys.inbox(slot, config));
    const script = isLost ? DISCARD_INBOX_SCRIPT : ERASE_INBOX_SCRIPT;
    await execEach(redis, inboxes, (steps, inbox, i) =>
      steps.eval(script, 2, inbox, keys.delivery(batch[i]!, config), id, KEY_TTL_MS, hasHistory),
    );
  }
  // The inboxes of a lost attempt do not refuse late messages, so each host must check them.
  if (state !== "lost") await ifCurrent("HSET", keys.run, "erased", "1");
  if (state !== "won" || (!keepsResult && (await isResultAbandoned(store))))
    await ifCurrent("UNLINK", keys.result);
}

/** Stops a run and erases a hidden secret. If the run had already ended, returns its final state. */
export async function endRun(store: RunStore, end: RunEnd): Promise<RunState | undefined> {
  const { changed, state } = await store.end(end);
  await eraseSecret(store);
  return changed ? undefined : state;
}

/**
 * Makes a hidden secret expire after the run's timeout. Call it when leaving a run that has no
 * coordinator, because no process may be left to erase it. A replacement renews the expiry.
 *
 * @throws Error if Redis is unavailable.
 */
export async function expireSecret(store: RunStore): Promise<void> {
  const run = await store.describe();
  if (!run?.config.isSecretHidden || (await store.isReplaced())) return;
  const { redis, keys } = store;
  if (await redis.hexists(keys.run, "erased")) return;
  const { placement, slots } = await readRunIndex(store);
  const messages = slots.flatMap((slot) => [
    keys.inbox(slot, placement),
    keys.delivery(slot, placement),
  ]);
  const ttlMs = Math.min(Math.max(Math.ceil(run.config.timeoutMs), RESULT_TTL_MS), KEY_TTL_MS);
  await execEach(redis, [keys.shares, keys.persisted, ...messages], (steps, key) =>
    steps.eval(SHORTEN_TTL_SCRIPT, 1, key, ttlMs),
  );
}

/** Calls {@linkcode expireSecret} unless a coordinator holds its lease. */
export async function expireIfUnattended(store: RunStore): Promise<void> {
  if ((await store.redis.exists(store.keys.lease(COORDINATOR))) === 0) await expireSecret(store);
}

/** Tells the user what to do after {@linkcode eraseSecret} has failed. */
export function eraseWarning(run: string, error: unknown): string {
  return `warning: the secret may still be in Redis (${explainError(error)}); erase it with ${runHint("stop", run)}`;
}

/**
 * Checks whether Redis has a result whose coordinator has died. Only a renewal of the lease proves
 * that the coordinator is alive: the lease remains for a while after a crash, and it can expire
 * while Redis is stalled.
 */
async function isResultAbandoned({ redis, keys }: RunStore): Promise<boolean> {
  let previousTtlMs = Infinity;
  // Count polls instead of time, so that a Redis stall does not make the coordinator look dead.
  for (let ms = 0; ms < LEASE_MS; ms += LEASE_POLL_MS) {
    const ttlMs = await redis.pttl(keys.lease(COORDINATOR));
    if (ttlMs > previousTtlMs || (await redis.exists(keys.result)) === 0) return false;
    previousTtlMs = ttlMs;
    await sleep(LEASE_POLL_MS);
  }
  return true;
}
