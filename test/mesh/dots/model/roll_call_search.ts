/**
 * Exhaustive check of roll calls. It runs the real `MeshStore` on three nodes that start with the same
 * expiring value, on the two sides of a partition. One of them may write a second value, whose
 * timestamp is beyond every horizon on the roster.
 *
 * No renewal is ever pushed, so a node can learn of one only through a roll call. The model supplies
 * the member lists: a process knows only the nodes that it has met, and notices late that one is gone.
 *
 * @module
 */
import assert, { AssertionError } from "node:assert";

import type { MemberStatus } from "../../../../mesh/membership/member.ts";
import { CLEANUP_MS, KEY, Node } from "./renewal_search.ts";
import type { SearchResult } from "./search.ts";

const LATER_KEY = `${KEY}2`;
const KEYS = [KEY, LATER_KEY];
const HOUR_MS = 3_600_000;

const TTL_MS = 3000;
const RENEWAL_INTERVAL_MS = 1000;

/** Number of renewal intervals until a failure is detected. A value becomes due before that. */
const DETECTION_INTERVALS = 5;

/** Number of renewal intervals in one step, which leaves time for a roll call after the detection. */
const STEP_INTERVALS = 7;

/** The actions on one node. */
const ACTIONS = [
  "keeps renewing",
  "changes sides",
  "restarts from disk",
  "crashes and is replaced",
  "closes",
  "gets a new neighbor",
  "writes a later value",
] as const;

type Step = readonly [index: number, action: (typeof ACTIONS)[number]];

/** Checks every history of at most `depth` steps, the shortest first. */
export function searchRollCalls(depth: number): SearchResult {
  const queue: (readonly Step[])[] = [[]];
  for (const [position, path] of queue.entries()) {
    const cluster = new Cluster();
    for (const step of path) cluster.perform(step);
    // Nodes that have not acted yet have symmetric steps.
    const indexMax = Math.max(-1, ...path.map(([index]) => index)) + 1;
    const indexes = cluster.indexes.filter((index) => index <= indexMax || index >= 3);
    try {
      cluster.healAndCheck();
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      const steps = path.map(([index, action]) => `${String.fromCharCode(65 + index)}: ${action}`);
      return { states: position + 1, violation: { steps, message: error.message } };
    }
    if (path.length === depth) continue;
    // Only the passage of time can evict a value, so every full-length history ends with it.
    const actions = ACTIONS.slice(0, path.length === depth - 1 ? 1 : undefined).filter(
      (action) => action !== "writes a later value" || !cluster.hasLaterValue,
    );
    for (const index of indexes)
      for (const action of actions) queue.push([...path, [index, action]]);
  }
  return { states: queue.length };
}

/** One running process, and the members that it knows. */
interface Process {
  readonly id: string;
  readonly node: Node;
  isFar: boolean;
  readonly members: Map<string, MemberStatus>;
  /** The roll call in progress. */
  call?:
    | { ids: readonly string[]; answered: string[]; onEnd(ids: readonly string[]): void }
    | undefined;
}

class Cluster {
  hasLaterValue = false;
  readonly #slots: (Process | undefined)[] = [];
  #nowMs = 0;
  #startCount = 0;
  /** Whether a node has gone without the others hearing of it, so that they may hold the value. */
  #hasAbsentNode = false;

