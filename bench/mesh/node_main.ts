/**
 * Child process that runs one node of a mesh benchmark. The parent calls the methods of
 * {@linkcode NodeCommands} over IPC. All timestamps come from {@linkcode machineNowMs}.
 *
 * @module
 */
import { flushCompileCache } from "node:module";
import { setImmediate } from "node:timers/promises";
import { sleep } from "../../lib/platform/deadline.ts";
import { serve } from "../peer.ts";
import { cpuMs as processCpuMs } from "../proc.ts";
import { indexOfKey, isValueAt, keyAt, type KeyRange, valueAt } from "./dataset.ts";
import { liveBytes, machineNowMs, StallMeter } from "./meters.ts";
import type { Entry, OpenStore, Store, StoreOptions } from "./stores/store.ts";

export type StoreName = keyof typeof STORES;
export type { NodeCommands };

/** The schedule of a writer. */
export type Pace =
  /** Batches at full speed, with or without waiting for the store's backpressure signal. */
  | { readonly kind: "throttled" | "flood" }
  | { readonly kind: "single"; readonly intervalMs: number };

const BATCH_SIZE = 100;

/** Each process loads only its own store. */
const STORES = {
  mesh: async () => (await import("./stores/mesh.ts")).openMesh,
  Yjs: async () => (await import("./stores/yjs.ts")).openYjs,
  Redis: async () => (await import("./stores/redis.ts")).openRedis,
  "bare TCP": async () => (await import("./stores/bare_tcp.ts")).openBareTcp,
};

class NodeCommands {
  #openStore!: OpenStore;
  #store!: Store;
  #stallMeter!: StallMeter;
  #writeTimesMs: number[] = [];
  #arrivalTimesMs = new Float64Array();
  #arrival = Promise.withResolvers<number>();

  async load(name: StoreName): Promise<void> {
    this.#openStore = await STORES[name]();
    // Node would write the cache on exit, but this process is killed.
    flushCompileCache();
  }

  /** Returns the node's address once it has all existing data. */
  async open(options: StoreOptions): Promise<string> {
    this.#store = await this.#openStore(options);
    return this.#store.address;
  }

  /** Writes `range`. Single writes begin at `startMs`. */
  async write(range: KeyRange, pace: Pace, startMs: number): Promise<void> {
    for (let passesLeft = (range.passes ?? 1) - 1; passesLeft >= 0; passesLeft--)
      await this.#writePass(range, pace, startMs, passesLeft);
  }

  async #writePass(
    range: KeyRange,
    pace: Pace,
    startMs: number,
    passesLeft: number,
  ): Promise<void> {
    const { first, count } = range;
    const batchSize = pace.kind === "single" ? 1 : BATCH_SIZE;
    this.#writeTimesMs = [];
    for (let done = 0; done < count; done += batchSize) {
      if (pace.kind === "single")
        await sleep(Math.max(0, startMs + done * pace.intervalMs - machineNowMs()));
      const nowMs = machineNowMs();
      const batch: Entry[] = [];
      for (let i = done; i < Math.min(count, done + batchSize); i++) {
        batch.push([keyAt(first + i), valueAt(first + i, range, passesLeft)]);
        this.#writeTimesMs.push(nowMs);
      }
      this.#store.write(batch);
      await (pace.kind === "throttled" ? this.#store.writable() : setImmediate());
    }
  }

  async delete({ first, count }: KeyRange): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.#store.delete!(keyAt(first + i));
      if (i % BATCH_SIZE === 0) await this.#store.writable();
    }
  }

  /**
   * Starts recording when each key of `range` next changes. If the range is written several times,
   * only the arrival of a key's final value counts.
   */
  watch(range: KeyRange): void {
    const { first, count, passes = 1 } = range;
    const finalValues =
      passes > 1 ? Array.from({ length: count }, (_, i) => valueAt(first + i, range)) : undefined;
    this.#arrivalTimesMs = new Float64Array(count);
    this.#arrival = Promise.withResolvers();
    let missing = count;
    const unsubscribe = this.#store.subscribe((key) => {
      const offset = indexOfKey(key) - first;
      if (this.#arrivalTimesMs[offset] !== 0) return;
      if (finalValues && this.#store.get(key) !== finalValues[offset]) return;
      this.#arrivalTimesMs[offset] = machineNowMs();
      if (--missing > 0) return;
      unsubscribe();
      this.#arrival.resolve(machineNowMs());
    });
  }

  /** Returns the time at which the last watched key changed. */
  arrival(): Promise<number> {
    return this.#arrival.promise;
  }

  /** Returns a timestamp for each key of the latest pass of `write` and the latest `watch`. */
  times(): { writtenMs: number[]; arrivedMs: number[] } {
    return { writtenMs: this.#writeTimesMs, arrivedMs: [...this.#arrivalTimesMs] };
  }

  /** Returns how many keys of `range` have the correct value. */
  async countCorrect(range: KeyRange): Promise<number> {
    let correct = 0;
    for (let i = range.first; i < range.first + range.count; i++) {
      if (isValueAt(i, range, this.#store.get(keyAt(i)))) correct += 1;
      // Keep answering failure detection probes.
      if (i % BATCH_SIZE === 0) await setImmediate();
    }
    return correct;
  }

  snapshot(): Promise<void> {
    return this.#store.snapshot!();
  }

  close(): Promise<void> {
    return this.#store.close!();
  }

  /** Returns whether the node knows `count` live members, or has no member list. */
  hasMembers(count: number): boolean {
    return (this.#store.membership?.size() ?? count) === count;
  }

  failure(id: string): Promise<void> {
    return this.#store.membership!.failure(id);
  }

  block(addresses: readonly string[]): void {
    this.#store.membership!.block(addresses);
  }

  /** Returns the CPU time used so far. May be called before `open`. */
  cpuMs(): number {
    const serverPid = this.#store?.serverPid;
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000 + (serverPid === undefined ? 0 : processCpuMs(serverPid));
  }

  liveBytes(): number {
    return liveBytes();
  }

  startStallMeter(): void {
    this.#stallMeter = new StallMeter();
  }

  stopStallMeter(): number {
    return this.#stallMeter.stop();
  }
}

const commands: Record<keyof NodeCommands, (...args: never[]) => unknown> = new NodeCommands();

serve(async ({ method, args }: { method: keyof NodeCommands; args: never[] }) => ({
  result: await commands[method](...args),
}));
