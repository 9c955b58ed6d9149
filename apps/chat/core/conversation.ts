/**
 * What one participant knows of a chat: all events that have come here, the projections of them, and which events
 * are still missing.
 *
 * @module
 */
import { type Authors, byAuthor, frontierOf, type Gap, gapsIn, hasEvent } from "./authors.ts";
import { causalTimeline, compareEvents, placeOf } from "./causal_timeline.ts";
import type { ChatEvent, Heads } from "./event.ts";
import { authorHash, type Holdings, lackedIn } from "./holdings.ts";
import { participants, type Participants } from "./participants.ts";
import { Projected } from "./projection.ts";

/** The projections after some of the events. */
export interface Projections {
  readonly timeline: readonly ChatEvent[];
  readonly authors: Authors;
  readonly participants: Participants;
}

/** Without news for so long a view counts as stable: a heuristic, since nobody can know what is on its way. */
export const QUIET_MS = 3000;

/** Begins the name of an author of whom nothing has come yet. */
export const UNKNOWN_AUTHOR = "?";

interface Heard {
  readonly holdings: Holdings;
  /** What was here then and not there. */
  readonly lacked: readonly Gap[];
}

export class Conversation {
  /** In the order in which they arrived here. */
  readonly #events: ChatEvent[] = [];
  readonly #arrivedMs: number[] = [];
  readonly #timeline = new Projected(causalTimeline, this.#events);
  readonly #authors = new Projected(byAuthor, this.#events);
  readonly #participants = new Projected(participants, this.#events);
  /** What others have said last that they have, by participant. */
  readonly #others = new Map<string, Heard>();

  get events(): readonly ChatEvent[] {
    return this.#events;
  }

  /**
   * Takes in an event. Returns whether it is new.
   *
   * @param nowMs By a clock that never goes back.
   */
  receive(event: ChatEvent, nowMs: number): boolean {
    if (hasEvent(this.#authors.state, event)) return false;
    this.#events.push(event);
    this.#arrivedMs.push(nowMs);
    for (const each of [this.#timeline, this.#authors, this.#participants]) each.advance();
    return true;
  }

  /** Another participant says which events it has. */
  hear(participant: string, holdings: Holdings): void {
    this.#others.set(participant, { holdings, lacked: lackedIn(holdings, this.#authors.state) });
  }

  /**
   * What is here and not at another participant, as it said last; `undefined`: it has not said anything.
   *
   * @param isSilent Whether nothing can have reached it since.
   */
  lackedBy(participant: string, isSilent: boolean): readonly Gap[] | undefined {
    const heard = this.#others.get(participant);
    return heard && (isSilent ? lackedIn(heard.holdings, this.#authors.state) : heard.lacked);
  }

  /** The projections now. They must not be changed. */
  get now(): Projections {
    return {
      timeline: this.#timeline.state,
      authors: this.#authors.state,
      participants: this.#participants.state,
    };
  }

  /** The projections as they were after the first `count` events that arrived. */
  at(count: number): Projections {
    return {
      timeline: this.#timeline.at(count),
      authors: this.#authors.at(count),
      participants: this.#participants.at(count),
    };
  }

  /** All events that are missing here, for all that is known. */
  get gaps(): Gap[] {
    const names = new Map([...this.#authors.state.keys()].map((name) => [authorHash(name), name]));
    const heads = new Map<string, number[]>();
    for (const { holdings } of this.#others.values()) {
      for (const [hash, { last }] of holdings) {
        const name = names.get(hash) ?? UNKNOWN_AUTHOR + hash;
        heads.set(name, [...(heads.get(name) ?? []), last]);
      }
    }
    return gapsIn(this.#authors.state, heads);
  }

  /** {@linkcode frontierOf} */
  get frontier(): Heads {
    return frontierOf(this.#authors.state);
  }

  /**
   * How many events at the beginning of the timeline are stable: nothing has come between them within the quiet
   * period, and nothing that is missing belongs there.
   */
  stableCount(nowMs: number): number {
    const { timeline, authors } = this.now;
    const firstNews = this.#arrivedMs.findLastIndex((atMs) => atMs <= nowMs - QUIET_MS) + 1;
    const news = this.#events.slice(firstNews);
    // What is missing comes after the last event before it.
    const before = this.gaps.map(({ author, from }) => {
      const events = authors.get(author)?.events ?? [];
      const known = events.findLast(({ seq }) => seq < from);
      return known === undefined ? 0 : placeOf(timeline, known, compareEvents) + 1;
    });
    const places = news.map((event) => placeOf(timeline, event, compareEvents));
    return [...places, ...before].reduce((a, b) => Math.min(a, b), timeline.length);
  }
}
