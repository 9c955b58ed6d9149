/**
 * One participant's copy of the chat. Tracks the events received, the state derived from them (such
 * as the timeline), and the events known to be missing.
 *
 * @module
 */
import { type Authors, byAuthor, frontierOf, type Gap, findGaps, hasEvent } from "./authors.ts";
import { causalTimeline, compareEvents, lowerBound } from "./causal_timeline.ts";
import type { ChatEvent, Heads } from "./event.ts";
import { authorHash, type Holdings, missingFrom } from "./holdings.ts";
import { participants, type Participants } from "./participants.ts";
import { Projected } from "./projection.ts";

/** Chat state derived from the events received up to a given point. */
export interface Projections {
  readonly timeline: readonly ChatEvent[];
  readonly authors: Authors;
  readonly participants: Participants;
}

/**
 * Idle time before a view is considered stable. This is a heuristic, because in-flight events
 * cannot be detected.
 */
export const QUIET_MS = 3000;

/** Prefix of the placeholder name for an author known only by ID hash. */
export const UNKNOWN_AUTHOR = "?";

interface PeerReport {
  readonly holdings: Holdings;
  /** Local events that the peer was missing as of its last report. */
  readonly missing: readonly Gap[];
}

export class Conversation {
  /** Events in arrival order. */
  readonly #events: ChatEvent[] = [];
  readonly #arrivedMs: number[] = [];
  readonly #timeline = new Projected(causalTimeline, this.#events);
  readonly #authors = new Projected(byAuthor, this.#events);
  readonly #participants = new Projected(participants, this.#events);
  /** The latest report of received events from each participant. */
  readonly #reports = new Map<string, PeerReport>();

  get events(): readonly ChatEvent[] {
    return this.#events;
  }

  /** Adds an event and returns whether it was new. @param nowMs Monotonic time. */
  receive(event: ChatEvent, nowMs: number): boolean {
    if (hasEvent(this.#authors.state, event)) return false;
    this.#events.push(event);
    this.#arrivedMs.push(nowMs);
    for (const each of [this.#timeline, this.#authors, this.#participants]) each.advance();
    return true;
  }

  /** Records which events another participant has. */
  recordHoldings(participant: string, holdings: Holdings): void {
    this.#reports.set(participant, {
      holdings,
      missing: missingFrom(holdings, this.#authors.state),
    });
  }

  /**
   * Returns the local events that a participant is missing, or `undefined` if the participant has
   * not yet reported which events it has.
   *
   * @param includesNewer If true, events added since the last report also count as missing.
   */
  missingAt(participant: string, includesNewer: boolean): readonly Gap[] | undefined {
    const report = this.#reports.get(participant);
    if (report === undefined) return undefined;
    const gaps = includesNewer ? missingFrom(report.holdings, this.#authors.state) : report.missing;
    // A process has every event that it wrote, even if its last report predates the event.
    const currentAuthor = this.#participants.state.get(participant)?.last.author;
    return gaps.filter(({ author }) => author !== currentAuthor);
  }

  /** The current timeline, author index and participant list. Callers must not modify them. */
  get now(): Projections {
    return {
      timeline: this.#timeline.state,
      authors: this.#authors.state,
      participants: this.#participants.state,
    };
  }

  /**
   * Returns the timeline, authors and participants as they were after the first `count` events
   * arrived.
   */
  at(count: number): Projections {
    return {
      timeline: this.#timeline.at(count),
      authors: this.#authors.at(count),
      participants: this.#participants.at(count),
    };
  }

  /** Ranges of events that are known to exist but have not reached this node. */
  get gaps(): Gap[] {
    const names = new Map([...this.#authors.state.keys()].map((name) => [authorHash(name), name]));
    const heads = new Map<string, number[]>();
    for (const { holdings } of this.#reports.values()) {
      for (const [hash, { last }] of holdings) {
        const name = names.get(hash) ?? UNKNOWN_AUTHOR + hash;
        heads.set(name, [...(heads.get(name) ?? []), last]);
      }
    }
    return findGaps(this.#authors.state, heads);
  }

  /** The causal frontier; see {@linkcode frontierOf}. */
  get frontier(): Heads {
    return frontierOf(this.#authors.state);
  }

  /**
   * Returns how many events at the start of the timeline are stable. The stable part ends at the
   * first gap or recently received event.
   */
  stableCount(nowMs: number): number {
    const { timeline, authors } = this.now;
    const firstRecent = this.#arrivedMs.findLastIndex((atMs) => atMs <= nowMs - QUIET_MS) + 1;
    const recent = this.#events.slice(firstRecent);
    // The position of a missing event is unknown. It could be anywhere after the previous event by
    // the same author.
    const gapIndexes = this.gaps.map(({ author, from }) => {
      const events = authors.get(author)?.events ?? [];
      const known = events.findLast(({ seq }) => seq < from);
      return known === undefined ? 0 : lowerBound(timeline, known, compareEvents) + 1;
    });
    const recentIndexes = recent.map((event) => lowerBound(timeline, event, compareEvents));
    return [...recentIndexes, ...gapIndexes].reduce((a, b) => Math.min(a, b), timeline.length);
  }
}
