/**
 * A replicated map from keys to bytes or texts. The last write to a key wins, vector clocks distinguish later
 * writes from concurrent ones, and tombstones are removed once all replicas have seen them
 * (tombstone_collector.ts).
 *
 * An entry is a key and its winning write (kv_write.ts). A write is never changed after it was made, so
 * its clock says what its writer knew. The clocks of writes that lose to it elsewhere are not merged into
 * it: the entry would change without a new number, and replicas that have seen the number would never
 * receive it. Concurrent writes are therefore noted beside the state, see {@linkcode KvMap.history}.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "./bytes.ts";
import type { HeldHere, CausalContext } from "./entries.ts";
import { EntryMap, type Joined } from "./entry_map.ts";
import { ReplacedVersions } from "./held_versions.ts";
import { HybridLogicalClock, isAhead, type Stamp } from "./hybrid_logical_clock.ts";
import { decodeCausalContext, encodeCausalContext } from "./kv_causal_context.ts";
import {
  clockOf,
  isFollowed,
  joinWrites,
  type KvValue,
  type KvWrite,
  NO_CLOCK,
  partsOf,
  readWrite,
  writeWrite,
} from "./kv_write.ts";
import { endedGenerationsOf, forgetEnded, isEndedGenerations, lastGenerationIn } from "./lives.ts";
import type { SeenBy } from "./stable_cut.ts";
import { keysWithin, type Tombstone, TombstoneCollector } from "./tombstone_collector.ts";
import { mergeClocks, type VectorClock } from "./vector_clock.ts";
import { exceedsVersions, mergeVersions, type VersionVector, versionOf } from "./version_vector.ts";

/** The write that decided the state of a key. */
export interface KvHistory {
  /** When and by which node the winning write was made. */
  readonly stamp: Stamp;
  /** The writes to the key that its writer knew of, and the write itself. */
  readonly clock: VectorClock;
  readonly deleted: boolean;
  /**
   * Whether a concurrent write lost to this one. Replicas can differ, because not every replica receives
   * every write.
   */
  readonly contested: boolean;
}

/** Other nodes whose version vectors are kept: as many as a replica has sync sessions. */
export const NODES_MAX = 256;

