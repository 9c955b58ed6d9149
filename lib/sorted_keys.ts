/**
 * A sorted set of strings, stored in a copy-on-write B+ tree. An iterator shares the tree's nodes,
 * so it sees a snapshot without copying any keys. Nodes are freed when empty instead of being
 * merged (Johnson and Shasha 1993, "B-trees with Inserts and Deletes").
 *
 * @module
 */

/** Larger nodes make updates slower; smaller nodes use more memory. */
const NODE_KEYS_MAX = 64;

interface TreeNode {
  /** The keys of a leaf. In a branch, `keys[i]` is a lower bound for `children[i]`, if `i > 0`. */
  readonly keys: string[];
  readonly children: TreeNode[] | undefined;
  /** The tree's version when the node was created. Older nodes may be in use by an iterator. */
  readonly version: number;
  /** The position of the last insertion. Keys often arrive in order, so the next may go there too. */
  hint: number;
}

/** Adding a key, deleting a key and starting an iteration take O(log n) time. */
export class SortedKeys {
  #root: TreeNode;
  #version = 0;
  #size: number;

  /** @param keys Distinct keys in any order. Passing them here is faster than adding each one. */
  constructor(keys: readonly string[] = []) {
    let level = chunksOf(keys.toSorted()).map((chunk) => this.#createNode(chunk, undefined));
    while (level.length > 1) {
      level = chunksOf(level).map((children) => {
        const bounds = children.map((child) => child.keys[0]!);
        return this.#createNode(bounds, children);
      });
    }
    this.#root = level[0] ?? emptyLeaf();
    this.#size = keys.length;
  }

  get size(): number {
    return this.#size;
  }

  /** The key that sorts last, or `undefined` if the set is empty. */
  get last(): string | undefined {
    let node = this.#root;
    while (node.children !== undefined) node = node.children.at(-1)!;
    return node.keys.at(-1);
  }

  /** Adds `key`, which must be absent. */
  add(key: string): void {
    const root = this.#writable(this.#root);
    const right = this.#insert(root, key);
    this.#root = right ? this.#createNode(["", right.keys[0]!], [root, right]) : root;
    this.#size += 1;
  }

  /** Deletes `key`, which must be present. */
  delete(key: string): void {
    this.#root = this.#writable(this.#root);
    this.#remove(this.#root, key);
    if (--this.#size === 0) this.#root = emptyLeaf();
  }

  /** Iterates over the keys that do not sort before `first`. Later changes do not affect it. */
  from(first: string): Generator<string, void> {
    this.#version += 1;
    return keysFrom(this.#root, first);
  }

  /** Inserts a key below `node`. Returns the node's new right sibling if it had to be split. */
  #insert(node: TreeNode, key: string): TreeNode | undefined {
    const { keys, children } = node;
    const index = isFloorIndex(node, key, node.hint) ? node.hint : floorIndex(node, key);
    node.hint = children === undefined ? index + 1 : index;
    if (children === undefined) insertAt(keys, index + 1, key);
    else {
      const right = this.#insert((children[index] = this.#writable(children[index]!)), key);
      if (right === undefined) return undefined;
      keys.splice(index + 1, 0, right.keys[0]!);
      children.splice(index + 1, 0, right);
    }
    if (keys.length <= NODE_KEYS_MAX) return undefined;
    return this.#createNode(keys.splice(NODE_KEYS_MAX / 2), children?.splice(NODE_KEYS_MAX / 2));
  }

  #remove(node: TreeNode, key: string): void {
    const { keys, children } = node;
    const index = floorIndex(node, key);
    if (children !== undefined) {
      const child = (children[index] = this.#writable(children[index]!));
      this.#remove(child, key);
      if (child.keys.length > 0) return;
      children.splice(index, 1);
    } else if (keys[index] !== key) throw new Error("cannot delete a key that is not in the set");
    keys.splice(index, 1);
  }

  /** Returns `node`, or a copy of it if an iterator may be reading it. */
  #writable(node: TreeNode): TreeNode {
    if (node.version === this.#version) return node;
    return this.#createNode(node.keys.slice(), node.children?.slice());
  }

  #createNode(keys: string[], children: TreeNode[] | undefined): TreeNode {
    return { keys, children, version: this.#version, hint: 0 };
  }
}

function chunksOf<T>(items: readonly T[]): T[][] {
  return Array.from({ length: Math.ceil(items.length / NODE_KEYS_MAX) }, (_, i) =>
    items.slice(i * NODE_KEYS_MAX, (i + 1) * NODE_KEYS_MAX),
  );
}

function emptyLeaf(): TreeNode {
  return { keys: [], children: undefined, version: 0, hint: 0 };
}

/**
 * For a branch, returns the index of the child whose range contains `key`. For a leaf, returns the
 * index of the last key that does not sort after `key`, or -1 if there is none.
 */
function floorIndex({ keys, children }: TreeNode, key: string): number {
  // With `binarySearch`, adding and deleting 30,000 keys in random order takes 9% more CPU time.
  let low = children === undefined ? 0 : 1;
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (key < keys[middle]!) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}

/** Returns whether {@linkcode floorIndex} would return `index`, which must not be negative. */
function isFloorIndex({ keys, children }: TreeNode, key: string, index: number): boolean {
  if (index >= keys.length || (index + 1 < keys.length && key >= keys[index + 1]!)) return false;
  return (index === 0 && children !== undefined) || key >= keys[index]!;
}

/** Like `splice`, which is slower because it allocates an array for its result. */
function insertAt(keys: string[], index: number, key: string): void {
  for (let at = keys.push(key) - 1; at > index; at--) keys[at] = keys[at - 1]!;
  keys[index] = key;
}

function* keysFrom(node: TreeNode, first: string): Generator<string, void> {
  const { keys, children } = node;
  const index = floorIndex(node, first);
  if (children === undefined) yield* keys.slice(keys[index] === first ? index : index + 1);
  else for (const child of children.slice(index)) yield* keysFrom(child, first);
}
