/**
 * Compares every collection with a plain model, through the public API and with thousands of keys.
 * docs/contributing/mesh_simulation.md lists the sizes that this test must cross.
 */
import assert from "node:assert/strict";
import { describe, test } from "vitest";

import { randomize } from "../../lib/faults/corruption.ts";
import { type Random, randomBelow, seededRandom, shuffle } from "../../lib/random.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { NIGHTLY, seedFor, seeds } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { type CollectionModel, type Listener, MODELS } from "./collection_models.ts";
import { DIR } from "./scenarios.ts";

/**
 * Updates and checks happen at multiples of this interval, and deadlines fall well between them. The
 * expected results then do not depend on network delays.
 */
const TICK_MS = 1000;

/** Whole ticks in a TTL. The longest outlasts most runs. */
const TTL_TICKS = [0, 1, 3, 5, 5, 20, 60];

/** The numbers of keys. The larger one makes the indexes split their blocks. */
const KEY_COUNT_SMALL = 300;
const KEY_COUNT_LARGE = 2600;

/** The share of the keys that each burst of a round writes, and the length of its values. */
const BURSTS = [
  [0.01, 100],
  [0.05, 20],
  [0.2, 0],
  [0.9, 0],
] as const;

/** One further burst per run has values that are too large to buffer, and to push at once. */
const LARGE_BURST = [0.15, 3000] as const;

/** Reads apply the changes that the indexes have buffered, so frequent reads would hide bugs. */
const READ_PROBABILITY = 0.1;

/** Text that hardly compresses. */
const NOISE = Buffer.from(randomize(new Uint8Array(100_000), seededRandom("1"))).toString("base64");

describe.each(Object.keys(MODELS))("%s", (name) => {
  const expectMatch = (seed: string, keyCount: number): Promise<void> =>
    simulateMesh((sim) => new ModelRun(sim, name, seed, keyCount).run(), { seed });

  test.each(seeds(1, 20))("reads and events match the model with seed %s", async (seed) => {
    await expectMatch(seed, KEY_COUNT_SMALL);
    await expectMatch(seed, KEY_COUNT_LARGE);
  });

  test("reads and events match the model with 30,000 keys", NIGHTLY, () =>
    expectMatch(seedFor("huge"), 30_000),
  );
});

class ModelRun {
  readonly #sim: MeshSimulation;
  readonly #random: Random;
  /** The collection under test, and another one that shares the node's indexes with it. */
  readonly #models: readonly [CollectionModel, CollectionModel];
  readonly #nodes = new Map<Mesh, Follower[]>();
  readonly #keyCount: number;
  #serial = 0;

  constructor(sim: MeshSimulation, name: string, seed: string, keyCount: number) {
    this.#keyCount = keyCount;
    this.#sim = sim;
    this.#random = seededRandom(`${name}:${seed}`);
    const other = this.#pick(Object.keys(MODELS).filter((each) => each !== name));
    this.#models = [MODELS[name]!(), MODELS[other]!()];
  }

  async run(): Promise<void> {
    await this.#start(["a", "b"]);
    await this.#round();
    this.#write(this.#models[0], this.#pick(this.#meshes), ...LARGE_BURST);
    await this.#tick(0);
    await this.#start(["late"]);
    await this.#round();

    const absent = this.#pick(this.#meshes);
    await this.#stop([absent]);
    await this.#round();
    await this.#start([absent.id]);

    await this.#stop(this.#meshes);
    await this.#start(["a", "b"]);
    await this.#sim.sleep(Math.max(...TTL_TICKS) * TICK_MS);
    await this.#tick(1);
  }

  get #meshes(): Mesh[] {
    return [...this.#nodes.keys()];
  }

  /** Makes every kind of update in random order, one per tick. */
  async #round(): Promise<void> {
    const [model, other] = this.#models;
    const random = this.#random;
    const someKeys = (): string[] => this.#keys(randomBelow(random, this.#keyCount / 2));
    const touch = (mesh: Mesh): void => {
      for (const key of someKeys()) model.touch?.(mesh, key, this.#ttlMs(this.#pick(TTL_TICKS)));
    };
    const updates: ((mesh: Mesh) => void)[] = [
      ...BURSTS.map((burst) => (mesh: Mesh) => this.#write(model, mesh, burst[0], burst[1])),
      (mesh) => this.#write(other, mesh, 0.1, 0),
      touch,
      touch,
      (mesh) => someKeys().forEach((key) => model.delete?.(mesh, key)),
      (mesh) => model.trim?.(mesh, random()),
      (mesh) => this.#pick([model, other]).clear?.(mesh),
    ];
    for (const update of shuffle(updates, random)) {
      update(this.#pick(this.#meshes));
      await this.#tick(READ_PROBABILITY);
    }
    await this.#tick(1);
  }

  #write(model: CollectionModel, mesh: Mesh, share: number, paddingLength: number): void {
    const random = this.#random;
    const rival = model.allowsConcurrency ? this.#pick(this.#meshes) : mesh;
    const usualTicks = this.#pick(TTL_TICKS);
    // With one TTL for most keys, a single sweep has to process all of them.
    const usualMs = random() < 0.5 ? this.#ttlMs(usualTicks) : undefined;
    const drawTtlMs = (): number | undefined => {
      if (random() < 0.7) return usualMs ?? this.#ttlMs(usualTicks);
      return random() < 0.3 ? undefined : this.#ttlMs(this.#pick(TTL_TICKS));
    };
    for (const key of this.#keys(Math.ceil(share * this.#keyCount))) {
      const start = randomBelow(random, NOISE.length - paddingLength);
      const padding = NOISE.slice(start, start + paddingLength);
      const serial = ++this.#serial;
      for (const writer of rival !== mesh && random() < 0.2 ? [mesh, rival] : [mesh])
        model.write(writer, { key, serial, padding, ttlMs: drawTtlMs() });
    }
  }

  async #start(ids: readonly string[]): Promise<void> {
    const start = async (id: string): Promise<void> => {
      const mesh = await this.#sim.open(id, { dir: DIR, seeds: ["a", "b"] });
      const followers = this.#models.map((model) => new Follower(mesh, model));
      this.#nodes.set(mesh, followers);
      await mesh.joined();
    };
    await Promise.all(ids.map(start));
    await this.#settle();
  }

