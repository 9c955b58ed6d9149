/**
 * Typed event emitter.
 *
 * @module
 */
import { InvalidTypeError } from "../errors.ts";

/** @typeParam Events Maps each event name to its payload type. */
export class Listeners<Events extends object> {
  readonly #byEvent: ReadonlyMap<keyof Events, Set<(payload: never) => void>>;

  constructor(events: readonly (keyof Events & string)[]) {
    this.#byEvent = new Map(events.map((event) => [event, new Set()]));
  }

  /**
   * Adds a listener and returns an unsubscribe function.
   *
   * @throws InvalidTypeError if the event is unknown or the listener is not a function.
   */
  add<K extends keyof Events>(event: K, listener: (payload: Events[K]) => void): () => void {
    const listeners = this.#byEvent.get(event);
    if (listeners === undefined || typeof listener !== "function") {
      const events = [...this.#byEvent.keys()].join(", ");
      throw new InvalidTypeError(
        `cannot add listener: the listener must be a function and the event must be one of ${events}`,
      );
    }
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  /** Emits an event. Returns true if the event had any listeners. */
  emit<K extends keyof Events>(event: K, payload: Events[K]): boolean {
    const listeners = this.#byEvent.get(event)! as Set<(payload: Events[K]) => void>;
    emitAll(listeners, payload);
    return listeners.size > 0;
  }
}

/**
 * Calls every listener. As with `EventTarget`, an error thrown by a listener becomes an uncaught
 * exception and does not interrupt the caller or the remaining listeners.
 */
export function emitAll<T>(listeners: Iterable<(payload: T) => void>, payload: T): void {
  for (const listener of listeners) {
    try {
      listener(payload);
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
    }
  }
}
