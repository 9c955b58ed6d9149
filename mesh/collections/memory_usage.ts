/**
 * The memory use of one collection, and the order in which its keys were last written.
 *
 * @module
 */
import { Ranking } from "../../lib/ranking.ts";
import type { Entry } from "../dots/delta.ts";
import { entrySizeBytes, isLarge } from "../dots/entry_size.ts";

export class MemoryUsage {
  /**
   * The newest sibling of each key. They are ordered by timestamp, so that nodes which trim at the
   * same time delete the same keys. In order of arrival, each side of a healed partition would delete
   * its own keys, and none would remain.
   */
  readonly #newestSiblings = new Ranking<Entry>(compareDots, ({ wallMs }) => wallMs);
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns the stored key that has `rank` older keys, or `undefined` if there is none. */
  keyAt(rank: number): string | undefined {
    const [entry] = this.#newestSiblings.from(rank);
    return entry?.key;
  }

  /** Records a change to the stored siblings of one key. */
  update(before: readonly Entry[], after: readonly Entry[]): void {
    for (const entry of before) this.#sizeBytes -= entrySizeBytes(entry);
    for (const entry of after) this.#sizeBytes += entrySizeBytes(entry);
    if (before[0] === after[0]) return;
    if (before[0] !== undefined) this.#newestSiblings.delete(before[0]);
    if (after[0] !== undefined) this.#newestSiblings.add(after[0]);
    if (before.some(isLarge)) this.#newestSiblings.flush();
  }
}

function compareDots(a: Entry, b: Entry): number {
  if (a.writer === b.writer) return a.seq - b.seq;
  return a.writer < b.writer ? -1 : 1;
}