  async #stop(meshes: readonly Mesh[]): Promise<void> {
    for (const mesh of meshes) {
      this.#nodes.delete(mesh);
      for (const model of this.#models) model.onStop?.(mesh);
      await mesh.flush();
      if (this.#random() < 0.5) await mesh.close();
      else this.#sim.powerCut(mesh.id);
    }
    await this.#settle();
  }

  /** Waits until the nodes have noticed a start or a stop, and checks all of them. */
  async #settle(): Promise<void> {
    const meshes = this.#meshes;
    await this.#sim.until(() => meshes.every((mesh) => mesh.status().alive === meshes.length - 1));
    await Promise.all(meshes.map((mesh) => mesh.replicated()));
    await this.#tick(1);
  }

  /** Waits for the next tick, and checks the events of all nodes and the reads of some. */
  async #tick(readProbability: number): Promise<void> {
    const nowMs = this.#sim.nowMs();
    await this.#sim.sleep((Math.round(nowMs / TICK_MS) + 1) * TICK_MS - nowMs);
    const [first] = this.#meshes;
    if (first === undefined) return;
    for (const [index, model] of this.#models.entries()) {
      const expected = model.advanceTo(first.nowMs());
      for (const followers of this.#nodes.values()) {
        followers[index]!.checkEvents(expected);
        if (this.#random() < readProbability) followers[index]!.checkReads(expected, this.#random);
      }
    }
  }

  /** Returns distinct keys, which are either consecutive or scattered. */
  #keys(count: number): string[] {
    const first = randomBelow(this.#random, this.#keyCount);
    const stride = this.#pick([1, 7, 1013]);
    return Array.from({ length: count }, (_, i) => String((first + i * stride) % this.#keyCount));
  }

  #ttlMs(ticks: number): number {
    return Math.round((ticks + 0.5 + 0.4 * this.#random()) * TICK_MS);
  }

  #pick<T>(items: readonly T[]): T {
    return items[randomBelow(this.#random, items.length)]!;
  }
}

/** Checks one collection on one node. */
class Follower {
  readonly #mesh: Mesh;
  readonly #model: CollectionModel;
  /** The entries according to the events. */
  readonly #reported: Map<string, unknown>;
  readonly #changes: Parameters<Listener>[0][] = [];
  /** A node that catches up cannot tell why a key has disappeared during its absence. */
  #hasCaughtUp = false;

  constructor(mesh: Mesh, model: CollectionModel) {
    const view = model.view(mesh);
    this.#mesh = mesh;
    this.#model = model;
    this.#reported = new Map(view.entries());
    view.onChange((change) => void this.#changes.push(change));
  }

  /** Checks the events since the last call, without reading from the node. */
  checkEvents(expected: ReadonlyMap<string, unknown>): void {
    const { deleted, reportsRemovals } = this.#model;
    const reported = this.#reported;
    for (const { kind, key, value } of this.#changes.splice(0)) {
      if (kind === "set") {
        if (!reportsRemovals) this.#expect("repeated append", key, reported.has(key), false);
        reported.set(key, value);
        continue;
      }
      const existed = reported.delete(key);
      if (!this.#hasCaughtUp) continue;
      this.#expect("existence before the removal", key, existed, true);
      this.#expect("event kind", key, kind, deleted.has(key) ? "delete" : "expire");
    }
    this.#hasCaughtUp = true;
    for (const [key, value] of expected) this.#expect("last event", key, reported.get(key), value);
    if (reportsRemovals) this.#expect("size", "the events", reported.size, expected.size);
  }

  checkReads(expected: ReadonlyMap<string, unknown>, random: Random): void {
    const view = this.#model.view(this.#mesh);
    const sorted = [...expected.keys()].sort();
    this.#expect("size", "the collection", view.size, expected.size);
    for (const prefix of ["", String(randomBelow(random, 100))]) {
      const keys = sorted.values().filter((key) => key.startsWith(prefix));
      for (const [key, value] of view.entries({ prefix })) {
        this.#expect("next key", "the iteration", key, keys.next().value);
        this.#expect("listed value", key, value, expected.get(key));
      }
      this.#expect("next key", "the iteration", undefined, keys.next().value);
    }
    if (view.get === undefined) return;
    const sample = Array.from({ length: 100 }, () => String(randomBelow(random, KEY_COUNT_SMALL)));
    for (const key of [...sample, ...sorted.filter(() => random() < 0.1)])
      this.#expect("value", key, view.get(key), expected.get(key));
  }

  /** Compares two values. Vitest's `expect` is too slow for millions of calls. */
  #expect(property: string, subject: string, actual: unknown, expected: unknown): void {
    if (actual === expected) return;
    const place = `${this.#model.constructor.name} on node ${this.#mesh.id}`;
    assert.equal(actual, expected, `${place}: wrong ${property} of ${subject}`);
  }
}
