/**
 * Numbered groups of transactions, such as the readers of each version, stored in flat arrays.
 *
 * @module
 */

const INITIAL_CAPACITY = 1024;
const NONE = -1;

/** A multimap from group number to members, in insertion order. */
export class Groups {
  readonly #last: Int32Array;
  #member = new Int32Array(INITIAL_CAPACITY);
  #before = new Int32Array(INITIAL_CAPACITY);
  #count = 0;

  constructor(groups: number) {
    this.#last = new Int32Array(groups).fill(NONE);
  }

  /** Appends `member` to `group`, skipping consecutive duplicates. */
  add(group: number, member: number): void {
    const last = this.#last[group]!;
    if (last !== NONE && this.#member[last] === member) return;
    if (this.#count === this.#member.length) {
      this.#member = grow(this.#member);
      this.#before = grow(this.#before);
    }
    this.#member[this.#count] = member;
    this.#before[this.#count] = last;
    this.#last[group] = this.#count++;
  }

  of(group: number): number[] {
    const members: number[] = [];
    for (let at = this.#last[group]!; at !== NONE; at = this.#before[at]!) {
      members.push(this.#member[at]!);
    }
    return members.reverse();
  }

  /** Calls `visit` for each group that has members in both this collection and `other`. */
  join(other: Groups, visit: (left: readonly number[], right: readonly number[]) => void): void {
    for (let group = 0; group < this.#last.length; group++) {
      if (this.#last[group] === NONE || other.#last[group] === NONE) continue;
      visit(this.of(group), other.of(group));
    }
  }
}

function grow(old: Int32Array): Int32Array<ArrayBuffer> {
  const grown = new Int32Array(old.length * 2);
  grown.set(old);
  return grown;
}
