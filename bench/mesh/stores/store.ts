/**
 * The interface through which the mesh benchmarks drive each replicated key-value store.
 *
 * @module
 */

export type Entry = readonly [key: string, value: string | Uint8Array];

/** Faults that a node applies to the datagrams it receives. */
export interface LinkFaults {
  /** Fraction of datagrams to drop. */
  readonly loss: number;
  /** One-way delay. */
  readonly delayMs: number;
}

export interface StoreOptions {
  readonly id: string;
  /** Address of the first node, or `undefined` if this is the first node. */
  readonly seed: string | undefined;
  /** Directory in which to persist the data. */
  readonly dir: string | undefined;
  readonly isEncrypted: boolean;
  /** Whether the mesh runs on a platform without TCP. */
  readonly isUdpOnly: boolean;
  readonly faults: LinkFaults | undefined;
}

/** One replica. The optional members exist only in the stores whose measurements need them. */
export interface Store {
  readonly address: string;
  /** PID of a server that this node started. Its CPU time counts toward the node's. */
  readonly serverPid?: number | undefined;
  readonly membership?: StoreMembership;
  get(key: string): unknown;
  /** Writes a batch in the most efficient way that the store offers. */
  write(entries: readonly Entry[]): void;
  /** Waits until the store is ready for another batch. */
  writable(): Promise<void>;
  /** Reports local and remote changes. Returns an unsubscribe function. */
  subscribe(listener: (key: string) => void): () => void;
  delete?(key: string): void;
  /** Makes all data durable in `dir`, before the process is killed. */
  close?(): Promise<void>;
  /** Writes a snapshot of all data to `dir`. */
  snapshot?(): Promise<void>;
}

export interface StoreMembership {
  /** Returns the number of live members, including this node. */
  size(): number;
  /** Resolves when this node declares `id` dead. */
  failure(id: string): Promise<void>;
  /** Drops all datagrams from `addresses`. Requires {@linkcode StoreOptions.faults}. */
  block(addresses: readonly string[]): void;
}

/** Opens a replica and resolves once it has all data from `dir` and from the seed. */
export type OpenStore = (options: StoreOptions) => Promise<Store>;
