/**
 * A projection is state derived from events. Past states are reconstructed by replaying events from
 * the nearest snapshot.
 *
 * @module
 */
import type { ChatEvent } from "./event.ts";

export interface Projection<State> {
  readonly create: () => State;
  /** Applies an event to `state`. The final state must not depend on event order. */
  readonly add: (state: State, event: ChatEvent) => void;
  /** Returns an independent copy of `state`. */
  readonly copy: (state: State) => State;
}

/** Number of events between snapshots. Replaying this many takes a few milliseconds. */
const SNAPSHOT_EVENTS = 5000;

export class Projected<State> {
  readonly #projection: Projection<State>;
  readonly #events: readonly ChatEvent[];
  /** The first snapshot is the empty state. */
  readonly #snapshots: State[];
  readonly #state: State;
  #count = 0;

  /** @param events Append-only array. Call {@linkcode advance} to apply new events. */
  constructor(projection: Projection<State>, events: readonly ChatEvent[]) {
    this.#projection = projection;
    this.#events = events;
    this.#state = projection.create();
    this.#snapshots = [projection.create()];
    this.advance();
  }

  /** Current state. Callers must not modify it. */
  get state(): State {
    return this.#state;
  }

  advance(): void {
    const { add, copy } = this.#projection;
    for (; this.#count < this.#events.length; this.#count++) {
      const isDue = this.#count > 0 && this.#count % SNAPSHOT_EVENTS === 0;
      if (isDue) this.#snapshots.push(copy(this.#state));
      add(this.#state, this.#events[this.#count]!);
    }
  }

  /** Returns the state after the first `count` events. */
  at(count: number): State {
    const { add, copy } = this.#projection;
    const number = Math.min(Math.floor(count / SNAPSHOT_EVENTS), this.#snapshots.length - 1);
    const state = copy(this.#snapshots[number]!);
    for (const event of this.#events.slice(number * SNAPSHOT_EVENTS, count)) add(state, event);
    return state;
  }
}
