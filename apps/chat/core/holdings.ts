/**
 * What participants tell each other with the probes of their mesh: which events they have. So each learns what it
 * lacks, and what the others do.
 *
 * ```text
 * holdings   for each author: hash of its name, number up to which all is there, how much higher the last one is
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../../robots/crdt/bytes.ts";
import { hash32 } from "../../../robots/engine/random.ts";
import { type Authors, type Gap, lastOf } from "./authors.ts";
import { compareEvents } from "./causal_timeline.ts";

export interface Holding {
  /** All events up to this number are there. */
  readonly upTo: number;
  /** The highest number that is there. */
  readonly last: number;
}

/** By {@linkcode authorHash}. */
export type Holdings = ReadonlyMap<number, Holding>;

/** They fit into the datagram of a probe. Who has been silent for longest is left out. */
const AUTHORS_MAX = 32;

/** Names of authors are long, and those who hear of them know most of them. */
export function authorHash(author: string): number {
  return hash32(author);
}

export function encodeHoldings(authors: Authors): Uint8Array {
  const writer = new ByteWriter();
  const there = [...authors].filter(([, { events }]) => events.length > 0);
  there.sort(([, a], [, b]) => compareEvents(b.events.at(-1)!, a.events.at(-1)!));
  for (const [name, { events }] of there.slice(0, AUTHORS_MAX)) {
    const upTo = prefixOf(events);
    writer
      .fixed(authorHash(name))
      .number(upTo)
      .number(events.at(-1)!.seq - upTo);
  }
  return writer.finish();
}

/** Nothing for anything else. */
export function decodeHoldings(bytes: Uint8Array): Holdings {
  const reader = new ByteReader(bytes);
  const holdings = new Map<number, Holding>();
  while (reader.left > 0) {
    const [author, upTo, more] = [reader.fixed() | 0, reader.number(), reader.number()];
    holdings.set(author, { upTo, last: upTo + more });
  }
  return reader.end ? holdings : new Map();
}

/**
 * What of these events is not there: all behind the first gap, some of which may have come already.
 *
 * @param authors What is here.
 */
export function lackedIn(holdings: Holdings, authors: Authors): Gap[] {
  return [...authors].flatMap(([author, known]) => {
    const holding = holdings.get(authorHash(author));
    const last = lastOf(known);
    // Who names so many may have left this one out.
    const upTo = holding?.upTo ?? (holdings.size < AUTHORS_MAX ? 0 : last);
    return last > upTo ? [{ author, from: upTo + 1, to: last }] : [];
  });
}

/** How many events there are before the first gap. */
function prefixOf(events: readonly { readonly seq: number }[]): number {
  if (events.at(-1)?.seq === events.length) return events.length;
  return events.findIndex(({ seq }, i) => seq !== i + 1);
}