/**
 * A node that returns must have kept all its own writes, or take a new name: otherwise it uses numbers
 * twice.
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
  readonly node: string;
  readonly versions: ReplacedVersions;
  /** Called when a key gets a value, or has none any more. Must not change the state. */
  turned: (key: string, isThere: boolean) => void = () => {};
  readonly #clock: HybridLogicalClock;
  readonly #tombstones = new Set<string>();
  /** All writes to a key that are known here, if some are concurrent with the winning one. */
  readonly #concurrent = new Map<string, VectorClock>();
  readonly #collector = new TombstoneCollector();
  /** What other nodes have seen; the node that has been silent longest comes first. */
  readonly #seenBy = new Map<string, VersionVector>();

  /**
   * @param node The name of this replica, which no other replica uses.
   * @throws RangeError when it is empty.
   */
  constructor(node: string) {
    super();
    this.#clock = new HybridLogicalClock(node);
    this.node = this.#clock.node;
    this.versions = new ReplacedVersions(this.node);
  }

  /** What replicas exchange about {@linkcode seenBy} and {@linkcode collected}. */
  get causalContext(): CausalContext {
    return {
      encode: () =>
        encodeCausalContext({
          stamp: { ...this.#clock.latest, node: this.node },
          seen: this.versions.seen(),
          collected: this.#collector.collected,
          cut: this.#collector.cut,
        }),
      outdatedFor: (theirs) =>
        keysWithin(this.#listTombstones(), decodeCausalContext(theirs)?.cut ?? new Map()),
      merge: (theirs, held, nowMs) => this.#mergeContext(theirs, held, nowMs),
    };
  }

  /** Keys that have a value; {@linkcode size} counts tombstones, too. */
  get liveCount(): number {
    return this.size - this.#tombstones.size;
  }

  /**
   * Sets `key` to a copy of `value`. It wins over every write that is known here.
   *
   * @throws RangeError when this node has written 2^53 - 1 times.
   */
  set(key: string, value: KvValue, nowMs: number): Stamp {
    // Halves of characters would not get to others.
    const copy = typeof value === "string" ? value.toWellFormed() : new Uint8Array(value);
    return this.#write(key, copy, nowMs);
  }

  /**
   * Deletes `key`. Without a value here nothing is written, and the answer is `undefined`.
   *
   * @throws RangeError as {@linkcode set}.
   */
  delete(key: string, nowMs: number): Stamp | undefined {
    return this.has(key) ? this.#write(key, undefined, nowMs) : undefined;
  }

  /**
   * Makes all standing writes of an earlier life those of this one. They keep their times, so they win over no other
   * write than before.
   *
   * @param before The name of that life, less than that of this one.
   */
  takeOver(before: string): void {
    for (const key of this.keys()) {
      const write = this.valueAt(key)!;
      if (write.node !== before) continue;
      const clock = new Map(write.others).set(this.node, this.versions.nextOwn());
      this.put(key, { ...write, node: this.node, ...partsOf(clock, this.node) });
    }
  }

  /** The value at `key`, which the caller must not change. */
  get(key: string): KvValue | undefined {
    return this.valueAt(key)?.value;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** The keys that have a value, ascending by UTF-16 code units. */
  liveKeys(): string[] {
    return [...this.keys()].filter((key) => this.has(key));
  }

  /** The winning write to `key`; `undefined` if there was none or its tombstone has been removed. */
  history(key: string): KvHistory | undefined {
    const write = this.valueAt(key);
    if (write === undefined) return undefined;
    const { era, wallMs, counter, node, value } = write;
    const stamp = { era, wallMs, counter, node };
    const contested = this.isContested(key);
    return { stamp, clock: clockOf(write), deleted: value === undefined, contested };
  }

  /** The node that made the winning write to `key`. */
  writerOf(key: string): string | undefined {
    return this.valueAt(key)?.node;
  }

  /** Whether a concurrent write to `key` lost to the winning one. */
  isContested(key: string): boolean {
    return this.#concurrent.has(key.toWellFormed());
  }

  /**
   * Removes the tombstones that no replica needs any more. Call it regularly: a call removes what two
   * looks at `seenBy` have shown to be safe, this one and an earlier one (stable_cut.ts).
   *
   * @param seenBy What each living node has seen, as last reported. Nodes that are left out count as
   * dead.
   * @returns How many were removed.
   */
  collect(seenBy: SeenBy): number {
    const all = new Map(seenBy).set(this.node, this.versions.seen());
    return this.#dropAll(this.#collector.collect(this.#listTombstones(), all));
  }

  /**
   * What each node has seen, as last reported, and this one: the argument of {@linkcode collect}, once
   * dead nodes are removed and living ones that are absent are added with an empty vector. Keeps at most
   * {@linkcode NODES_MAX} others and drops the one that has been silent longest.
   */
  get seenBy(): ReadonlyMap<string, VersionVector> {
    return new Map(this.#seenBy).set(this.node, this.versions.seen());
  }

  /**
   * Tombstones of writes up to here may have been removed. Not part of the state: a replica that has not
   * seen all of these writes would take those it lacks for deleted.
   */
  get collected(): VersionVector {
    return this.#collector.collected;
  }

  /** Whether there is nothing left that {@linkcode collect} could remove, now or later. */
  get isCollected(): boolean {
    if (this.#tombstones.size > 0) return false;
    const { cut } = this.#collector;
    const ended = [...this.versions.seen()].filter(([origin]) => isEndedGenerations(origin));
    return ended.every(([origin, generation]) => generation <= versionOf(cut, origin));
  }

  /**
   * Forgets the names of the lives of a node up to `life`, so that a thousand restarts take no more memory and
   * traffic than one. All of them must have ended, and everything that anybody holds of them must be here, or
   * a later write. Others forget them when they hold what is here.
   *
   * Writes leave out of their clocks what all have forgotten. Where it is not forgotten yet such a write may
   * wrongly count as contested.
   *
   * @returns Whether there was anything to forget.
   */
  forgetGenerations(id: string, generation: number): boolean {
    const ended = endedGenerationsOf(id);
    const last = this.lastGenerationOf(id, generation);
    if (last <= this.versions.seenOf(ended)) return false;
    this.versions.forget(ended, last);
    return true;
  }

  /** The number of the last life of a node up to `upTo` of which anybody has seen a write; or 0. */
  lastGenerationOf(id: string, upTo = Infinity): number {
    // Others may name a life whose writes were replaced before they got here.
    const named = [...this.seenBy.values()].map((seen) => lastGenerationIn(seen, id, upTo));
    return Math.max(...named, this.versions.lastGenerationOf(id, upTo));
  }

  protected override joinValues(
    mine: KvWrite | undefined,
    theirs: KvWrite,
    nowMs: number,
  ): Joined<KvWrite> {
    const joined = mine === undefined ? theirs : joinWrites(mine, theirs);
    if (joined === mine) return { value: mine };
    // Checked first, because an invented stamp must not move the clock.
    if (isAhead(theirs, nowMs)) return { refused: "ahead" };
    if (theirs.value === undefined) {
      const isObsolete = mine === undefined && this.#collector.isObsolete(clockOf(theirs));
      return { value: isObsolete ? undefined : joined };
    }
    // A resurrected value becomes a tombstone with the same stamp and clock.
    return { value: this.#isResurrected(theirs) ? { ...theirs, value: undefined } : joined };
  }

  protected override afterJoin(key: string, theirs: KvWrite): void {
    for (const [node, number] of theirs.others) this.versions.mention(node, number);
    this.versions.mention(theirs.node, theirs.number);
    this.versions.note(theirs.node, theirs.number);
    const winner = this.valueAt(key);
    if (winner === undefined) return;
    this.#noteWrites(key, theirs, winner);
    if (winner.value === undefined && theirs.value !== undefined && this.#isResurrected(theirs)) {
      this.#collector.keep(key);
    }
  }

  protected override put(anyKey: string, write: KvWrite): void {
    const key = anyKey.toWellFormed();
    const { node, number, value } = write;
    this.#clock.observe(write);
    const before = this.valueAt(key);
    if (before !== undefined) {
      this.versions.release(before.node, before.number, key);
      this.#noteWrites(key, before, write);
    }
    if (value === undefined) this.#tombstones.add(key);
    else {
      this.#tombstones.delete(key);
      this.#collector.release(key);
    }
    super.put(key, write);
    this.versions.hold(node, number, key);
    const isThere = value !== undefined;
    if (isThere !== (before?.value !== undefined)) this.turned(key, isThere);
  }

  protected override drop(key: string): void {
    const { node, number } = this.valueAt(key)!;
    this.versions.release(node, number, key);
    this.#tombstones.delete(key);
    this.#concurrent.delete(key);
    this.#collector.release(key);
    super.drop(key);
  }

  protected override writeValue(writer: ByteWriter, write: KvWrite): void {
    writeWrite(writer, write);
  }

  protected override readValue(reader: ByteReader): KvWrite {
    return readWrite(reader);
  }

  #write(anyKey: string, value: KvValue | undefined, nowMs: number): Stamp {
    const key = anyKey.toWellFormed();
    const number = this.versions.nextOwn();
    const stamp = this.#clock.next(nowMs);
    const { era, wallMs, counter, node } = stamp;
    const others = this.#othersAt(key);
    this.put(key, { era, wallMs, counter, node, number, others, value });
    return stamp;
  }

  /** The last writes to `key` by others, as far as they are known here. */
  #othersAt(key: string): VectorClock {
    const known = this.#concurrent.get(key);
    const write = this.valueAt(key);
    const isOwn = write === undefined || write.node === this.node;
    if (known === undefined && isOwn && !write?.others.size) return NO_CLOCK;
    return this.#lasting(partsOf(known ?? clockOf(write!), this.node).others);
  }

  /** A copy of `clock` without the lives that have ended and whose writes all replicas have seen. */
  #lasting(clock: VectorClock): VectorClock {
    const lasting = new Map(clock);
    forgetEnded(lasting, this.#collector.collected);
    return lasting;
  }

  /** Notes that `write`, and all that its writer knew of, is known here, while `winner` is held. */
  #noteWrites(key: string, write: KvWrite, winner: KvWrite): void {
    const known = this.#concurrent.get(key);
    if (known === undefined && isFollowed(write, winner)) return;
    const clock = clockOf(winner);
    const all = this.#lasting(mergeClocks(known ?? clock, mergeClocks(clockOf(write), clock)));
    if (exceedsVersions(all, clock)) this.#concurrent.set(key, all);
    else this.#concurrent.delete(key);
  }

  #mergeContext(theirs: Uint8Array, held: HeldHere, nowMs: number): boolean {
    const context = decodeCausalContext(theirs);
    if (context === undefined) return false;
    const { stamp, seen, collected } = context;
    if (isAhead(stamp, nowMs)) return true;
    // Later writes must win over all that counts as seen from now on, and over removed tombstones.
    this.#clock.observe(stamp);
    if (stamp.node !== this.node) this.#noteSeen(stamp.node, seen);
    if (held === "unknown") return true;
    this.versions.adopt(seen);
    if (exceedsVersions(collected, this.versions.seen())) return true;
    this.#dropAll(this.#collector.merge(context, held === "more" ? this.#listTombstones() : []));
    return true;
  }

  #noteSeen(node: string, seen: VersionVector): void {
    this.versions.mention(node, versionOf(seen, node));
    const before = this.#seenBy.get(node) ?? new Map();
    this.#seenBy.delete(node);
    this.#seenBy.set(node, mergeVersions(before, seen));
    forgetEnded(this.#seenBy, this.versions.seen());
    const [silent] = this.#seenBy.keys();
    if (this.#seenBy.size > NODES_MAX) this.#seenBy.delete(silent!);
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
