/**
 * The events of one robot instance, collected and sent in batches, and what its other parts share.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";
import { monotonicNowMs } from "../platform/clock.ts";
import { EventBuffer, type EventKind, type Occurrence } from "../runtime/events.ts";
import type { Logger } from "../platform/logger.ts";
import { appendEvents } from "../redis/event_stream.ts";
import type { RunDescription, RunStore } from "../redis/run_store.ts";

/** Reports that wait for a Redis that is away; older ones are dropped beyond this. */
const REPORTS_MAX = 5000;

/** One robot instance, as its parts see it. */
export interface InstanceContext {
  readonly store: RunStore;
  readonly robot: RobotId;
  readonly generation: number;
  readonly run: RunDescription;
  /** The places that were dealt; the robot may have joined without one. */
  readonly places: readonly RobotId[];
  readonly reports: Reports;
  readonly logger: Logger;
}

export class Reports extends EventBuffer {
  readonly #store: Pick<RunStore, "redis" | "keys">;
  #sending: Promise<void> = Promise.resolve();

  constructor(
    store: Pick<RunStore, "redis" | "keys">,
    robot: RobotId,
    generation: number,
    host: string,
  ) {
    super(robot, generation, host);
    this.#store = store;
  }

  /**
   * As {@linkcode note}. Ignores the time given, because the robot's clock may be faulty on purpose
   * and observers need the true one.
   */
  override add(kind: EventKind, _shownMs: number, occurrence?: Occurrence): void {
    this.note(kind, occurrence);
  }

  note(kind: EventKind, occurrence?: Occurrence): void {
    // What a robot learns is told one by one: a robot learns only until it knows all.
    const alone = kind === "merged" || occurrence?.alone === true;
    super.add(kind, monotonicNowMs(), { ...occurrence, alone });
  }

  /** Sends the events, one batch after the other; rejects if Redis is away. */
  send(): Promise<void> {
    this.#sending = this.#sending.catch(() => {}).then(() => this.#send());
    return this.#sending;
  }

  async #send(): Promise<void> {
    const events = this.drain();
    try {
      await appendEvents(this.#store.redis, this.#store.keys, events);
    } catch (error) {
      this.putBack(events.slice(-REPORTS_MAX));
      throw error;
    }
  }
}
