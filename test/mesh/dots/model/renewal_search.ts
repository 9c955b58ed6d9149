/**
 * Exhaustive check of `touch()`. It runs the real `MeshStore`, with its timers, on three replicas
 * that start with the same expiring value.
 *
 * Time passes in ticks. A written value lasts less than one tick, and a touch makes it outlast one.
 * As in `cluster_state.ts`, every earlier state remains a source of messages and backups.
 *
 * @module
 */
import assert, { AssertionError } from "node:assert";

import type { Delta } from "../../../../mesh/dots/delta.ts";
import { MeshStore } from "../../../../mesh/collections/mesh_store.ts";
import type { RollCallPeers } from "../../../../mesh/expiry/roll_call.ts";
import { MeshReplica } from "../../../../mesh/replication/mesh_replica.ts";
import { Replica } from "./replica.ts";
import type { SearchResult } from "./search.ts";

export const KEY = "m\0x";
const TICK_MS = 4000;
const WRITE_TTL_MS = 2000;
const TOUCH_TTL_MS = 6000;

/** Long enough for one cleanup of renewals, and short enough that three of them reach no deadline. */
export const CLEANUP_MS = 600;

/** A node that knows no peer evicts without waiting, as any node may once its limits are reached. */
const NO_PEERS: RollCallPeers = {
  peers: () => [],
  hasJoined: () => true,
  catchUp: (ids, onEnd) => onEnd(ids),
};

interface Operation {
  /** Unique number, which is also the value of a write. */
  readonly id: number;
  readonly kind: "write" | "delete" | "touch";
  readonly deadlineMs: number;
  /** The values that the node read, which are those that the operation removes or renews. */
  readonly targets: readonly number[];
}

/** Checks every state that is reachable in at most `depth` steps. */
export function searchRenewals(depth: number): SearchResult {
  const write = { id: 0, kind: "write", deadlineMs: WRITE_TTL_MS, targets: [] } as const;
  const founder = new Process("founder", 0, [], [], []).perform(write);
  const processes = ["a", "b", "c"].map((writer) => founder.restoreAs(writer, 0));
  const initial: Cluster = { processes, past: [founder], lapsed: [], path: [] };
  const visited = new Set<string>();
  const checked = new Set<string>();
  const queue = [initial];
  for (const cluster of queue) {
    for (const next of successors(cluster)) {
      const current = `${next.processes.map(({ id }) => id).join()}/${next.lapsed.join()}`;
      const key = `${current}/${next.past
        .map(({ id }) => id)
        .sort((a, b) => a - b)
        .join()}`;
      if (visited.size === visited.add(key).size) continue;
      try {
        if (checked.size < checked.add(current).size) check(next);
      } catch (error) {
        if (!(error instanceof AssertionError)) throw error;
        return { states: visited.size, violation: { steps: next.path, message: error.message } };
      }
      if (next.path.length < depth) queue.push(next);
    }
  }
  return { states: visited.size };
}

interface Cluster {
  readonly processes: readonly Process[];
  readonly past: readonly Process[];
  /** The values that some replica may have evicted. They may then disappear everywhere. */
  readonly lapsed: readonly number[];
  readonly path: readonly string[];
}

function* successors(cluster: Cluster): Generator<Cluster, void> {
  const { processes, past, lapsed, path } = cluster;
  const ticked = processes.map((process) => process.tick());
  yield {
    processes: ticked,
    past: [...past, ...ticked],
    lapsed: [...new Set([...lapsed, ...ticked.flatMap(expiredValues)])].sort((a, b) => a - b),
    path: [...path, "time passes"],
  };
  for (const [index, process] of processes.entries()) {
    // Replicas that have not acted yet have symmetric steps.
    if (index > 0 && !path.some((step) => step.startsWith(`${"ABC"[index - 1]}:`))) return;
    for (const [action, next] of stepsOf(process, past, path.length + 1)) {
      if (next === process) continue;
      const step = `${"ABC"[index]}: ${action}`;
      const sources = [...new Set([...past, next])];
      yield {
        processes: processes.with(index, next),
        past: sources,
        lapsed,
        path: [...path, step],
      };
    }
  }
}

