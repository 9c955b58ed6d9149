/**
 * Ordered event delivery, and a typed event emitter built on it.
 *
 * @module
 */
import { InvalidTypeError } from "../../lib/errors.ts";
import { describeType } from "./values.ts";

/**
 * Delivers the events of one mesh in order. If a listener writes, the resulting event waits until
 * all listeners have received the current one.
 */
export class EventQueue {
  #deliveries: (() => void)[] = [];
  #isHeld = false;

  /**
   * Calls `deliver` after all earlier events have been delivered. That happens immediately, unless
   * another delivery or a call to {@linkcode hold} is in progress.
   */
  add(deliver: () => void): void {
    if (this.#isHeld) this.#deliveries.push(deliver);
    else this.hold(() => this.#deliveries.push(deliver));
  }

  /** Runs `action`, and delivers the events that it adds only afterward. */
  hold(action: () => void): void {
    if (this.#isHeld) return action();
    this.#isHeld = true;
    try {
      action();
    } finally {
      for (const deliver of this.#deliveries) deliver();
      this.#deliveries = [];
      this.#isHeld = false;
    }
  }
}

/** @throws InvalidTypeError if `listener` is not a function. */
export function checkListener(listener: unknown): void {
  if (typeof listener !== "function")
    throw new InvalidTypeError(`listener must be a function, got ${describeType(listener)}`);
}

/** The listeners of a single event. */
export class Emitter<Args extends unknown[]> {
  readonly #queue: EventQueue;
  readonly #listeners = new Set<(...args: Args) => void>();
  /** A copy of the listeners, which queued events share until the listeners change. */
  #snapshot: readonly ((...args: Args) => void)[] | undefined;
  readonly #onListenersChange: (() => void) | undefined;

  /** @param onListenersChange Called after a listener has been added or removed. */
  constructor(queue: EventQueue, onListenersChange?: () => void) {
    this.#queue = queue;
    this.#onListenersChange = onListenersChange;
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /**
   * Adds a listener and returns an unsubscribe function.
   *
   * @throws InvalidTypeError if the listener is not a function.
   */
  add(listener: (...args: Args) => void): () => void {
    checkListener(listener);
    this.#listeners.add(listener);
    this.#afterChange();
    return () => {
      if (this.#listeners.delete(listener)) this.#afterChange();
    };
  }

  /**
   * Queues an event for the current listeners. As with `EventTarget`, an error thrown by a listener
   * becomes an uncaught exception and does not interrupt the caller or the remaining listeners.
   */
  emit(...args: Args): void {
    if (!this.hasListeners) return;
    const listeners = (this.#snapshot ??= [...this.#listeners]);
    this.#queue.add(() => {
      for (const listener of listeners) {
        try {
          if (this.#listeners.has(listener)) listener(...args);
        } catch (error) {
          queueMicrotask(() => {
            throw error;
          });
        }
      }
    });
  }

  #afterChange(): void {
    this.#snapshot = undefined;
    this.#onListenersChange?.();
  }
}

/** @typeParam Events Maps each event name to its payload type. */
export class Listeners<Events extends object> {
  readonly #byEvent: ReadonlyMap<keyof Events, Emitter<[never]>>;

  constructor(queue: EventQueue, events: readonly (keyof Events & string)[]) {
    this.#byEvent = new Map(events.map((event) => [event, new Emitter(queue)]));
  }

  /**
   * Returns the emitter for an event.
   *
   * @throws InvalidTypeError if the event is unknown.
   */
  of<K extends keyof Events>(event: K): Emitter<[Events[K]]> {
    const emitter: unknown = this.#byEvent.get(event);
    if (emitter !== undefined) return emitter as Emitter<[Events[K]]>;
    const events = [...this.#byEvent.keys()].join(", ");
    throw new InvalidTypeError(`event must be one of ${events}, got ${String(event)}`);
  }
}
