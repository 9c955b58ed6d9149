/**
 * Simulates KvMap replicas that communicate only through sync sessions. Covers mixed strategies,
 * message loss, duplication and reordering, clock skew, garbage collection at random times, and an
 * optional long partition of one replica.
 *
 * @module
 */
import { encodeState } from "../../robots/crdt/entries.ts";
import { KvMap } from "../../robots/crdt/kv_map.ts";
import type { VersionVector } from "../../robots/crdt/version_vector.ts";
import { type Random, randomBelow, seededRandom } from "../../robots/engine/random.ts";
import { SyncSessions } from "../../robots/reconcile/sync_sessions.ts";
import { Reconcilable } from "../../robots/reconcile/reconcilable.ts";
import { STRATEGY_NAMES, type StrategyName } from "../../robots/reconcile/strategy.ts";
import { assertTrue } from "./crdt_histories.ts";
import { jumpMs, KEYS, latestOf, nameOf, type Write } from "./kv_world.ts";
import { type Link, runExchange } from "./sync_exchange.ts";

const NAMES = ["a", "b", "c", "d", "e"] as const;
const STEPS = 150;

/** A time late enough that no entry is rejected for being in the future. */
const END_MS = 10_000_000;

/** Generous limit on the gossip rounds needed for final convergence. */
const ROUNDS_MAX = 400;

/** A KvMap that reports each accepted entry. */
class ObservedMap extends KvMap {
  onJoin: (entry: Uint8Array) => void = () => {};

  override join(entry: Uint8Array, nowMs: number): ReturnType<KvMap["join"]> {
    const outcome = super.join(entry, nowMs);
    if (outcome === "added" || outcome === "known") this.onJoin(entry);
    return outcome;
  }
}

export interface Replica {
  readonly map: ObservedMap;
  readonly strategy: StrategyName;
  readonly sessions: SyncSessions;
  readonly skewMs: number;
  readonly observed: Map<string, Set<Write>>;
}

/** Creates a replica that initiates exchanges with `strategy`. */
export function createReplica(node: string, strategy: StrategyName, skewMs = 0): Replica {
  const map = new ObservedMap(node);
  const sessions = new SyncSessions(new Reconcilable(map), { strategy, messageBytesMax: 1024 });
  return {
    map,
    strategy,
    sessions,
    skewMs,
    observed: new Map(KEYS.map((key) => [key, new Set()])),
  };
}

/** Runs a sync exchange that `a` initiates with `b`, and returns the number of messages sent. */
export function syncReplicas(a: Replica, b: Replica, link: Link, nowMs: number): number {
  const sessionOf = ({ sessions, skewMs }: Replica, peer: Replica) => ({
    begin: (now: number) => sessions.begin(peer.map.node, now + skewMs),
    receive: (bytes: Uint8Array, now: number) =>
      sessions.receive(peer.map.node, bytes, now + skewMs),
  });
  const { messages, refusals } = runExchange(sessionOf(a, b), sessionOf(b, a), link, nowMs);
  assertTrue(refusals.length === 0, `a valid message was refused: ${refusals.join()}`);
  return messages;
}

/** Garbage-collects a replica's tombstones using the version vectors reported by live replicas. */
export function collectTombstones({ map }: Replica, live: readonly Replica[]): number {
  const none: VersionVector = new Map();
  const { seenBy } = map;
  return map.collect(
    new Map(live.map(({ map: { node } }) => [node, seenBy.get(node) ?? none] as const)),
  );
}

export class KvGossip {
  readonly all: readonly Replica[];
  readonly isolated: Replica | undefined;
  readonly writes = new Map<string, Write>();
  readonly #isolatedCollects: boolean;
  readonly #random: Random;
  readonly #link: Link;
  #isPartitioned = false;
  #nowMs = 0;
  collected = 0;

