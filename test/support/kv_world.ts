/**
 * Simulates KvMap replicas with message loss, duplication, delay and reordering, clock skew,
 * garbage collection at random times, and an optional long partition of one replica. A global
 * oracle checks that deleted values never reappear.
 *
 * @module
 */
import { ByteWriter } from "../../robots/crdt/bytes.ts";
import { compareStamps, type HlcTimestamp } from "../../robots/crdt/hybrid_logical_clock.ts";
import { KvMap } from "../../robots/crdt/kv_map.ts";
import { GRACE_PERIOD_PASSES } from "../../robots/crdt/tombstone_collector.ts";
import type { VersionVector } from "../../robots/crdt/version_vector.ts";
import { type Random, randomBelow, seededRandom, shuffle } from "../../robots/engine/random.ts";
import { assertTrue } from "./crdt_histories.ts";

/** The oracle's record of a write. */
export interface Write {
  readonly key: string;
  readonly stamp: HlcTimestamp;
  readonly isDelete: boolean;
  /** All writes to the key that causally precede this one. */
  readonly past: ReadonlySet<Write>;
}

export const KEYS = ["w", "x", "y", "z"] as const;
const NAMES = ["a", "b", "c", "d", "e"] as const;
const STEPS = 240;
const DAY_MS = 86_400_000;

/** A time late enough that no entry is rejected for being in the future. */
const END_MS = 10_000_000;

/** Generous limit on the all-to-all sync rounds needed for convergence. */
const ROUNDS_MAX = 20;

/** Encodes a write to the key "x" without validating it. */
export function forgedWrite(
  wallMs: number,
  node: string,
  clock: [string, number][],
  value?: number,
  era = 0,
): Uint8Array {
  const writer = new ByteWriter().text("x").number(era).number(wallMs).number(0).text(node);
  writer.number(clock.length);
  for (const [name, number] of clock) writer.text(name).number(number);
  if (value === undefined) return writer.number(0).finish();
  return writer.number(1).bytes(Uint8Array.of(value)).finish();
}

/**
 * Merges all entries and the version vector of `from` into `to`. Returns whether any entry was new.
 */
export function pull(
  to: KvMap,
  from: KvMap,
  join = (entry: Uint8Array): string => to.join(entry, END_MS),
): boolean {
  const outcomes = new Set<string>();
  for (const key of from.keys()) outcomes.add(join(from.entry(key)!));
  to.causalContext.merge(from.causalContext.encode(), "unknown", END_MS);
  if (!outcomes.has("ahead")) to.versions.adopt(from.versions.seen());
  return outcomes.has("added");
}

/** Returns each map's version vector, by node name. */
export function seenBy(...all: KvMap[]): Map<string, VersionVector> {
  return new Map(all.map((map) => [map.node, map.versions.seen()]));
}

export class KvWorld {
  readonly all: readonly KvMap[];
  /** The replica that is temporarily partitioned, if any. */
  readonly isolated: KvMap | undefined;
  readonly writes = new Map<string, Write>();
  readonly #random: Random;
  /**
   * Whether the partitioned replica treats the other replicas as dead and garbage-collects
   * tombstones without waiting for them.
   */
  readonly #isolatedCollects: boolean;
  readonly #observed = new Map<KvMap, Map<string, Set<Write>>>();
  readonly #skewsMs = new Map<KvMap, number>();
  /** Every entry ever sent. Any of them may be redelivered at any time. */
  readonly #sent: Uint8Array[] = [];
  /** For each replica, the last version vector reported by each peer. */
  readonly #reports = new Map<KvMap, Map<KvMap, VersionVector>>();
  #isPartitioned = false;
  #step = 0;
  /** Number of tombstones collected. */
  collected = 0;

