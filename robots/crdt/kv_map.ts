/**
 * Replicated map from keys to bytes or strings. The last write wins, vector clocks detect
 * concurrent writes, and tombstones are collected once all replicas have seen them
 * (tombstone_collector.ts).
 *
 * An entry is a key and its winning write (kv_write.ts). Writes are immutable, so a write's clock
 * records what its writer had seen. Merging the clocks of losing writes into the winner would
 * change the entry without changing its version, and replicas that had seen that version would
 * never receive the change. Concurrent writes are therefore tracked outside the replicated state;
 * see {@linkcode KvMap.history}.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "./bytes.ts";
import type { LocalCoverage, CausalContext } from "./entries.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";
import { SupersedingVersionIndex } from "./version_index.ts";
import { HybridLogicalClock, isAhead, type HlcTimestamp } from "./hybrid_logical_clock.ts";
import { decodeCausalContext, encodeCausalContext } from "./kv_causal_context.ts";
import {
  clockOf,
  isCoveredBy,
  joinWrites,
  type KvValue,
  type KvWrite,
  NO_CLOCK,
  splitClock,
  readKvWrite,
  writeKvWrite,
} from "./kv_write.ts";
import {
  endedGenerationsOf,
  pruneEnded,
  isEndedGenerations,
  lastGenerationIn,
} from "./generations.ts";
import type { SeenBy } from "./stable_cut.ts";
import { keysWithin, type Tombstone, TombstoneCollector } from "./tombstone_collector.ts";
import { mergeClocks, type VectorClock } from "./vector_clock.ts";
import { exceedsVersions, mergeVersions, type VersionVector, versionOf } from "./version_vector.ts";

/** Metadata of the winning write to a key. */
export interface KvHistory {
  /** Timestamp of the write, including the name of the node that made it. */
  readonly stamp: HlcTimestamp;
  /** Vector clock of this write and its causal predecessors on the same key. */
  readonly clock: VectorClock;
  /** Whether the write is a deletion. */
  readonly deleted: boolean;
  /**
   * Whether this write won a conflict with a concurrent write. The flag may differ between
   * replicas, because not every replica receives every write.
   */
  readonly contested: boolean;
}

/** Maximum number of peer version vectors retained. Matches the limit on sync sessions. */
export const NODES_MAX = 256;

/**
 * A last-writer-wins map with conflict detection and tombstone garbage collection.
 *
 * After a restart, a node must restore all of its writes or use a new name. Otherwise it reuses
 * version numbers.
 *
 * @example
 * ```ts
 * import { encodeState, joinState } from "./entries.ts";
 * import { KvMap } from "./kv_map.ts";
 * const a = new KvMap("a");
 * const b = new KvMap("b");
 * a.set("x", Uint8Array.of(1), 5_000);
 * joinState(b, encodeState(a), 5_000);
 * b.delete("x", 1_000); // Its wall clock is behind, but it has seen the write.
 * joinState(a, encodeState(b), 5_000);
 * console.log(a.has("x"), a.size, a.history("x")?.contested); // false 1 false
 * const seenBy = new Map([["a", a.versions.seen()], ["b", b.versions.seen()]]);
 * console.log(a.collect(seenBy), a.size); // 1 0
 * ```
 */
export class KvMap extends EntryMap<KvWrite> {
  /** Name of this replica. */
  readonly node: string;
  /** Index of writes by node and version. */
  readonly versions: SupersedingVersionIndex;
  /** Called when a key is added or deleted. Must not modify the map. */
  onPresenceChange: (key: string, isPresent: boolean) => void = () => {};
  readonly #clock: HybridLogicalClock;
  readonly #tombstones = new Set<string>();
  /**
   * Keys that have concurrent writes. Each key maps to the merged vector clock of all its known
   * writes.
   */
  readonly #concurrent = new Map<string, VectorClock>();
  readonly #collector = new TombstoneCollector();
  /** Version vectors reported by peers, least recently updated first. */
  readonly #seenBy = new Map<string, VersionVector>();

