/**
 * Projections: state that is worked out from events. It can be had as it was after any of them: from the last
 * snapshot before, and the events since.
 *
 * @module
 */
import type { ChatEvent } from "./event.ts";

export interface Projection<State> {
  readonly begin: () => State;
  /** Takes an event into `state`. What comes of all events must not depend on their order. */
  readonly add: (state: State, event: ChatEvent) => void;
  /** Later additions to one must not show in the other. */
  readonly copy: (state: State) => State;
}

/** Between two snapshots: so many events are taken in again within some milliseconds. */
const SNAPSHOT_EVENTS = 5000;

export class Projected<State> {
  readonly #projection: Projection<State>;
  readonly #events: readonly ChatEvent[];
  /** The first one is that of no events. */
  readonly #snapshots: State[];
  readonly #state: State;
  #count = 0;

  /** @param events Grows at its end; {@linkcode advance} takes in what is new. */
  constructor(projection: Projection<State>, events: readonly ChatEvent[]) {
    this.#projection = projection;
    this.#events = events;
    this.#state = projection.begin();
    this.#snapshots = [projection.begin()];
    this.advance();
  }

  /** Must not be changed. */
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

  /** The state after the first `count` events. */
  at(count: number): State {
    const { add, copy } = this.#projection;
    const number = Math.min(Math.floor(count / SNAPSHOT_EVENTS), this.#snapshots.length - 1);
    const state = copy(this.#snapshots[number]!);
    for (const event of this.#events.slice(number * SNAPSHOT_EVENTS, count)) add(state, event);
    return state;
  }
}
