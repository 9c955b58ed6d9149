/**
 * What a host does once its robots have stopped. It erases a hidden secret, and stays until the
 * coordinator has acknowledged the win or has started another attempt. If hosts left on seeing the
 * win, Redis could lose it before the coordinator has read it, and no host would remain to repeat it.
 *
 * @module
 */
import { formatDuration } from "../../lib/format.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { ignoreOutage, type OutageOptions, outlastOutage } from "../../redis/errors.ts";
import { hasSucceeded, type RunConfig } from "../../robots/redis/run_config.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { eraseSecret, eraseWarning, expireIfUnattended } from "./erase_secret.ts";
import { LEASE_MS } from "./leases.ts";

/** How long a host waits for the coordinator: twice as long as the coordinator waits for Redis. */
export const ACKNOWLEDGMENT_TIMEOUT_MS = 60_000;

const POLL_MS = 100;

interface LeaveOptions extends Required<OutageOptions> {
  /** Called whenever Redis has answered. */
  readonly onContact: () => void;
}

type Answer = "next-attempt" | "finished" | "canceled" | "none";

/** Leaves the attempt of `store`, and returns how the wait for the coordinator ended. */
export async function leaveAttempt(
  store: RunStore,
  config: RunConfig,
  options: LeaveOptions,
): Promise<Answer> {
  const erase = async (keepsResult: boolean): Promise<void> => {
    if (!config.isSecretHidden) return;
    await eraseSecret(store, { keepsResult });
    // A snapshot may have brought back an earlier attempt.
    if (await store.isReplaced())
      await eraseSecret(new RunStore(store.redis, store.run), { keepsResult: true });
    await expireIfUnattended(store);
  };
  await erase(true).catch(ignoreOutage);
  const answer = await waitForCoordinator(store, options);
  // Erase again, because Redis may have been unavailable, or have loaded a snapshot since.
  const keepsResult = answer !== "none" || config.outlivesCoordinator === true;
  await outlastOutage(() => erase(keepsResult), options).catch((error: unknown) =>
    options.onWait(eraseWarning(store.run, error)),
  );
  return answer;
}

async function waitForCoordinator(
  store: RunStore,
  { signal, onWait, onContact }: LeaveOptions,
): Promise<Answer> {
  const startedAtMs = monotonicNowMs();
  const timeout = formatDuration(ACKNOWLEDGMENT_TIMEOUT_MS);
  for (let isExplained = false; !signal.aborted; await sleep(POLL_MS)) {
    const waitedMs = monotonicNowMs() - startedAtMs;
    try {
      const run = await store.describeLatest();
      onContact();
      if (run !== undefined) {
        if (run.end === undefined) return "next-attempt";
        if (run.isReported || (!hasSucceeded(run.end) && run.end.cause !== "replaced"))
          return "finished";
      }
    } catch (error) {
      ignoreOutage(error);
    }
    if (waitedMs >= ACKNOWLEDGMENT_TIMEOUT_MS) {
      onWait(
        `warning: no coordinator has finished or continued run ${store.run} within ${timeout}`,
      );
      return "none";
    }
    if (waitedMs < LEASE_MS || isExplained) continue;
    isExplained = true;
    onWait(`waiting up to ${timeout} for a coordinator to finish or continue run ${store.run}`);
  }
  return "canceled";
}
