/**
 * Exchanges entry ID lists for the ranges in which two replicas differ. One replica lists its IDs
 * in a range. The other compares the list with its own, sends any unlisted entries and requests any
 * that it lacks.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import { type EntryId, equalIds, mix32 } from "../../lib/entry_id.ts";
import { compareIds, type IdRange } from "./id_range.ts";
import type { Reconcilable } from "./reconcilable.ts";
import type { ReceiveResult, Limits } from "./strategy.ts";
import { entryMessages, accepted, requestMessages } from "./entry_transfer.ts";

/** An ID range and the sorted entry IDs that one replica has in that range. */
export interface Listing extends IdRange {
  readonly ids: readonly EntryId[];
}

export function listingOf(state: Reconcilable, range: IdRange): Listing {
  return { ...range, ids: Array.from(state.trie.within(range), ({ id }) => id) };
}

/**
 * Packs items into messages. Every item must fit in a message by itself.
 *
 * @param begin Starts a message.
 * @param write Appends an item. `previous` is the preceding item in the same message.
 */
export function paginate<Item>(
  items: Iterable<Item>,
  limits: Limits,
  begin: () => ByteWriter,
  write: (writer: ByteWriter, item: Item, previous: Item | undefined) => void,
): Uint8Array[] {
  const finished: Uint8Array[] = [];
  let page: ByteWriter | undefined;
  let previous: Item | undefined;
  for (const item of items) {
    let piece = new ByteWriter();
    write(piece, item, previous);
    if (page !== undefined && page.length + piece.length > limits.messageBytesMax) {
      finished.push(page.finish());
      page = undefined;
      piece = new ByteWriter();
      write(piece, item, undefined);
    }
    page = (page ?? begin()).raw(piece.finish());
    previous = item;
  }
  if (page !== undefined) finished.push(page.finish());
  return finished;
}

/**
 * Builds the replies to a peer's ID lists, in this order: `queries`, requests for entries that are
 * missing locally, and the entries that the peer lacks. If the replies exceed `limits`, only a
 * subset is sent. The subset changes each time, because a fixed one might contain only entries that
 * the peer has already overwritten.
 *
 * @param rotation Selects the first message to send when not all of them fit. Must differ for each
 *   response in a session.
 */
export function respondToListings(
  state: Reconcilable,
  code: number,
  limits: Limits,
  rotation: number,
  queries: readonly Uint8Array[],
  listings: readonly Listing[],
): ReceiveResult {
  const missingIds = listings.flatMap(({ ids }) =>
    ids.filter(({ high, low }) => state.index.find(high, low) < 0).map(({ low }) => low),
  );
  const messages = [
    ...queries,
    ...requestMessages(code, missingIds, limits),
    ...entryMessages(state, code, findUnlisted(state, listings), limits),
  ];
  const { burstMessagesMax } = limits;
  if (messages.length <= burstMessagesMax) return accepted(messages);
  const start = (mix32(rotation) >>> 0) % messages.length;
  return accepted([...messages.slice(start), ...messages].slice(0, burstMessagesMax));
}

function* findUnlisted(state: Reconcilable, listings: readonly Listing[]): Generator<number> {
  for (const { from, to, ids } of listings) {
    let at = 0;
    for (const { id, slot } of state.trie.within({ from, to })) {
      while (at < ids.length && compareIds(ids[at]!, id) < 0) at += 1;
      if (at === ids.length || !equalIds(ids[at]!, id)) yield slot;
    }
  }
}
