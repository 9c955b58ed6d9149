/**
 * Indexes events by author and finds gaps: events that are referenced but have not arrived.
 *
 * @module
 */
import { compareSeq, insert, lowerBound } from "./causal_timeline.ts";
import type { ChatEvent, Heads } from "./event.ts";
import type { Projection } from "./projection.ts";

export interface Author {
  /** The author's events, sorted by sequence number. */
  readonly events: ChatEvent[];
  /**
   * Highest sequence number that each of the other authors claims to have seen from this author.
   * Claims are stored separately because any of them could be forged.
   */
  readonly claims: Map<string, number>;
}

/**
 * Maximum plausible number of missing events per author. A reference that implies a larger gap is
 * ignored, because a forged reference would otherwise leave the chat marked as incomplete forever.
 * Real gaps are this large only while a participant is joining a long chat.
 */
const MISSING_MAX = 10_000;

export type Authors = Map<string, Author>;

export const byAuthor: Projection<Authors> = {
  create: () => new Map(),
  add(authors, event) {
    insert(getOrCreateAuthor(authors, event.author).events, event, compareSeq);
    for (const [name, seq] of Object.entries(event.seen)) {
      const { claims } = getOrCreateAuthor(authors, name);
      claims.set(event.author, Math.max(claims.get(event.author) ?? 0, seq));
    }
  },
  copy: (authors) =>
    new Map(
      [...authors].map(([name, { events, claims }]) => [
        name,
        { events: events.slice(), claims: new Map(claims) },
      ]),
    ),
};

/** An inclusive range of sequence numbers missing from an author's log. */
export interface Gap {
  readonly author: string;
  readonly from: number;
  readonly to: number;
}

export function countMissing(gaps: readonly Gap[]): number {
  return gaps.reduce((sum, { from, to }) => sum + to - from + 1, 0);
}

/**
 * Returns the highest sequence number in `numbers`, or 0 if there is none. Ignores numbers that
 * would imply more than `MISSING_MAX` missing events.
 */
function highestPlausibleSeq(
  numbers: Iterable<number>,
  { events }: Pick<Author, "events">,
): number {
  let highest = 0;
  for (const seq of numbers) if (seq > highest && seq <= events.length + MISSING_MAX) highest = seq;
  return highest;
}

/**
 * Returns the sequence number of an author's latest received event, ignoring implausibly high
 * numbers. Returns 0 if there is none.
 */
export function lastPlausibleSeq({ events }: Pick<Author, "events">): number {
  return events.findLast(({ seq }) => seq <= events.length + MISSING_MAX)?.seq ?? 0;
}

/**
 * Returns all known gaps, sorted by author.
 *
 * @param heads Latest sequence numbers of each author, as reported by peers.
 */
export function findGaps(
  authors: Authors,
  heads: ReadonlyMap<string, readonly number[]> = new Map(),
): Gap[] {
  const names = [...new Set([...authors.keys(), ...heads.keys()])].sort();
  return names.flatMap((name) => {
    const author = authors.get(name) ?? { events: [], claims: new Map<string, number>() };
    const claimed = [
      lastPlausibleSeq(author),
      ...author.claims.values(),
      ...(heads.get(name) ?? []),
    ];
    const last = highestPlausibleSeq(claimed, author);
    const { events } = author;
    // Sequence numbers start at 1, so nothing is missing if the number of events equals the highest
    // sequence number.
    if (events.length === last && events.at(-1)?.seq === last) return [];
    return gapsOf(
      name,
      events.filter(({ seq }) => seq <= last),
      last,
    );
  });
}

function gapsOf(author: string, events: readonly ChatEvent[], last: number): Gap[] {
  const gaps: Gap[] = [];
  let next = 1;
  for (const { seq } of [...events, { seq: last + 1 }]) {
    if (seq > next) gaps.push({ author, from: next, to: seq - 1 });
    next = seq + 1;
  }
  return gaps;
}

/**
 * Returns the causal frontier. It contains each author's latest event, unless another event already
 * references that event.
 */
export function frontierOf(authors: Authors): Heads {
  // An event stays in the frontier until another event references it directly. A reference to a
  // later event by the same author is not enough, because it could be forged. At worst, the next
  // event lists a redundant dependency.
  const isTip = ({ author, seq }: ChatEvent): boolean =>
    ![...authors.get(author)!.claims.values()].includes(seq);
  const tips = latestEvents(authors).filter(isTip);
  return Object.fromEntries(tips.map(({ author, seq }) => [author, seq]));
}

export function hasEvent(authors: Authors, event: ChatEvent): boolean {
  const events = authors.get(event.author)?.events ?? [];
  const found = events[lowerBound(events, event, compareSeq)];
  return found !== undefined && compareSeq(found, event) === 0;
}

function latestEvents(authors: Authors): ChatEvent[] {
  return [...authors.values()].flatMap(({ events }) => events.slice(-1));
}

function getOrCreateAuthor(authors: Authors, name: string): Author {
  return authors.getOrInsertComputed(name, () => ({ events: [], claims: new Map() }));
}
