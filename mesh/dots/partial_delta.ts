/**
 * Resumes the transfer of a pull reply, from the same replica or from another one.
 *
 * The requester keeps the entries of an interrupted reply, and its next request says how far they
 * reach for each writer. The source omits those entries, and lists the dots among them that it has
 * removed. An entry never changes, so the requester can put back exactly the entries that the
 * source has omitted. What it merges is therefore still one whole reply of one source.
 *
 * @module
 */
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";
import { type Delta, type DeltaSection, type Entry, requirement, type SeqRange } from "./delta.ts";
import { findGaps } from "./writer_entries.ts";

/** The entries of pull replies that could not be merged, because the transfer was interrupted. */
export class PartialDelta {
  /** Each writer's entries, in ascending order of sequence number. No array is empty. */
  readonly #entries = new Map<string, readonly Entry[]>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Keeps the entries of a reply, of which any number of final pages may be missing. */
  add(reply: Delta): void {
    for (const { writer, requires, entries } of reply) {
      if (entries.length === 0) continue;
      const kept = this.#entries.get(writer) ?? [];
      const lastSeq = entries.at(-1)!.seq;
      const before = kept.filter(({ seq }) => seq <= requires);
      const after = kept.filter(({ seq }) => seq > lastSeq);
      this.#entries.set(writer, before.concat(entries, after));
    }
  }

  /**
   * Returns the delta of a pull request. In each section, `requires` comes from `context`, and
   * `seq` is the sequence number of the last entry that is kept here.
   */
  request(context: VersionVector): Delta {
    this.trim(context);
    const writers = new Map([...this.#entries.keys()].map((writer) => [writer, 0]));
    return requirement(new Map([...writers, ...context])).map((section) => ({
      ...section,
      seq: this.#entries.get(section.writer)?.at(-1)!.seq ?? 0,
    }));
  }

  /**
   * Puts back the entries that the source has omitted from a complete reply, and returns the same
   * `reply` if there are none.
   *
   * An omitted entry is missing here if an earlier source had already removed it. Its section is
   * then left as it is, which prevents the merge, and the next request asks for the entry.
   *
   * @param context The current context of the requester.
   */
  complete(reply: Delta, context: VersionVector): Delta {
    if (reply.every(({ writer, requires }) => requires <= versionOf(context, writer))) return reply;
    return reply.map((section) => this.#fill(section, versionOf(context, section.writer)));
  }

  /** Drops the entries whose dots are in `context`. */
  trim(context: VersionVector): void {
    for (const [writer, entries] of this.#entries) {
      const seenSeq = versionOf(context, writer);
      if (entries[0]!.seq <= seenSeq) this.#retain(writer, ({ seq }) => seq > seenSeq);
    }
  }

  clear(): void {
    this.#entries.clear();
  }

  #fill(section: DeltaSection, seenSeq: number): DeltaSection {
    const { writer, requires } = section;
    if (requires <= seenSeq) return section;
    const kept = this.#entries.get(writer) ?? [];
    const omitted: Entry[] = [];
    let at = 0;
    for (const seq of notRemoved([seenSeq + 1, requires], section.removed)) {
      while (at < kept.length && kept[at]!.seq < seq) at++;
      if (kept[at]?.seq !== seq) {
        this.#retain(writer, (entry) => entry.seq < seq);
        return section;
      }
      omitted.push(kept[at]!);
    }
    return { ...section, requires: seenSeq, entries: omitted.concat(section.entries) };
  }

  #retain(writer: string, predicate: (entry: Entry) => boolean): void {
    const entries = this.#entries.get(writer)?.filter(predicate) ?? [];
    if (entries.length === 0) this.#entries.delete(writer);
    else this.#entries.set(writer, entries);
  }
}

/**
 * Omits from a reply the entries that the requester has kept. A section that lacks entries requires
 * their dots instead, so it cannot be merged by mistake before they are put back.
 *
 * @param request The result of {@linkcode PartialDelta.request}.
 */
export function omitKept(reply: Delta, request: Delta): Delta {
  const keptSeqs = new Map(request.map(({ writer, seq }) => [writer, seq]));
  return reply.map((section) => {
    const { writer, requires, seq, entries } = section;
    const keptSeq = Math.min(seq, versionOf(keptSeqs, writer));
    if (keptSeq <= requires) return section;
    // The recent removals that a reply normally lists do not cover every dot that has no entry.
    const removed = {
      *[Symbol.iterator](): Generator<SeqRange, void> {
        for (const [first, last] of section.removed)
          if (first <= requires) yield [first, Math.min(last, requires)];
        yield* findGaps([requires + 1, seq], entries);
      },
    };
    const remaining = entries.filter((entry) => entry.seq > keptSeq);
    return { writer, requires: keptSeq, seq, removed, entries: remaining };
  });
}

/** Yields the sequence numbers in a range that are in none of the sorted `removed` ranges. */
function* notRemoved([next, last]: SeqRange, removed: Iterable<SeqRange>): Generator<number, void> {
  for (const range of removed) {
    while (next < range[0] && next <= last) yield next++;
    next = Math.max(next, range[1] + 1);
  }
  while (next <= last) yield next++;
}