function* stepsOf(
  process: Process,
  past: readonly Process[],
  id: number,
): Generator<[action: string, next: Process], void> {
  const { nowMs, values: targets } = process;
  const ttlsMs = { write: WRITE_TTL_MS, touch: TOUCH_TTL_MS, delete: 0 };
  for (const kind of ["write", "touch", "delete"] as const)
    yield [kind, process.perform({ id, kind, targets, deadlineMs: nowMs + ttlsMs[kind] })];
  for (const [at, source] of past.entries()) {
    for (const how of ["commit", "reply", "reply without tombstones"] as const)
      yield [`receive ${how} from state ${at}`, process.receive(source, how)];
    yield [`restore state ${at}`, source.restoreAs(`restored${id}`, nowMs)];
  }
}

/** Checks the reads of each replica, and that the replicas then converge and free their memory. */
function check({ processes, lapsed }: Cluster): void {
  for (const { seen, nowMs, values } of processes) checkValues(values, seen, nowMs, lapsed);
  const nodes = processes.map((process) => process.rebuild());
  for (let round = 0; round < 3; round++) {
    for (const node of nodes) node.advance(round === 0 ? 0 : CLEANUP_MS);
    for (const [from, to] of [
      [0, 1],
      [1, 2],
      [2, 0],
      [0, 1],
    ] as const)
      nodes[to]!.merge(nodes[from]!.replyTo(nodes[to]!));
  }
  const seen = processes.flatMap((process) => process.seen);
  // A replica that was restored after the deadline evicts its copy a little later.
  const mayHaveLapsed = [...lapsed, ...processes.flatMap(expiredValues)];
  for (const node of nodes) {
    checkValues(node.values, seen, node.nowMs, mayHaveLapsed);
    assert.deepStrictEqual(node.values, nodes[0]!.values, "reads differ after a full sync");
  }
  for (const node of nodes) {
    node.advance(3 * TICK_MS);
    assert.strictEqual(node.store.status.entries, 0, "entries remain after every TTL has elapsed");
  }
}

/** The specification: a value exists until it is removed, or its latest renewal has run out. */
function checkValues(
  actual: readonly number[],
  seen: readonly Operation[],
  nowMs: number,
  lapsed: readonly number[],
): void {
  const expected = seen
    .filter(({ kind, id }) => kind === "write" && nowMs < deadlineOf(id, seen))
    .map(({ id }) => id)
    .filter((id) => !seen.some(({ kind, targets }) => kind !== "touch" && targets.includes(id)));
  for (const id of actual) assert(expected.includes(id), `value ${id} is revived or expires late`);
  for (const id of expected)
    assert(actual.includes(id) || lapsed.includes(id), `value ${id} is lost or expires early`);
}

function deadlineOf(value: number, seen: readonly Operation[]): number {
  const relevant = seen.filter(({ kind, id, targets }) =>
    kind === "touch" ? targets.includes(value) : id === value,
  );
  return Math.max(...relevant.map(({ deadlineMs }) => deadlineMs));
}

function expiredValues({ seen, nowMs }: Process): number[] {
  return seen
    .filter(({ kind, id }) => kind === "write" && nowMs >= deadlineOf(id, seen))
    .map(({ id }) => id);
}

/** An immutable state of one process, identified by its inputs. Transitions are cached. */
class Process {
  static #count = 0;
  readonly id = Process.#count++;
  readonly seen: readonly Operation[];
  readonly nowMs: number;
  readonly values: readonly number[];
  readonly #writer: string;
  readonly #startMs: number;
  readonly #inputs: readonly ((node: Node) => void)[];
  /** The commit that led to this state, if any. */
  readonly #commit: Delta;
  readonly #next = new Map<string, Process>();

