/**
 * A simulated network of mesh nodes. Tests advance its virtual clock manually.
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
import { newGeneration } from "../../../robots/engine/generation.ts";
import { MeshStore } from "../../../robots/mesh/mesh_store.ts";

const EPOCH_MS = Date.UTC(2026, 0);

export interface WorldNode {
  readonly core: MeshCore;
  readonly store: MeshStore;
  /** Events emitted by the node, such as `r2 joined` or `synced`. */
  readonly events: string[];
}

export class MeshWorld {
  nowMs = 0;
  /** One-way message latency. */
  latencyMs = 1;
  /** Bytes that each node has sent. */
  readonly sent = new Map<string, number>();
  /** Dropped messages, kept so that tests can replay them. */
  readonly dropped: { readonly to: string; readonly bytes: Uint8Array }[] = [];
  /** Decides whether to drop a message. */
  shouldDrop: (from: string, to: string, bytes: Uint8Array) => boolean = () => false;
  /** Wall clock offset of each node, in milliseconds. */
  readonly aheadMs = new Map<string, number>();
  readonly random: () => number;
  readonly #nodes = new Map<string, WorldNode>();
  readonly #timers = new TimerQueue();

  constructor(seed = "1") {
    this.random = seededRandom(seed);
  }

  /** Starts or restarts a node. If the node is already running, it is killed first. */
  start(id: string, options: Partial<MeshCoreOptions> = {}, clockAheadMs = 0): WorldNode {
    this.kill(id);
    this.aheadMs.set(id, clockAheadMs);
    const wallMs = (): number => EPOCH_MS + this.nowMs + this.aheadMs.get(id)!;
    const events: string[] = [];
    const createCore = (generation: number, previous?: MeshCore): MeshCore =>
      new MeshCore(
        { id, generation, peers: [...this.#nodes.keys()], ...options, previous },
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
      persist: (done) => done(),
      synced: () => void (events.includes("synced") || events.push("synced")),
      keysChanged: (keys) => store?.keysChanged(keys),
      inherited: (isReplicated) => store?.inherit(isReplicated),
      superseded: (generation) => {
        events.push(`superseded by ${generation}`);
        core.stop();
        core = createCore(newGeneration(wallMs(), this.random, generation), core);
        store?.attach(core);
      },
    };
    let core = createCore(newGeneration(wallMs(), this.random));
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

  advance(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.#timers.nextNs <= endMs) {
      this.nowMs = this.#timers.nextNs;
      this.#timers.take(endMs)!();
    }
    this.nowMs = endMs;
  }

  /** Advances time until `condition` is true and returns the elapsed time. Throws after `maxMs`. */
  until(condition: () => boolean, maxMs = 60_000): number {
    const startMs = this.nowMs;
    while (!condition()) {
      if (this.nowMs - startMs > maxMs) throw new Error(`condition not met within ${maxMs} ms`);
      this.advance(10);
    }
    return this.nowMs - startMs;
  }

  after(delayMs: number, action: () => void): () => void {
    return this.#timers.add(this.nowMs + delayMs, action);
  }

  #send(from: string, to: string, bytes: Uint8Array): void {
    this.sent.set(from, (this.sent.get(from) ?? 0) + bytes.length);
    if (this.shouldDrop(from, to, bytes)) {
      this.dropped.push({ to, bytes });
      return;
    }
    this.after(this.latencyMs, () => this.#nodes.get(to)?.core.receive(bytes));
  }
}
