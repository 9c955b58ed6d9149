/**
 * Notices when Redis fails this process, or the process is suspended, even if no message is lost.
 * A busy machine must look like neither, so elapsed time alone is never the evidence.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import type { EventOf } from "../../lib/events.ts";
import { robotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { ignoreOutage, replyReason } from "../../redis/errors.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import { type GroupLayout, groupCount } from "../../robots/redis/robot_groups.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";

const CHECK_MS = 200;

/** The shortest silence or suspension that counts. A fork or a slow link takes less. */
const DISTURBANCE_MS_MIN = 1000;

/** The silence that each robot process can cause by competing with Redis for a core. */
const SILENCE_MS_PER_PROCESS = 25;

/** How much longer than its CPU time a process may wait for a core, if the system does not say. */
const WAIT_FACTOR_MAX = 50;

type Disturbance = EventOf<"disturbed">;

/**
 * Reports disturbances to `onEvent` at once, and to the event stream when Redis takes them. Returns a
 * function that ends the watch.
 */
export function startWatchdog(
  store: RunStore,
  { host, config }: { readonly host: string; readonly config: GroupLayout },
  onEvent?: (event: Disturbance) => void,
): () => void {
  const { redis, keys } = store;
  const silentMsMax = Math.max(DISTURBANCE_MS_MIN, SILENCE_MS_PER_PROCESS * groupCount(config));
  const unsent = new Map<string, Disturbance>();
  let previous = { atMs: monotonicNowMs(), busyMs: busyMs() };
  let silentMs = 0;
  let isProbing = false;
  const report = (details: Pick<Disturbance, "cause" | "reason" | "durationMs">): void => {
    const event = { kind: "disturbed", robot: "", host, atMs: monotonicNowMs() } as const;
    unsent.set(details.cause, { ...event, ...details });
    onEvent?.({ ...event, ...details });
  };
  const flush = async (): Promise<void> => {
    const events = [...unsent.values()];
    await appendEvents(redis, keys, events, store);
    for (const event of events) if (unsent.get(event.cause) === event) unsent.delete(event.cause);
  };
  const probe = async (): Promise<void> => {
    isProbing = true;
    try {
      // Redis treats this as a write, but the key never exists, so nothing changes.
      await redis.set(keys.lease(robotId("probe")), "", "XX");
      silentMs = 0;
      await flush();
    } catch (error) {
      const reason = replyReason(error);
      if (reason === undefined) return;
      silentMs = 0;
      report({ cause: "redis-refused", reason });
    } finally {
      isProbing = false;
    }
  };
  const timer = setInterval(() => {
    const now = { atMs: monotonicNowMs(), busyMs: busyMs() };
    const durationMs = now.atMs - previous.atMs;
    if (durationMs >= DISTURBANCE_MS_MIN && now.busyMs - previous.busyMs < durationMs / 4)
      report({ cause: "suspended", durationMs });
    previous = now;
    // Counting checks leaves out the time in which this process could not have read the reply.
    if (silentMs >= silentMsMax) report({ cause: "redis-silent", durationMs: silentMs });
    silentMs += CHECK_MS;
    if (!isProbing) void probe();
  }, CHECK_MS);
  const onClose = (): void => report({ cause: "redis-closed" });
  redis.on("close", onClose);
  return () => {
    clearInterval(timer);
    redis.off("close", onClose);
    flush().catch(ignoreOutage);
  };
}

/** Returns the time that this process has run or waited for a core. */
function busyMs(): number {
  try {
    const [runNs, waitNs] = readFileSync("/proc/self/schedstat", "utf8").split(" ");
    return (Number(runNs) + Number(waitNs)) / 1e6;
  } catch {
    const { user, system } = process.cpuUsage();
    return ((user + system) / 1000) * WAIT_FACTOR_MAX;
  }
}
