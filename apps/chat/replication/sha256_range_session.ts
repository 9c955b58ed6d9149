/**
 * Range-based reconciliation with SHA-256 fingerprints. The default fingerprint is an XOR of IDs,
 * so a member could sign a few dozen events that cancel out the message it wants to hide (Meyer
 * 2023, "Range-Based Set Reconciliation"). The price is time linear in the size of a range.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { type EntryId, readId, writeId } from "../../../lib/entry_id.ts";
import { ID_BYTES, type IdRange } from "../../../crdt/reconcile/id_range.ts";
import { EMPTY_HASH, type IdSum } from "../../../crdt/reconcile/id_trie.ts";
import { RangeBasedSession } from "../../../crdt/reconcile/range_based.ts";

/** A session for a grow-only set. It keeps no state per peer, so one instance serves all peers. */
export class Sha256RangeSession extends RangeBasedSession {
  /** Cached fingerprint of the whole set, which is valid until the set grows. */
  #root = { count: 0, hash: EMPTY_HASH };

  protected override fingerprint(range: IdRange, { count }: IdSum): EntryId {
    if (count === 0) return EMPTY_HASH;
    if (count < this.state.index.count) return this.#hash(range, count);
    if (count !== this.#root.count) this.#root = { count, hash: this.#hash(range, count) };
    return this.#root.hash;
  }

  #hash(range: IdRange, count: number): EntryId {
    const ids = new ByteWriter(count * ID_BYTES);
    for (const { id } of this.state.trie.within(range)) writeId(ids, id);
    return readId(new ByteReader(createHash("sha256").update(ids.view(0)).digest()));
  }
}
