/**
 * Holdings summarize which events a participant has. They are piggybacked on mesh probes, so that
 * each participant can detect its own gaps and those of its peers.
 *
 * ```text
 * per author: name hash, upTo, last - upTo
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { hash32 } from "../../../lib/random.ts";
import { type Authors, type Gap, lastPlausibleSeq } from "./authors.ts";
import { compareEvents } from "./causal_timeline.ts";

export interface Holding {
  /** All events up to this sequence number have been received. */
  readonly upTo: number;
  /** Highest sequence number received. */
  readonly last: number;
}

/** Summary of the events received from each author, keyed by {@linkcode authorHash}. */
export type Holdings = ReadonlyMap<number, Holding>;

/**
 * Maximum number of authors in a summary, so that it fits in a probe datagram. The least recently
 * active authors are omitted.
 */
const AUTHORS_MAX = 32;

/** Hashes an author name to save space. Receivers usually know the full name already. */
export function authorHash(author: string): number {
  return hash32(author);
}

export function encodeHoldings(authors: Authors): Uint8Array {
  const writer = new ByteWriter();
  const active = [...authors].filter(([, { events }]) => events.length > 0);
  active.sort(([, a], [, b]) => compareEvents(b.events.at(-1)!, a.events.at(-1)!));
  for (const [name, { events }] of active.slice(0, AUTHORS_MAX)) {
    const upTo = contiguousCount(events);
    writer
      .fixed(authorHash(name))
      .number(upTo)
      .number(events.at(-1)!.seq - upTo);
  }
  return writer.finish();
}

/** Decodes a peer's summary of its events. Returns an empty map for malformed input. */
export function decodeHoldings(bytes: Uint8Array): Holdings {
  const reader = new ByteReader(bytes);
  const holdings = new Map<number, Holding>();
  while (reader.remaining > 0) {
    const author = reader.fixed() | 0;
    const upTo = reader.number();
    const more = reader.number();
    holdings.set(author, { upTo, last: upTo + more });
  }
  return reader.end ? holdings : new Map();
}

/**
 * Returns the local events that a peer may be missing: everything from its first gap onward.
 *
 * @param authors The local events.
 */
export function missingFrom(holdings: Holdings, authors: Authors): Gap[] {
  return [...authors].flatMap(([author, known]) => {
    const holding = holdings.get(authorHash(author));
    const last = lastPlausibleSeq(known);
    // If the peer's summary is at its size limit, this author may have been left out. In that case,
    // assume that the peer has all of the author's events.
    const upTo = holding?.upTo ?? (holdings.size < AUTHORS_MAX ? 0 : last);
    return last > upTo ? [{ author, from: upTo + 1, to: last }] : [];
  });
}

/** Returns the number of events before the first gap. */
function contiguousCount(events: readonly { readonly seq: number }[]): number {
  if (events.at(-1)?.seq === events.length) return events.length;
  return events.reduce((count, { seq }) => (seq === count + 1 ? seq : count), 0);
}
