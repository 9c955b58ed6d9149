/**
 * The events of each author, and those that are missing: others speak of them.
 *
 * @module
 */
import { insert, placeOf } from "./causal_timeline.ts";
import type { ChatEvent, Heads } from "./event.ts";
import type { Projection } from "./projection.ts";

export interface Author {
  /** By number. */
  readonly events: ChatEvent[];
  /** The highest number that events of each other author speak of. One of them may lie. */
  readonly claims: Map<string, number>;
}

/**
 * As many events of one author can be missing. Who speaks of more is not believed: it would make every view incomplete
 * for ever. More come within the seconds in which somebody joins a long chat.
 */
const MISSING_MAX = 10_000;

export type Authors = Map<string, Author>;

export const byAuthor: Projection<Authors> = {
  begin: () => new Map(),
  add(authors, event) {
    insert(authorIn(authors, event.author).events, event, compareNumbers);
    for (const [name, seq] of Object.entries(event.seen)) {
      const { claims } = authorIn(authors, name);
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

/** Events that are missing: all of `author` from one number to another. */
export interface Gap {
  readonly author: string;
  readonly from: number;
  readonly to: number;
}

export function countIn(gaps: readonly Gap[]): number {
  return gaps.reduce((sum, { from, to }) => sum + to - from + 1, 0);
}

/** The highest of these numbers that an author can have reached, for all that is here of it; or 0. */
function highestOf(numbers: Iterable<number>, { events }: Pick<Author, "events">): number {
  let highest = 0;
  for (const seq of numbers) if (seq > highest && seq <= events.length + MISSING_MAX) highest = seq;
  return highest;
}

/** The last event of an author that does not leave out more than can be missing, or 0. */
export function lastOf({ events }: Pick<Author, "events">): number {
  return events.findLast(({ seq }) => seq <= events.length + MISSING_MAX)?.seq ?? 0;
}

/**
 * All events that are missing for all that is known, by author.
 *
 * @param heads What else is known of: numbers of the last event of authors, as others say.
 */
export function gapsIn(
  authors: Authors,
  heads: ReadonlyMap<string, readonly number[]> = new Map(),
): Gap[] {
  const names = [...new Set([...authors.keys(), ...heads.keys()])].sort();
  return names.flatMap((name) => {
    const author = authors.get(name) ?? { events: [], claims: new Map<string, number>() };
    const said = [lastOf(author), ...author.claims.values(), ...(heads.get(name) ?? [])];
    const last = highestOf(said, author);
    const { events } = author;
    // Numbers begin at 1, so nothing is missing where there are as many.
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

/** The last events that no other event speaks of: whoever has seen them has seen all. */
export function frontierOf(authors: Authors): Heads {
  // A claim beyond what is here may be a lie, and to name an event once more does no harm.
  const isTip = ({ author, seq }: ChatEvent): boolean =>
    ![...authors.get(author)!.claims.values()].includes(seq);
  const tips = lastOnes(authors).filter(isTip);
  return Object.fromEntries(tips.map(({ author, seq }) => [author, seq]));
}

export function hasEvent(authors: Authors, event: ChatEvent): boolean {
  const events = authors.get(event.author)?.events ?? [];
  return events[placeOf(events, event, compareNumbers)]?.seq === event.seq;
}

function lastOnes(authors: Authors): ChatEvent[] {
  return [...authors.values()].flatMap(({ events }) => events.slice(-1));
}

function authorIn(authors: Authors, name: string): Author {
  const author = authors.get(name) ?? { events: [], claims: new Map<string, number>() };
  authors.set(name, author);
  return author;
}

function compareNumbers(a: ChatEvent, b: ChatEvent): number {
  return a.seq - b.seq;
}
