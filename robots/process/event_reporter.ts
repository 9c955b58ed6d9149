/**
 * Buffers a robot instance's events and sends them to Redis in batches.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";
import { monotonicNowMs } from "../platform/clock.ts";
import { EventBuffer, type EventKind, type Occurrence } from "../runtime/events.ts";
import type { Logger } from "../platform/logger.ts";
import { appendEvents } from "../redis/event_stream.ts";
import type { RunDescription, RunStore } from "../redis/run_store.ts";

/** Maximum number of events buffered while Redis is unavailable. The oldest are dropped first. */
const BUFFERED_EVENTS_MAX = 5000;

/** State shared by the components of a robot instance. */
export interface InstanceContext {
  readonly store: RunStore;
  readonly robot: RobotId;
  readonly generation: number;
  readonly run: RunDescription;
  /**
   * The robots that were assigned a share of the secret. Robots that joined later are not included.
   */
  readonly slots: readonly RobotId[];
  readonly reporter: EventReporter;
  readonly logger: Logger;
}

export class EventReporter extends EventBuffer {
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
   * Records an event at the current real time. The timestamp argument is ignored because it comes
   * from the robot's clock, which fault injection may have skewed.
   */
  override add(kind: EventKind, _robotClockMs: number, occurrence?: Occurrence): void {
    this.record(kind, occurrence);
  }

  record(kind: EventKind, occurrence?: Occurrence): void {
    // Report each merge as a separate event. This cannot flood the stream, because merges stop once
    // the robot has the whole secret.
    const alone = kind === "merged" || occurrence?.alone === true;
    super.add(kind, monotonicNowMs(), { ...occurrence, alone });
  }

  /**
   * Waits for any send in progress, then sends the buffered events. Rejects if Redis is
   * unavailable.
   */
  send(): Promise<void> {
    this.#sending = this.#sending.catch(() => {}).then(() => this.#send());
    return this.#sending;
  }

  async #send(): Promise<void> {
    const events = this.drain();
    try {
      await appendEvents(this.#store.redis, this.#store.keys, events);
    } catch (error) {
      this.requeue(events.slice(-BUFFERED_EVENTS_MAX));
      throw error;
    }
  }
}
