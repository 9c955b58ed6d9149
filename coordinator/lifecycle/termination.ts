/**
 * Tracks why a coordinator stops: because its run ends, or because another coordinator continues it.
 *
 * @module
 */
import { ownCommand } from "../../lib/platform/own_command.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { outlastOutage } from "../../robots/redis/errors.ts";
import type { RunState } from "../../robots/redis/run_config.ts";
import type { CoordinatorStore } from "./attach.ts";
import type { RunDisplay } from "../terminal/run_view.ts";

/** Records how a run ends. It starts out empty and is updated during monitoring and teardown. */
export interface Termination {
  /** Why the run is ending early. Setting it makes `RunMonitor.waitForEnd` return. */
  interruption?: string | undefined;
  /** Whether the interruption ends only this coordinator, and leaves the run to a replacement. */
  isDetaching?: boolean;
  /** Present only if the run ended early because it timed out. */
  timeout?: { readonly redisProblem: string | undefined } | undefined;
  /** Whether the run ended early because nothing could make it finish. */
  isHopeless?: boolean;
  /** Whether to stop waiting for Redis, because the user wants to leave or waiting has failed. */
  skipsWaits?: boolean;
  /**
   * The run's final state. If Redis loses its data, this state is written back so that a finished
   * run does not appear to be running again.
   */
  state?: RunState | undefined;
}

/**
 * Performs an idempotent step of the teardown. Retries it while Redis is unavailable, unless
 * `termination.skipsWaits` is set.
 */
export async function whileEnding<T>(
  { display }: { readonly display: RunDisplay },
  termination: Termination,
  step: () => Promise<T>,
): Promise<T> {
  try {
    return await outlastOutage(step, {
      isCanceled: () => termination.skipsWaits === true,
      onWait: (message) => display.note(message),
    });
  } catch (error) {
    termination.skipsWaits = true;
    throw error;
  }
}

/** Checks whether this coordinator must leave the run as it is, for another one to finish. */
export function isLeaving(store: CoordinatorStore, termination: Termination): boolean {
  return store.isDeposed || termination.isDetaching === true;
}

/** @throws UserError that says who continues the run, if {@linkcode isLeaving} is true. */
export function throwIfLeaving(store: CoordinatorStore, termination: Termination): void {
  if (!isLeaving(store, termination)) return;
  throw new UserError(
    store.isDeposed
      ? `another coordinator took over run ${store.run} while this one was not responding`
      : `run ${store.run} continues without a coordinator; repeat this command to attach to it, or end it with '${ownCommand()} stop ${store.run}'`,
  );
}
