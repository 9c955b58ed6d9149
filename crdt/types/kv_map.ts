/**
 * Replicated map from keys to bytes or strings. The last write wins, vector clocks detect
 * concurrent writes, and deletions leave permanent tombstones.
 *
 * An entry is a key and its winning write (kv_write.ts). Writes are immutable, so a write's clock
 * records what its writer had seen. Merging the clocks of losing writes into the winner would
 * change the entry without changing its version, and replicas that had seen that version would
 * never receive the change. Concurrent writes are therefore tracked outside the replicated state;
 * see {@linkcode KvMap.history}.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";
import { SupersedingVersionIndex } from "./version_index.ts";
import { HybridLogicalClock, isAhead, type HlcTimestamp } from "../../lib/hybrid_logical_clock.ts";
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
import { mergeClocks, type VectorClock } from "./vector_clock.ts";
import { exceedsVersions } from "../../lib/version_vector.ts";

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

/**
 * A last-writer-wins map with conflict detection. Each deleted key leaves a permanent tombstone.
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
 * ```
 */
export class KvMap extends EntryMap<KvWrite> {
  /** Name of this replica. */
  readonly node: string;
  /** Index of writes by node and version. */
  readonly versions: SupersedingVersionIndex;
  readonly #clock: HybridLogicalClock;
  /**
   * Keys that have concurrent writes. Each key maps to the merged vector clock of all its known
   * writes.
   */
  readonly #concurrent = new Map<string, VectorClock>();
  #liveCount = 0;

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

  /** Number of keys with a value. Unlike {@linkcode size}, this excludes tombstones. */
  get liveCount(): number {
    return this.#liveCount;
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
   * Returns metadata of the winning write to `key`, or `undefined` if the key was never written.
   */
  history(key: string): KvHistory | undefined {
    const write = this.valueAt(key);
    if (write === undefined) return undefined;
    const { era, wallMs, counter, node, value } = write;
    const stamp = { era, wallMs, counter, node };
    const contested = this.#concurrent.has(key.toWellFormed());
    return { stamp, clock: clockOf(write), deleted: value === undefined, contested };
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
    return { value: joined };
  }

  protected override afterJoin(key: string, remote: KvWrite): void {
    for (const [node, number] of remote.others) this.versions.markReferenced(node, number);
    this.versions.markReferenced(remote.node, remote.number);
    this.versions.markSeen(remote.node, remote.number);
    this.#trackConcurrent(key, remote, this.valueAt(key)!);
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
    if (before?.value !== undefined) this.#liveCount -= 1;
    if (value !== undefined) this.#liveCount += 1;
    super.put(key, write);
    this.versions.add(node, number, key);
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
    if (write === undefined) return NO_CLOCK;
    if (known === undefined && write.node === this.node) return write.others;
    return splitClock(known ?? clockOf(write), this.node).others;
  }

  /**
   * Marks `key` as having a conflict if `write`, or any write in its causal history, is concurrent
   * with `winner`.
   */
  #trackConcurrent(key: string, write: KvWrite, winner: KvWrite): void {
    const known = this.#concurrent.get(key);
    if (known === undefined && isCoveredBy(write, winner)) return;
    const clock = clockOf(winner);
    const all = mergeClocks(known ?? clock, mergeClocks(clockOf(write), clock));
    if (exceedsVersions(all, clock)) this.#concurrent.set(key, all);
    else this.#concurrent.delete(key);
  }
}
