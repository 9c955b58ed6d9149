/**
 * Stores partial linearizations as a tree, so that common prefixes are shared.
 *
 * @module
 */

const NONE = -1;

/**
 * Each node extends its parent's linearization by one operation. Node -1 is the empty
 * linearization.
 */
export class PrefixTree {
  readonly #parent: number[] = [];
  readonly #last: number[] = [];
  readonly #depth: number[] = [];

  /** Appends `operations` to the linearization `prefix` and returns the new node. */
  add(prefix: number, operations: readonly number[]): number {
    let end = prefix;
    for (const operation of operations) {
      this.#depth.push(this.depthOf(end) + 1);
      this.#last.push(operation);
      end = this.#parent.push(end) - 1;
    }
    return end;
  }

  depthOf(prefix: number): number {
    return prefix === NONE ? 0 : this.#depth[prefix]!;
  }

  orderOf(prefix: number): number[] {
    const order: number[] = [];
    for (let at = prefix; at !== NONE; at = this.#parent[at]!) order.push(this.#last[at]!);
    return order.reverse();
  }
}
