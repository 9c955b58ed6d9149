/**
 * Grow-only set (G-Set).
 *
 * @module
 */
import { EntryMap, type JoinResult } from "./entry_map.ts";

/** Placeholder value: elements are stored as keys. */
const PRESENT = true;

/**
 * A grow-only set of strings (Shapiro, Preguiça, Baquero and Zawirski 2011, "A comprehensive study
 * of Convergent and Commutative Replicated Data Types", specification 11).
 *
 * @example
 * ```ts
 * import { GSet } from "./g_set.ts";
 * const set = new GSet();
 * console.log(set.add("x"), set.add("x"), set.has("x"), set.size); // true false true 1
 * ```
 */
export class GSet extends EntryMap<typeof PRESENT> {
  /** Adds `element` and returns whether it was new. */
  add(element: string): boolean {
    if (this.has(element)) return false;
    this.put(element, PRESENT);
    return true;
  }

  /** Returns whether `element` is in the set. */
  has(element: string): boolean {
    return this.valueAt(element) === PRESENT;
  }

  /** Returns the elements, sorted by UTF-16 code units. */
  elements(): Iterable<string> {
    return this.keys();
  }

  protected override joinValues(local: true | undefined): JoinResult<true> {
    return { value: local ?? PRESENT };
  }

  protected override writeValue(): void {}

  protected override readValue(): true {
    return PRESENT;
  }
}