  constructor(seed: number) {
    this.#random = seededRandom(`${seed}`);
    const count = 3 + randomBelow(this.#random, 3);
    this.all = NAMES.slice(0, count).map((name) => new KvMap(name));
    this.isolated = this.#random() < 0.6 ? this.all.at(-1) : undefined;
    this.#isolatedCollects = this.#random() < 0.5;
    for (const map of this.all) {
      this.#observed.set(map, new Map(KEYS.map((key) => [key, new Set()])));
      this.#skewsMs.set(map, randomBelow(this.#random, 100_000));
      this.#reports.set(map, new Map());
    }
  }

  /** Runs the random steps, then syncs all replicas until they converge. */
  run(): void {
    for (this.#step = 0; this.#step < STEPS; this.#step++) {
      const third = Math.floor((3 * this.#step) / STEPS);
      if (this.isolated !== undefined && this.#isPartitioned !== (third === 1))
        this.#setPartitioned(third === 1);
      this.#runStep();
    }
    if (this.#isPartitioned) this.#setPartitioned(false);
    let rounds = 0;
    while (this.#syncAll()) assertTrue(++rounds < ROUNDS_MAX, "replicas did not converge");
  }

  /** Collects every eligible tombstone on all replicas. */
  collectAll(): void {
    for (let i = 0; i <= GRACE_PERIOD_PASSES; i++) {
      const seen = seenBy(...this.all);
      for (const map of this.all) this.collected += map.collect(seen);
    }
  }

  /** Returns the latest write to `key` on any replica. */
  latest(key: string): Write | undefined {
    return latestOf([...this.writes.values()].filter((write) => write.key === key));
  }

  /** Returns the write that produced a key's current value in `map`. */
  currentWrite(map: KvMap, key: string): Write | undefined {
    return map.has(key) ? this.writes.get(nameOf(map.history(key)!.stamp)) : undefined;
  }

  #runStep(): void {
    const map = this.#pick(this.all);
    const live = this.#liveFor(map);
    const other = this.#pick(live);
    const roll = this.#random();
    if (roll < 0.15) this.#write(map);
    else if (roll < 0.3) this.#deliverSome(map, other);
    else if (roll < 0.5) this.#deliverOld(map);
    else if (roll < 0.7) this.#pull(map, other, this.#now(map));
    else if (roll < 0.8) this.#reports.get(map)!.set(other, other.versions.seen());
    else {
      // Usually refresh the peers' version vectors before garbage collection, but sometimes leave
      // them stale.
      const reports = this.#reports.get(map)!;
      if (roll < 0.95) for (const peer of live) reports.set(peer, peer.versions.seen());
      if (this.#isPartitioned && map === this.isolated && !this.#isolatedCollects) return;
      const none: VersionVector = new Map();
      const seen = live.map((peer) => [peer.node, reports.get(peer) ?? none] as const);
      this.collected += map.collect(new Map(seen));
    }
  }

  #write(map: KvMap): void {
    const key = this.#pick(KEYS);
    const isDelete = this.#random() < 0.5;
    const value = Uint8Array.of(this.#step);
    const nowMs = this.#now(map);
    const stamp = isDelete ? map.delete(key, nowMs) : map.set(key, value, nowMs);
    if (stamp === undefined) return;
    const observed = this.#observed.get(map)!.get(key)!;
    const write = { key, stamp, isDelete, past: new Set(observed) };
    observed.add(write);
    this.writes.set(nameOf(stamp), write);
    this.#sent.push(map.entry(key)!);
  }

  /** Delivers a random subset of entries with reordering and duplication. */
  #deliverSome(to: KvMap, from: KvMap): void {
    const keys = shuffle([...from.keys(), ...from.keys()], this.#random);
    for (const key of keys.slice(0, randomBelow(this.#random, keys.length + 1))) {
      this.#deliver(to, from.entry(key)!, this.#now(to));
    }
  }

  /** Delivers a delayed or duplicate entry. */
  #deliverOld(to: KvMap): void {
    const isReachable = !(this.#isPartitioned && to === this.isolated);
    if (isReachable && this.#sent.length > 0)
      this.#deliver(to, this.#pick(this.#sent), this.#now(to));
  }

  #pull(to: KvMap, from: KvMap, nowMs: number): boolean {
    return pull(to, from, (entry) => this.#deliver(to, entry, nowMs));
  }

  #deliver(to: KvMap, entry: Uint8Array, nowMs: number): string {
    const outcome = to.join(entry, nowMs);
    if (outcome === "ahead") return outcome;
    assertTrue(
      outcome === "added" || outcome === "known",
      `a valid entry was rejected as ${outcome}`,
    );
    const reader = new KvMap("reader");
    reader.join(entry, END_MS);
    const [key] = [...reader.keys()] as [string];
    const write = this.writes.get(nameOf(reader.history(key)!.stamp))!;
    const observed = this.#observed.get(to)!.get(key)!;
    for (const past of write.past) observed.add(past);
    observed.add(write);
    this.#assertNotResurrected(to, key, observed);
    return outcome;
  }

  /** Asserts that no overwritten or deleted value has reappeared in `map`. */
  #assertNotResurrected(map: KvMap, key: string, observed: ReadonlySet<Write>): void {
    const current = this.currentWrite(map, key);
    const latest = latestOf(observed);
    if (current === undefined || current === latest) return;
    const writerWasConnected =
      this.isolated === undefined || current.stamp.node !== this.isolated.node;
    assertTrue(
      !writerWasConnected || this.#isolatedCollects,
      `a superseded value reappeared on ${map.node}: ${key}`,
    );
    for (const write of observed) {
      assertTrue(
        !write.isDelete || !write.past.has(current),
        `a deleted value reappeared on ${map.node}`,
      );
    }
  }

  /** Returns the replicas that `map` considers alive, including itself. */
  #liveFor(map: KvMap): KvMap[] {
    if (!this.#isPartitioned) return [...this.all];
    return this.all.filter((other) => (other === this.isolated) === (map === this.isolated));
  }

  #setPartitioned(isPartitioned: boolean): void {
    this.#isPartitioned = isPartitioned;
    // Discard the version vectors reported by replicas on the other side of the partition.
    for (const map of this.all) {
      for (const other of this.all) {
        if ((map === this.isolated) !== (other === this.isolated))
          this.#reports.get(map)!.delete(other);
      }
    }
  }

  /** Syncs every pair of replicas and returns whether any entry was new. */
  #syncAll(): boolean {
    let added = false;
    for (const to of this.all) {
      for (const from of this.all) added = this.#pull(to, from, END_MS) || added;
    }
    return added;
  }

  #pick<T>(items: readonly T[]): T {
    return items[randomBelow(this.#random, items.length)]!;
  }

  #now(map: KvMap): number {
    return this.#step * 500 + this.#skewsMs.get(map)! + jumpMs(this.#random);
  }
}

/** Returns a transient clock error: usually 0, occasionally up to a day in either direction. */
export function jumpMs(random: Random): number {
  return random() < 0.05 ? randomBelow(random, 2 * DAY_MS) - DAY_MS : 0;
}

export function nameOf({ era, wallMs, counter, node }: HlcTimestamp): string {
  return `${era} ${wallMs} ${counter} ${node}`;
}

export function latestOf(writes: Iterable<Write>): Write | undefined {
  let latest: Write | undefined;
  for (const write of writes) {
    if (latest === undefined || compareStamps(write.stamp, latest.stamp) > 0) latest = write;
  }
  return latest;
}