  constructor(seed: number) {
    const random = (this.#random = seededRandom(`gossip ${seed}`));
    const count = 2 + randomBelow(random, 4);
    this.all = NAMES.slice(0, count).map((name) => {
      const strategy = STRATEGY_NAMES[randomBelow(random, STRATEGY_NAMES.length)]!;
      return createReplica(name, strategy, randomBelow(random, 50_000));
    });
    this.isolated = random() < 0.6 ? this.all.at(-1) : undefined;
    this.#isolatedCollects = random() < 0.5;
    const [loss, duplicate, reorder] = [random() * 0.4, random() * 0.4, random() * 0.4];
    this.#link = { random, loss, duplicate, reorder };
    for (const replica of this.all) {
      replica.map.onJoin = (entry) => this.#recordJoin(replica, entry);
    }
  }

  /**
   * Runs the randomized simulation, then syncs and garbage-collects until the replicas converge and
   * no tombstones remain.
   */
  run(): void {
    for (let step = 0; step < STEPS; step++) {
      this.#nowMs = step * 500;
      this.#isPartitioned = this.isolated !== undefined && Math.floor((3 * step) / STEPS) === 1;
      this.#runStep(step);
    }
    this.#isPartitioned = false;
    this.#nowMs = END_MS;
    for (let rounds = 0; !this.#hasConverged(); rounds++) {
      assertTrue(rounds < ROUNDS_MAX, `replicas did not converge: ${this.#describe()}`);
      for (const replica of this.all) {
        const others = this.all.filter((other) => other !== replica);
        syncReplicas(replica, this.#pick(others), this.#link, this.#nowMs);
      }
      for (const replica of this.all) this.collected += collectTombstones(replica, this.all);
    }
  }

  /** Returns the latest write to `key` on any replica. */
  latest(key: string): Write | undefined {
    return latestOf([...this.writes.values()].filter((write) => write.key === key));
  }

  /** Returns the write that produced the replica's current value at `key`. */
  currentWrite({ map }: Replica, key: string): Write | undefined {
    return map.has(key) ? this.writes.get(nameOf(map.history(key)!.stamp)) : undefined;
  }

  #runStep(step: number): void {
    const replica = this.#pick(this.all);
    const live = this.#isPartitioned
      ? this.all.filter((other) => (other === this.isolated) === (replica === this.isolated))
      : this.all;
    const others = live.filter((other) => other !== replica);
    const roll = this.#random();
    if (roll < 0.35) this.#write(replica, step);
    else if (roll < 0.75) {
      if (others.length === 0) return;
      syncReplicas(replica, this.#pick(others), this.#link, this.#nowMs);
    } else if (!this.#isPartitioned || replica !== this.isolated || this.#isolatedCollects) {
      this.collected += collectTombstones(replica, live);
    }
  }

  #write({ map, skewMs, observed: observedByKey }: Replica, step: number): void {
    const key = this.#pick(KEYS);
    const nowMs = this.#nowMs + skewMs + jumpMs(this.#random);
    const isDelete = this.#random() < 0.5;
    const stamp = isDelete ? map.delete(key, nowMs) : map.set(key, Uint8Array.of(step), nowMs);
    if (stamp === undefined) return;
    const observed = observedByKey.get(key)!;
    const write = { key, stamp, isDelete, past: new Set(observed) };
    observed.add(write);
    this.writes.set(nameOf(stamp), write);
  }

  #recordJoin(replica: Replica, entry: Uint8Array): void {
    const reader = new KvMap("reader");
    reader.join(entry, END_MS * 2);
    const [key] = [...reader.keys()] as [string];
    const write = this.writes.get(nameOf(reader.history(key)!.stamp))!;
    const observed = replica.observed.get(key)!;
    for (const past of write.past) observed.add(past);
    observed.add(write);
    const current = this.currentWrite(replica, key);
    if (current === undefined || current === latestOf(observed)) return;
    // An old value is allowed to reappear in two cases: the partitioned replica wrote it, or that
    // replica garbage-collected tombstones during the partition.
    if (current.stamp.node === this.isolated?.map.node || this.#isolatedCollects) return;
    assertTrue(false, `a superseded value reappeared on ${replica.map.node}: ${key}`);
  }

  #hasConverged(): boolean {
    const [first] = this.all.map(({ map }) => Buffer.from(encodeState(map)));
    return this.all.every(
      ({ map }) => map.size === map.liveCount && first!.equals(encodeState(map)),
    );
  }

  #describe(): string {
    return this.all
      .map(({ map, strategy }) => {
        const keys = [...map.keys()].map((key) => `${key}${map.has(key) ? "" : "-"}`);
        return `${map.node} (${strategy}) ${keys.join(" ")}`;
      })
      .join(", ");
  }

  #pick<T>(items: readonly T[]): T {
    return items[randomBelow(this.#random, items.length)]!;
  }
}
