/**
 * Tracks why a coordinator stops: because its run ends, or because another coordinator continues it.
 *
 * @module
 */
import { runHint } from "../progress/run_hint.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { outlastOutage } from "../../redis/errors.ts";
import { AttemptOverError } from "../../robots/redis/attempt.ts";
import type { RunEnd } from "../../robots/redis/run_config.ts";
import type { CoordinatorStore } from "./coordinator_store.ts";

/** The outcome of a run, which all of its attempts share. The loss of an attempt is no outcome. */
export class Termination {
  readonly #onWait: (message: string) => void;
  readonly #waits = new AbortController();
  #end: RunEnd | undefined;
  #isDetaching = false;

  /** @param onWait Receives a message for the user when a wait for Redis begins. */
  constructor(onWait: (message: string) => void) {
    this.#onWait = onWait;
  }

  /** The first cause for which the run ended, if it has. */
  get end(): RunEnd | undefined {
    return this.#end;
  }

  /** Whether the run has ended, or this coordinator is detaching from it. */
  get isOver(): boolean {
    return this.#end !== undefined || this.#isDetaching;
  }

  /** Whether to stop waiting for Redis, because the user wants to leave or waiting has failed. */
  get skipsWaits(): boolean {
    return this.signal.aborted;
  }

  /** Aborted once {@linkcode skipsWaits} is true. */
  get signal(): AbortSignal {
    return this.#waits.signal;
  }

  /** Sets the outcome, unless there is one. */
  settle(end: RunEnd, { skipsWaits = false } = {}): void {
    this.#end ??= end;
    if (skipsWaits) this.#waits.abort();
  }

  /** Leaves the run to a replacement, which reports the outcome even if there already is one. */
  detach(): void {
    this.#isDetaching = true;
    this.#waits.abort();
  }

  /** Repeats an idempotent step while Redis is unavailable. Once one has failed, no other waits. */
  readonly retry = async <T>(step: () => Promise<T>): Promise<T> => {
    try {
      return await outlastOutage(step, { signal: this.signal, onWait: this.#onWait });
    } catch (error) {
      if (!(error instanceof AttemptOverError)) this.#waits.abort();
      throw error;
    }
  };

  /** Checks whether this coordinator must leave the run as it is, for another one to finish. */
  isLeaving(store: CoordinatorStore): boolean {
    return store.isDeposed || this.#isDetaching;
  }

  /** @throws UserError that says who continues the run, if {@linkcode isLeaving} is true. */
  throwIfLeaving(store: CoordinatorStore): void {
    if (!this.isLeaving(store)) return;
    throw new UserError(
      store.isDeposed
        ? `another coordinator took over run ${store.run}, or it was cleaned, while this one was not responding`
        : `run ${store.run} continues without a coordinator; repeat this command to attach to it, or end it with ${runHint("stop", store.run)}`,
    );
  }
}