  /**
   * Creates an empty map.
   *
   * @param node Unique name of this replica.
   * @throws InvalidValueError if `node` is empty.
   */
  constructor(node: string) {
    super();
    this.#clock = new HybridLogicalClock(node);
    this.node = this.#clock.node;
    this.versions = new SupersedingVersionIndex(this.node);
  }

  /** Metadata that replicas exchange to update {@linkcode seenBy} and {@linkcode collected}. */
  get causalContext(): CausalContext {
    return {
      encode: () =>
        encodeCausalContext({
          stamp: { ...this.#clock.latest, node: this.node },
          seen: this.versions.seen(),
          collected: this.#collector.collected,
          cut: this.#collector.cut,
        }),
      outdatedFor: (remote) =>
        keysWithin(this.#listTombstones(), decodeCausalContext(remote)?.cut ?? new Map()),
      merge: (remote, coverage, nowMs) => this.#mergeContext(remote, coverage, nowMs),
    };
  }

  /** Number of keys with a value. Unlike {@linkcode size}, this excludes tombstones. */
  get liveCount(): number {
    return this.size - this.#tombstones.size;
  }

  /**
   * Sets `key` to a copy of `value`, superseding every locally known write.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @returns The timestamp of the write.
   * @throws InvalidValueError if `nowMs` is not finite or this node has made 2^53 - 1 writes.
   */
  set(key: string, value: KvValue, nowMs: number): HlcTimestamp {
    // UTF-8 encoding replaces lone surrogates with U+FFFD. Do the same here so that this replica
    // stores the same string as its peers.
    const copy = typeof value === "string" ? value.toWellFormed() : new Uint8Array(value);
    return this.#write(key, copy, nowMs);
  }

  /**
   * Deletes `key` by writing a tombstone.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @returns The timestamp of the deletion, or `undefined` if the key has no value and nothing was
   *   written.
   * @throws InvalidValueError under the same conditions as {@linkcode set}.
   */
  delete(key: string, nowMs: number): HlcTimestamp | undefined {
    return this.has(key) ? this.#write(key, undefined, nowMs) : undefined;
  }

  /**
   * Takes ownership of this node's pre-restart writes. Timestamps are preserved, so conflicts
   * resolve the same way.
   *
   * @param before The node's name before the restart. Must sort before this replica's name.
   */
  takeOver(before: string): void {
    for (const key of this.keys()) {
      const write = this.valueAt(key)!;
      if (write.node !== before) continue;
      const clock = new Map(write.others).set(this.node, this.versions.nextOwn());
      this.put(key, { ...write, node: this.node, ...splitClock(clock, this.node) });
    }
  }

  /**
   * Returns the value at `key`, or `undefined` if there is none. Do not modify the returned bytes.
   */
  get(key: string): KvValue | undefined {
    return this.valueAt(key)?.value;
  }

  /** Returns whether `key` has a value. */
  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** Returns the keys that have a value, sorted by UTF-16 code units. */
  liveKeys(): string[] {
    return [...this.keys()].filter((key) => this.has(key));
  }

  /**
   * Returns metadata of the winning write to `key`, or `undefined` if the key was never written or
   * its tombstone was collected.
   */
  history(key: string): KvHistory | undefined {
    const write = this.valueAt(key);
    if (write === undefined) return undefined;
    const { era, wallMs, counter, node, value } = write;
    const stamp = { era, wallMs, counter, node };
    const contested = this.isContested(key);
    return { stamp, clock: clockOf(write), deleted: value === undefined, contested };
  }

  /** Returns the node that made the winning write to `key`, if any. */
  writerOf(key: string): string | undefined {
    return this.valueAt(key)?.node;
  }

  /** Returns whether the current write to `key` won a conflict with a concurrent write. */
  isContested(key: string): boolean {
    return this.#concurrent.has(key.toWellFormed());
  }

  /**
   * Removes tombstones that no replica needs. Call this periodically: proving that removal is safe
   * can take two calls (see stable_cut.ts).
   *
   * @param seenBy Last reported version vector of each live node. Omitted nodes are treated as
   *   dead.
   * @returns The number of tombstones removed.
   */
  collect(seenBy: SeenBy): number {
    const all = new Map(seenBy).set(this.node, this.versions.seen());
    return this.#dropAll(this.#collector.collect(this.#listTombstones(), all));
  }

  /**
   * Last reported version vector of each node, including this one. Before passing it to
   * {@linkcode collect}, remove dead nodes and add an empty vector for each missing live node. Only
   * the 256 most recently updated peers are retained.
   */
  get seenBy(): ReadonlyMap<string, VersionVector> {
    return new Map(this.#seenBy).set(this.node, this.versions.seen());
  }

  /**
   * Version vector up to which tombstones may have been garbage-collected. It is kept out of the
   * replicated state. Otherwise, a lagging replica would mistake writes that it has not yet
   * received for deleted ones.
   */
  get collected(): VersionVector {
    return this.#collector.collected;
  }

  /** Whether {@linkcode collect} has nothing left to remove. */
  get isCollected(): boolean {
    if (this.#tombstones.size > 0) return false;
    const { cut } = this.#collector;
    const ended = [...this.versions.seen()].filter(([origin]) => isEndedGenerations(origin));
    return ended.every(([origin, generation]) => generation <= versionOf(cut, origin));
  }

  /**
   * Prunes the generations of node `id` up to `generation` from version vectors, so that memory and
   * traffic do not grow with restarts. These generations must have ended, and this replica must
   * store or have superseded all of their surviving writes. Peers prune them after syncing with
   * this replica.
   *
   * New writes omit fully pruned generations from their clocks. A replica that has not pruned them
   * yet may incorrectly report such a write as contested.
   *
   * @returns Whether any generation was pruned.
   */
  forgetGenerations(id: string, generation: number): boolean {
    const ended = endedGenerationsOf(id);
    const last = this.lastGenerationOf(id, generation);
    if (last <= this.versions.seenOf(ended)) return false;
    this.versions.forget(ended, last);
    return true;
  }

  /**
   * Returns a node's latest generation with known writes, or 0 if there is none. Includes writes
   * that only peers have seen. Ignores generations above `upTo`.
   */
  lastGenerationOf(id: string, upTo = Infinity): number {
    // Also check the peers' version vectors. This replica never sees a generation whose writes were
    // all overwritten before they arrived.
    const reported = [...this.seenBy.values()].map((seen) => lastGenerationIn(seen, id, upTo));
    return Math.max(...reported, this.versions.lastGenerationOf(id, upTo));
  }

  protected override joinValues(
    local: KvWrite | undefined,
    remote: KvWrite,
    nowMs: number,
  ): JoinResult<KvWrite> {
    const joined = local === undefined ? remote : joinWrites(local, remote);
    if (joined === local) return { value: local };
    // Validate the timestamp first so that a forged one cannot advance the clock.
    if (isAhead(remote, nowMs)) return { refused: "ahead" };
    if (remote.value === undefined) {
      const isObsolete = local === undefined && this.#collector.isObsolete(clockOf(remote));
      return { value: isObsolete ? undefined : joined };
    }
    // If an already deleted value reappears, store it as a tombstone with the same timestamp and
    // vector clock.
    return { value: this.#isResurrected(remote) ? { ...remote, value: undefined } : joined };
  }

  protected override afterJoin(key: string, remote: KvWrite): void {
    for (const [node, number] of remote.others) this.versions.markReferenced(node, number);
    this.versions.markReferenced(remote.node, remote.number);
    this.versions.markSeen(remote.node, remote.number);
    const winner = this.valueAt(key);
    if (winner === undefined) return;
    this.#trackConcurrent(key, remote, winner);
    if (winner.value === undefined && remote.value !== undefined && this.#isResurrected(remote)) {
      this.#collector.retain(key);
    }
  }

  protected override put(rawKey: string, write: KvWrite): void {
    const key = rawKey.toWellFormed();
    const { node, number, value } = write;
    this.#clock.observe(write);
    const before = this.valueAt(key);
    if (before !== undefined) {
      this.versions.remove(before.node, before.number, key);
      this.#trackConcurrent(key, before, write);
    }
    if (value === undefined) this.#tombstones.add(key);
    else {
      this.#tombstones.delete(key);
      this.#collector.release(key);
    }
    super.put(key, write);
    this.versions.add(node, number, key);
    const isPresent = value !== undefined;
    if (isPresent !== (before?.value !== undefined)) this.onPresenceChange(key, isPresent);
  }

  protected override drop(key: string): void {
    const { node, number } = this.valueAt(key)!;
    this.versions.remove(node, number, key);
    this.#tombstones.delete(key);
    this.#concurrent.delete(key);
    this.#collector.release(key);
    super.drop(key);
  }

  protected override writeValue(writer: ByteWriter, write: KvWrite): void {
    writeKvWrite(writer, write);
  }

  protected override readValue(reader: ByteReader): KvWrite {
    return readKvWrite(reader);
  }

  #write(rawKey: string, value: KvValue | undefined, nowMs: number): HlcTimestamp {
    const key = rawKey.toWellFormed();
    const number = this.versions.nextOwn();
    const stamp = this.#clock.next(nowMs);
    const { era, wallMs, counter, node } = stamp;
    const others = this.#othersAt(key);
    this.put(key, { era, wallMs, counter, node, number, others, value });
    return stamp;
  }

  /** Returns a vector clock of the latest known writes that other nodes made to `key`. */
  #othersAt(key: string): VectorClock {
    const known = this.#concurrent.get(key);
    const write = this.valueAt(key);
    const isOwn = write === undefined || write.node === this.node;
    if (known === undefined && isOwn && !write?.others.size) return NO_CLOCK;
    return this.#pruneClock(splitClock(known ?? clockOf(write!), this.node).others);
  }

  /**
   * Returns a copy of `clock` without obsolete writers. A node's previous generations become
   * obsolete once every replica has seen all of their writes.
   */
  #pruneClock(clock: VectorClock): VectorClock {
    const pruned = new Map(clock);
    pruneEnded(pruned, this.#collector.collected);
    return pruned;
  }

  /**
   * Marks `key` as having a conflict if `write`, or any write in its causal history, is concurrent
   * with `winner`.
   */
  #trackConcurrent(key: string, write: KvWrite, winner: KvWrite): void {
    const known = this.#concurrent.get(key);
    if (known === undefined && isCoveredBy(write, winner)) return;
    const clock = clockOf(winner);
    const all = this.#pruneClock(mergeClocks(known ?? clock, mergeClocks(clockOf(write), clock)));
    if (exceedsVersions(all, clock)) this.#concurrent.set(key, all);
    else this.#concurrent.delete(key);
  }

  #mergeContext(remote: Uint8Array, coverage: LocalCoverage, nowMs: number): boolean {
    const context = decodeCausalContext(remote);
    if (context === undefined) return false;
    const { stamp, seen, collected } = context;
    if (isAhead(stamp, nowMs)) return true;
    // Advance the clock so that future local writes win over every write the peer has seen,
    // including deletions it has garbage-collected.
    this.#clock.observe(stamp);
    if (stamp.node !== this.node) this.#recordSeen(stamp.node, seen);
    if (coverage === "unknown") return true;
    this.versions.adopt(seen);
    if (exceedsVersions(collected, this.versions.seen())) return true;
    this.#dropAll(
      this.#collector.merge(context, coverage === "more" ? this.#listTombstones() : []),
    );
    return true;
  }

  #recordSeen(node: string, seen: VersionVector): void {
    this.versions.markReferenced(node, versionOf(seen, node));
    const before = this.#seenBy.get(node) ?? new Map();
    this.#seenBy.delete(node);
    this.#seenBy.set(node, mergeVersions(before, seen));
    pruneEnded(this.#seenBy, this.versions.seen());
    const [oldest] = this.#seenBy.keys();
    if (this.#seenBy.size > NODES_MAX) this.#seenBy.delete(oldest!);
  }

  #listTombstones(): Tombstone[] {
    return [...this.#tombstones].map((key) => {
      const clock = clockOf(this.valueAt(key)!);
      return { key, clock, known: this.#concurrent.get(key) ?? clock };
    });
  }

  #dropAll(keys: readonly string[]): number {
    for (const key of keys) this.drop(key);
    return keys.length;
  }

  #isResurrected(write: KvWrite): boolean {
    return this.#collector.isDeleted(write.node, write.number);
  }
}