  constructor() {
    for (const id of ["a", "b", "c"]) this.#slots.push(this.#start(id, false));
    const { store } = this.#slots[0]!.node;
    store.set(KEY, 1, { expiry: store.expiryAfter(TTL_MS) });
    for (const process of this.#running) this.#join(process);
  }

  get indexes(): number[] {
    return [...this.#slots.keys()].filter((index) => this.#slots[index] !== undefined);
  }

  perform([index, action]: Step): void {
    const process = this.#slots[index]!;
    const { id, node, isFar } = process;
    const newId = `n${this.#startCount}`;
    if (action === "keeps renewing") return this.#passTime(process);
    if (action === "changes sides") return void (process.isFar = !isFar);
    if (action === "gets a new neighbor")
      return this.#join(this.#add(this.#slots.length, newId, isFar));
    if (action === "writes a later value") return this.#writeLaterValue(process);
    if (action === "closes") return this.#close(index);
    if (action === "crashes and is replaced") {
      this.#hasAbsentNode = true;
      return this.#join(this.#add(index, newId, isFar));
    }
    const restarted = this.#add(index, id, isFar);
    node.replica.commit();
    restarted.node.load(node.replica.deltaSince(new Map()));
    this.#join(restarted);
  }

  /** The specification: a sync never removes a value that any node still shows, and memory is freed. */
  healAndCheck(): void {
    const processes = this.#running;
    const shownKeys = KEYS.filter((key) =>
      processes.some(({ node }) => (node.store.ttlMs(key) ?? 0) > 2 * CLEANUP_MS),
    );
    for (const process of processes) process.isFar = false;
    for (const durationMs of [0, CLEANUP_MS, CLEANUP_MS]) {
      for (const { node } of processes) node.advance(durationMs);
      for (const from of processes) for (const to of processes) sync(from, to);
    }
    for (const { id, node } of processes)
      for (const key of shownKeys)
        assert(node.store.get(key) !== undefined, `a renewed value is lost on ${id}`);
    if (this.#hasAbsentNode) return;
    this.#passTime(undefined);
    for (const { id, node } of processes)
      assert.strictEqual(node.store.status.entries, 0, `${id} holds a value for no absent node`);
  }

  get #running(): Process[] {
    return this.#slots.filter((process) => process !== undefined);
  }

  #neighborsOf(process: Process): Process[] {
    return this.#running.filter((other) => other !== process && other.isFar === process.isFar);
  }

  #add(index: number, id: string, isFar: boolean): Process {
    return (this.#slots[index] = this.#start(id, isFar));
  }

  #start(id: string, isFar: boolean): Process {
    const members = new Map<string, MemberStatus>();
    const node = new Node(`writer${this.#startCount++}`, this.#nowMs, id, {
      peers: () => Array.from(members, ([peer, status]) => ({ id: peer, status })),
      hasJoined: () => true,
      catchUp: (ids, onEnd) => {
        process.call = { ids, answered: [], onEnd };
        this.#answerRollCall(process);
      },
    });
    const process: Process = { id, node, isFar, members };
    return process;
  }

  /** Performs the initial sync, and pushes the node's roster entry to its side. */
  #join(process: Process): void {
    const neighbors = this.#neighborsOf(process);
    for (const other of neighbors) {
      sync(other, process);
      setStatus(process, other.id, "alive");
      setStatus(other, process.id, "alive");
    }
    process.node.store.rollCall.enlist();
    process.node.store.publish(process.id);
    for (const other of neighbors) sync(process, other);
  }

  /** Pushes a new value to the writer's side, whose nodes do not push their new horizons. */
  #writeLaterValue(process: Process): void {
    const { node } = process;
    this.hasLaterValue = true;
    node.skewMs = HOUR_MS;
    node.store.set(LATER_KEY, 1, { expiry: node.store.expiryAfter(TTL_MS) });
    node.skewMs = 0;
    for (const other of this.#neighborsOf(process)) sync(process, other);
  }

  #close(index: number): void {
    const process = this.#slots[index]!;
    const neighbors = this.#neighborsOf(process);
    this.#hasAbsentNode ||= neighbors.length < this.#running.length - 1;
    process.node.store.removeFromRoster(process.id);
    for (const other of neighbors) {
      sync(process, other);
      setStatus(other, process.id, "left");
    }
    this.#slots[index] = undefined;
  }

  #passTime(renewing: Process | undefined): void {
    for (let interval = 1; interval <= STEP_INTERVALS; interval++) {
      for (const process of this.#running) {
        const liveIds = this.#neighborsOf(process).map(({ id }) => id);
        for (const id of liveIds)
          if (process.members.get(id) !== "alive") setStatus(process, id, "alive");
        for (const [id, status] of process.members)
          if (interval === DETECTION_INTERVALS && status === "alive" && !liveIds.includes(id))
            setStatus(process, id, "dead");
        this.#answerRollCall(process);
      }
      for (const key of KEYS) renewing?.node.store.touch(key, TTL_MS);
      for (const { node } of this.#running) node.advance(RENEWAL_INTERVAL_MS);
      this.#nowMs += RENEWAL_INTERVAL_MS;
    }
  }

  /** Collects the answers of a node's neighbors, and ends the roll call if no live member is silent. */
  #answerRollCall(process: Process): void {
    const { call, members } = process;
    if (call === undefined) return;
    const isAwaited = (id: string): boolean => call.ids.includes(id) && !call.answered.includes(id);
    for (const other of this.#neighborsOf(process).filter(({ id }) => isAwaited(id))) {
      sync(other, process);
      call.answered.push(other.id);
    }
    if (call.ids.some((id) => isAwaited(id) && members.get(id) === "alive")) return;
    process.call = undefined;
    call.onEnd(call.answered);
  }
}

function setStatus({ members, node }: Process, id: string, status: MemberStatus): void {
  members.set(id, status);
  node.store.rollCall.onMemberChange({ id, status });
  node.store.publish(id);
}

/** Syncs without tombstones, so that the receiver takes an evicted value for a deleted one. */
function sync({ node: from }: Process, { node: to }: Process): void {
  if (from === to) return;
  from.replica.commit();
  to.replica.commit();
  from.replica.dropTombstones();
  if (from.replica.digest !== to.replica.digest) to.merge(from.replyTo(to));
}
