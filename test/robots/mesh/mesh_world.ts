/**
 * Nodes of a mesh in virtual time that a test can talk to while time stands still.
 *
 * @module
 */
import { TimerQueue } from "../../../coordinator/workbench/clock/timer_queue.ts";
import { seededRandom } from "../../../robots/engine/random.ts";
import {
  MeshCore,
  type MeshCoreOptions,
  type MeshEnvironment,
} from "../../../robots/mesh/mesh_core.ts";
import { newGeneration } from "../../../robots/engine/life_number.ts";
import { MeshStore } from "../../../robots/mesh/mesh_store.ts";

const EPOCH_MS = Date.UTC(2026, 0);

export interface WorldNode {
  readonly core: MeshCore;
  readonly store: MeshStore;
  /** What it was told of the others: `r2 joined`, `agreed`. */
  readonly events: string[];
}

export class MeshWorld {
  nowMs = 0;
  /** How long a message takes. */
  latencyMs = 1;
  /** Bytes that each node has sent. */
  readonly sent = new Map<string, number>();
  /** Messages that were lost. */
  readonly lost: { readonly to: string; readonly bytes: Uint8Array }[] = [];
  /** Whether a message gets lost. */
  loses: (from: string, to: string, bytes: Uint8Array) => boolean = () => false;
  /** How far the wall clock of each node is ahead, milliseconds. */
  readonly aheadMs = new Map<string, number>();
  readonly random: () => number;
  readonly #nodes = new Map<string, WorldNode>();
  readonly #due = new TimerQueue();

  constructor(seed = "1") {
    this.random = seededRandom(seed);
  }

  /** Begins a life of a node, which ends an earlier one as kill -9 does. */
  begin(id: string, options: Partial<MeshCoreOptions> = {}, clockAheadMs = 0): WorldNode {
    this.kill(id);
    this.aheadMs.set(id, clockAheadMs);
    const wallMs = (): number => EPOCH_MS + this.nowMs + this.aheadMs.get(id)!;
    const events: string[] = [];
    const liveAs = (generation: number, outlived?: MeshCore): MeshCore =>
      new MeshCore(
        { id, generation, peers: [...this.#nodes.keys()], ...options, outlived },
        environment,
      );
    const environment: MeshEnvironment = {
      nowMs: () => this.nowMs,
      wallMs,
      random: this.random,
      after: (delayMs, action) => this.after(delayMs, action),
      send: (to, bytes) => this.#send(id, to, bytes),
      changed: (kind, member) => {
        events.push(`${member.id} ${kind}`);
        store?.memberChanged(member.id);
      },
      durable: (done) => done(),
      agreed: () => void (events.includes("agreed") || events.push("agreed")),
      keysChanged: (keys) => store?.keysChanged(keys),
      inherited: (isKnown) => store?.inherit(isKnown),
      outlived: (generation) => {
        events.push(`outlived by ${generation}`);
        core.stop();
        core = liveAs(newGeneration(wallMs(), this.random, generation), core);
        store?.attach(core);
      },
    };
    let core = liveAs(newGeneration(wallMs(), this.random));
    let store: MeshStore | undefined;
    store = new MeshStore(core);
    const node = {
      get core() {
        return core;
      },
      store,
      events,
    };
    this.#nodes.set(id, node);
    return node;
  }

  kill(id: string): void {
    this.#nodes.get(id)?.core.stop();
    this.#nodes.delete(id);
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.#due.nextNs <= endMs) {
      this.nowMs = this.#due.nextNs;
      this.#due.take(endMs)!();
    }
    this.nowMs = endMs;
  }

  /** Passes time until something holds; returns how long that took, and fails after `maxMs`. */
  until(holds: () => boolean, maxMs = 60_000): number {
    const beganMs = this.nowMs;
    while (!holds()) {
      if (this.nowMs - beganMs > maxMs) throw new Error(`it does not hold after ${maxMs} ms`);
      this.pass(10);
    }
    return this.nowMs - beganMs;
  }

  after(delayMs: number, action: () => void): () => void {
    return this.#due.add(this.nowMs + delayMs, action);
  }

  #send(from: string, to: string, bytes: Uint8Array): void {
    this.sent.set(from, (this.sent.get(from) ?? 0) + bytes.length);
    if (this.loses(from, to, bytes)) {
      this.lost.push({ to, bytes });
      return;
    }
    this.after(this.latencyMs, () => this.#nodes.get(to)?.core.receive(bytes));
  }
}
