/**
 * A map that stays fast when the same key is deleted and set over and over.
 *
 * V8 leaves a deleted key in its hash bucket until the `Map` is rehashed. Each cycle therefore
 * lengthens that bucket's chain, until a lookup of the key takes time proportional to the size of
 * the `Map`. This class reuses a deleted key's slot instead, and frees slots in batches.
 *
 * @module
 */

/**
 * The slots of deleted keys are freed once they exceed this share of all slots. A key can then
 * leave only about 64 dead entries in its hash bucket before V8 rehashes the `Map`.
 */
const VACANT_SHARE_MAX = 1 / 64;

export class ChurnMap<K, V extends object> {
  readonly #slots = new Map<K, V | undefined>();
  /** Keys deleted since the last batch was freed. Some of them may have been set again. */
  readonly #deleted = new Set<K>();

  get(key: K): V | undefined {
    return this.#slots.get(key);
  }

  has(key: K): boolean {
    return this.#slots.get(key) !== undefined;
  }

  set(key: K, value: V): void {
    this.#slots.set(key, value);
  }

  /** Deletes `key` and returns whether it was present. */
  delete(key: K): boolean {
    if (!this.has(key)) return false;
    this.#slots.set(key, undefined);
    this.#deleted.add(key);
    if (this.#deleted.size > VACANT_SHARE_MAX * this.#slots.size) {
      for (const each of this.#deleted) if (!this.has(each)) this.#slots.delete(each);
      this.#deleted.clear();
    }
    return true;
  }
}
