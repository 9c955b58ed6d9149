/**
 * Measures replication lag: the time on the mesh clock from a write until this node has applied it.
 * Each received delta gives one measurement, which is the age of its oldest new value. Deletes are
 * not measured, because they have no timestamp.
 *
 * @module
 */
import type { Delta } from "../dots/delta.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";

export class LagMeter {
  readonly #nowMs: () => number;
  #sumMs = 0;
  #count = 0;

  /** @param nowMs Returns the mesh time. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get totals(): { readonly lagSumMs: number; readonly lagCount: number } {
    return { lagSumMs: this.#sumMs, lagCount: this.#count };
  }

  /**
   * Starts a measurement for the entries of `delta` that are not in the context `seen`. Call the
   * returned function once the delta has been merged.
   */
  start(delta: Delta, seen: VersionVector): () => void {
    let writtenAtMs = Infinity;
    for (const { writer, entries } of delta) {
      const seenSeq = versionOf(seen, writer);
      const oldest = entries.find(({ seq }) => seq > seenSeq);
      if (oldest !== undefined) writtenAtMs = Math.min(writtenAtMs, oldest.wallMs);
    }
    return () => {
      if (writtenAtMs === Infinity) return;
      const lagMs = Math.max(0, Math.round(this.#nowMs() - writtenAtMs));
      // Timestamps come from peers, and the sum must remain encodable.
      this.#sumMs = Math.min(this.#sumMs + lagMs, Number.MAX_SAFE_INTEGER);
      this.#count += 1;
    };
  }
}