  constructor(
    writer: string,
    startMs: number,
    inputs: readonly ((node: Node) => void)[],
    seen: readonly Operation[],
    commit: Delta,
  ) {
    [this.#writer, this.#startMs, this.#inputs, this.#commit] = [writer, startMs, inputs, commit];
    this.seen = seen;
    ({ nowMs: this.nowMs, values: this.values } = this.rebuild());
  }

  rebuild(): Node {
    const node = new Node(this.#writer, this.#startMs);
    for (const input of this.#inputs) {
      input(node);
      node.replica.commit();
    }
    return node;
  }

  perform(operation: Operation): Process {
    const { kind, id } = operation;
    return this.#cached(`${kind} ${id}`, () =>
      this.#after([operation], ({ store }) => {
        if (kind === "write") store.set(KEY, id, { expiry: store.expiryAfter(WRITE_TTL_MS) });
        else if (kind === "touch") store.touch(KEY, TOUCH_TTL_MS);
        else store.deleteIfPresent(KEY);
      }),
    );
  }

  tick(): Process {
    return this.#cached("tick", () => this.#after([], (node) => node.advance(TICK_MS)));
  }

  receive(source: Process, how: "commit" | "reply" | "reply without tombstones"): Process {
    return this.#cached(`${how} ${source.id}`, () => {
      const sender = source.rebuild();
      const receiver = this.rebuild();
      if (how === "reply without tombstones") sender.replica.dropTombstones();
      const delta = how === "commit" ? source.#commit : sender.replyTo(receiver);
      if (!receiver.replica.canMerge(delta) || !receiver.replica.durable.isNew(delta)) return this;
      return this.#after(source.seen, (node) => node.merge(delta));
    });
  }

  /** Starts a process from a snapshot of this state. */
  restoreAs(writer: string, nowMs: number): Process {
    return this.#cached(`restore ${writer} ${nowMs}`, () => {
      const snapshot = Replica.roundTrip(this.rebuild().replica.deltaSince(new Map()));
      return new Process(writer, nowMs, [(node) => node.load(snapshot)], this.seen, []);
    });
  }

  #after(operations: readonly Operation[], input: (node: Node) => void): Process {
    const node = this.rebuild();
    input(node);
    const commit = Replica.roundTrip(node.replica.commit());
    // Peers never learn of an operation that has written nothing.
    const isSilent = commit.length === 0 && node.replica.digest === this.rebuild().replica.digest;
    if (isSilent && node.nowMs === this.nowMs) return this;
    const seen = [...new Set([...this.seen, ...operations])];
    return new Process(this.#writer, this.#startMs, [...this.#inputs, input], seen, commit);
  }

  #cached(input: string, create: () => Process): Process {
    if (!this.#next.has(input)) this.#next.set(input, create());
    return this.#next.get(input)!;
  }
}

/** The code under test, on a virtual clock. */
export class Node {
  readonly replica: MeshReplica;
  store: MeshStore;
  nowMs: number;
  /** Error in this node's mesh time. It does not affect the deadlines of new values. */
  skewMs = 0;
  readonly #id: string;
  readonly #peers: RollCallPeers;
  readonly #timers = new Set<{ readonly atMs: number; readonly action: () => void }>();

  constructor(writer: string, startMs: number, id = "n", peers = NO_PEERS) {
    this.#id = id;
    this.#peers = peers;
    this.nowMs = startMs;
    const nowMs = (): number => this.nowMs + this.skewMs;
    this.replica = new MeshReplica({ id, writer, owner: "n", nowMs, isAlive: () => false });
    this.store = this.#openStore();
  }

  get values(): number[] {
    return this.store.siblings(KEY).map(({ value }) => Number(value));
  }

  /** Loads a snapshot before the store exists, as the journal does. */
  load(snapshot: Delta): void {
    this.replica.index.onChange = () => {};
    this.#timers.clear();
    this.replica.durable.merge(Replica.roundTrip(snapshot));
    this.store = this.#openStore();
  }

  replyTo({ replica }: Node): Delta {
    this.replica.commit();
    return Replica.roundTrip(this.replica.deltaSince(replica.context));
  }

  merge(delta: Delta): void {
    // The store modifies the entries that it receives, so each replica needs its own copy.
    this.replica.durable.merge(Replica.roundTrip(delta));
    this.store.publish("peer");
  }

  advance(durationMs: number): void {
    const endMs = this.nowMs + durationMs;
    for (;;) {
      const [timer] = [...this.#timers].sort((a, b) => a.atMs - b.atMs);
      if (timer === undefined || timer.atMs > endMs) break;
      this.#timers.delete(timer);
      this.nowMs = timer.atMs;
      timer.action();
    }
    this.nowMs = endMs;
  }

  #openStore(): MeshStore {
    const nowMs = (): number => this.nowMs;
    const after = (delayMs: number, action: () => void): (() => void) => {
      const timer = { atMs: this.nowMs + delayMs, action };
      this.#timers.add(timer);
      return () => void this.#timers.delete(timer);
    };
    return new MeshStore(
      this.#id,
      this.replica,
      { nowMs, after, random: () => 0.5 },
      {
        nowMs: () => this.nowMs + this.skewMs,
        ttlStartMs: nowMs,
        ...this.#peers,
        onEnlist: ignore,
        onExcessEvicted: ignore,
        onEvict: ignore,
        checkpoint: ignore,
        onWrite: ignore,
        onChange: ignore,
      },
    );
  }
}

function ignore(): void {}
