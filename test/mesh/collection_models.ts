/**
 * A plain model of each collection. A model applies an update to both itself and a real node, and
 * assumes that the node has received all earlier updates.
 *
 * @module
 */
import assert from "node:assert/strict";

import type { Change, MergedMap, Mesh, MeshMap } from "../../mesh/mod.ts";

export type Listener = (change: Pick<Change, "kind" | "key" | "value">) => void;

/** The reads and events of any collection, in the shape of a map. */
export interface CollectionView {
  readonly size: number;
  get?(key: string): unknown;
  entries(options?: { readonly prefix: string }): Iterable<readonly [string, unknown]>;
  onChange(listener: Listener): unknown;
}

/** The arguments of a write. Each collection uses those that apply to it. */
export interface ModelWrite {
  readonly key: string;
  /** Increases with each write, except that concurrent writes to a key share it. */
  readonly serial: number;
  readonly padding: string;
  readonly ttlMs: number | undefined;
}

/** One of a key's concurrent values or contributions. */
interface Part<V> {
  value: V;
  deadlineMs: number;
  readonly writer: Mesh;
}

export abstract class CollectionModel<V = unknown> {
  /** Whether the model can predict the result of concurrent writes. */
  readonly allowsConcurrency: boolean = true;
  readonly reportsRemovals: boolean = true;
  /** The keys that have been deleted since they were last written. */
  readonly deleted = new Set<string>();
  /** The unexpired parts of each key, newest first. The key that was written last comes last. */
  protected readonly parts = new Map<string, Part<V>[]>();

  abstract view(mesh: Mesh): CollectionView;
  abstract write(mesh: Mesh, write: ModelWrite): void;
  touch?(mesh: Mesh, key: string, ttlMs: number): void;
  delete?(mesh: Mesh, key: string): void;
  clear?(mesh: Mesh): void;
  /** Shrinks the collection to about `share` of its size. */
  trim?(mesh: Mesh, share: number): void;
  onStop?(mesh: Mesh): void;

  /** Drops what has expired, and returns the remaining entries. */
  advanceTo(nowMs: number): Map<string, V> {
    const entries = new Map<string, V>();
    for (const [key, parts] of this.parts) {
      const unexpired = parts.filter(({ deadlineMs }) => deadlineMs > nowMs);
      if (unexpired.length < parts.length) this.#replace(key, unexpired);
      if (unexpired.length > 0) entries.set(key, this.combine(unexpired));
    }
    return entries;
  }

  protected combine(parts: readonly Part<V>[]): V {
    return parts[0]!.value;
  }

  protected partsOf(key: string): Part<V>[] {
    return this.parts.get(key) ?? [];
  }

  protected put(key: string, part: Part<V>, others: readonly Part<V>[] = []): void {
    this.deleted.delete(key);
    this.parts.delete(key);
    this.parts.set(key, [part, ...others]);
  }

  /** Removes the parts of a key that `mesh` may delete, and returns whether there were any. */
  protected remove(mesh: Mesh, key: string): boolean {
    const kept = this.partsOf(key).filter((part) => !this.canRemove(mesh, part));
    if (kept.length === this.partsOf(key).length) return false;
    this.#replace(key, kept);
    this.deleted.add(key);
    return true;
  }

  protected removeOldest(mesh: Mesh, count = Infinity): void {
    for (const key of this.parts.keys().take(count)) this.remove(mesh, key);
  }

  protected canRemove(_mesh: Mesh, _part: Part<V>): boolean {
    return true;
  }

  #replace(key: string, parts: Part<V>[]): void {
    if (parts.length > 0) this.parts.set(key, parts);
    else this.parts.delete(key);
  }
}

/** Creates an empty model of each kind of collection. */
export const MODELS: Readonly<Record<string, () => CollectionModel>> = {
  "default map": () => new MapModel(""),
  "trimmed map": () => new TrimmedMapModel("trimmed"),
  "ephemeral map": () => new EphemeralMapModel("ephemeral"),
  "sum map": () => new MergedMapModel((mesh) => mesh.map("sum", { merge: "sum" }), add),
  "max map": () => new MergedMapModel((mesh) => mesh.map("max", { merge: "max" }), Math.max),
  "custom map": () => new MergedMapModel((mesh) => mesh.map("custom", { merge: union }), union),
  counters: () => new CountersModel(),
  set: () => new SetModel(),
  log: () => new LogModel(),
};

/** More names than the mesh keeps in its cache of unused collections. */
const COUNTER_NAMES = Array.from({ length: 300 }, (_, i) => String(i)).sort();

/** More than a map's `sizeBytes` counts for an entry apart from its value. */
const ENTRY_OVERHEAD_BYTES_MAX = 1100;

class MapModel extends CollectionModel<string> {
  protected readonly isEphemeral: boolean = false;
  protected readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  view(mesh: Mesh): CollectionView {
    if (this.name !== "") return mesh.map<string>(this.name);
    return {
      size: mesh.size,
      get: (key) => mesh.get(key),
      entries: (options) => mesh.entries(options),
      onChange: (listener) => mesh.on("change", listener),
    };
  }

  write(mesh: Mesh, { key, serial, padding, ttlMs }: ModelWrite): void {
    const value = `${serial} ${padding}`;
    const options = this.isEphemeral ? { ephemeral: true } : { ttlMs };
    // Concurrent writes differ only in their TTL, so the model need not know which one wins.
    const kept = this.partsOf(key).filter(
      (part) => part.value === value || !this.canRemove(mesh, part),
    );
    this.put(key, partOf(mesh, value, options.ttlMs), kept);
    this.#map(mesh).set(key, value, options);
  }

  override touch(mesh: Mesh, key: string, ttlMs: number): void {
    for (const part of this.partsOf(key))
      part.deadlineMs = Math.max(part.deadlineMs, mesh.nowMs() + ttlMs);
    assert.equal(this.#map(mesh).touch(key, { ttlMs }), this.parts.has(key));
  }

  override delete(mesh: Mesh, key: string): void {
    assert.equal(this.#map(mesh).delete(key), this.remove(mesh, key));
  }

  override clear(mesh: Mesh): void {
    this.removeOldest(mesh);
    this.#map(mesh).clear();
  }

  #map(mesh: Mesh): Mesh | MeshMap {
    return this.name === "" ? mesh : mesh.map(this.name);
  }
}

class TrimmedMapModel extends MapModel {
  override readonly allowsConcurrency = false;

  override trim(mesh: Mesh, share: number): void {
    const map = mesh.map(this.name);
    const sizeBytesMax = share * map.sizeBytes;
    const count = map.trim({ sizeBytesMax }).length;
    const spareBytes = sizeBytesMax - map.sizeBytes;
    assert(spareBytes >= 0, "trim() deleted too little");
    if (count === 0) return;
    const lastDeleted = this.combine([...this.parts.values()][count - 1]!);
    assert(spareBytes < lastDeleted.length + ENTRY_OVERHEAD_BYTES_MAX, "trim() deleted too much");
    this.removeOldest(mesh, count);
  }
}

class EphemeralMapModel extends MapModel {
  protected override readonly isEphemeral = true;

  override onStop(mesh: Mesh): void {
    this.removeOldest(mesh);
  }

  protected override canRemove(mesh: Mesh, { writer }: Part<string>): boolean {
    return writer === mesh;
  }
}

class MergedMapModel extends CollectionModel<number> {
  readonly #open: (mesh: Mesh) => MergedMap<number>;
  readonly #merge: (a: number, b: number) => number;

  constructor(open: (mesh: Mesh) => MergedMap<number>, merge: (a: number, b: number) => number) {
    super();
    this.#open = open;
    this.#merge = merge;
  }

  view(mesh: Mesh): CollectionView {
    return this.#open(mesh);
  }

  write(mesh: Mesh, { key, serial, ttlMs }: ModelWrite): void {
    const value = serial % 997;
    const parts = this.partsOf(key);
    const contribution = parts.find(({ writer, deadlineMs }) =>
      ttlMs === undefined ? deadlineMs === Infinity : deadlineMs < Infinity && writer === mesh,
    );
    if (contribution === undefined) this.put(key, partOf(mesh, value, ttlMs), parts);
    else contribution.value = this.#merge(contribution.value, value);
    this.#open(mesh).add(key, value, { ttlMs });
  }

  override delete(mesh: Mesh, key: string): void {
    assert.equal(this.#open(mesh).delete(key), this.remove(mesh, key));
  }

  override clear(mesh: Mesh): void {
    this.removeOldest(mesh);
    this.#open(mesh).clear();
  }

  protected override combine(parts: readonly Part<number>[]): number {
    return parts.map(({ value }) => value).reduce((a, b) => this.#merge(a, b));
  }
}

/** Each key is the name of a counter. */
class CountersModel extends CollectionModel<number> {
  view(mesh: Mesh): CollectionView {
    const entries = COUNTER_NAMES.map((name) => [name, mesh.counter(name).value] as const).filter(
      ([, value]) => value !== 0,
    );
    return {
      size: entries.length,
      entries: listerOf(entries),
      onChange: (listener) =>
        COUNTER_NAMES.map((key) =>
          mesh.counter(key).onChange((value) => listener({ kind: "set", key, value })),
        ),
    };
  }

  write(mesh: Mesh, { key, serial }: ModelWrite): void {
    const name = COUNTER_NAMES[Number(key) % COUNTER_NAMES.length]!;
    this.put(name, partOf(mesh, (this.partsOf(name)[0]?.value ?? 0) + serial));
    mesh.counter(name).add(serial);
  }
}

class SetModel extends CollectionModel<true> {
  view(mesh: Mesh): CollectionView {
    const set = mesh.valueSet<string>("set");
    return {
      size: set.size,
      get: (key) => set.has(key) || undefined,
      entries: listerOf(Array.from(set.values(), (key) => [key, true])),
      onChange: (listener) =>
        set.onChange((key, isPresent) =>
          listener({ kind: isPresent ? "set" : "delete", key, value: isPresent || undefined }),
        ),
    };
  }

  write(mesh: Mesh, { key }: ModelWrite): void {
    this.put(key, partOf(mesh, true));
    mesh.valueSet("set").add(key);
  }

  override delete(mesh: Mesh, key: string): void {
    assert.equal(mesh.valueSet("set").delete(key), this.remove(mesh, key));
  }

  override clear(mesh: Mesh): void {
    this.removeOldest(mesh);
    mesh.valueSet("set").clear();
  }
}

/** Each entry is a key and a value. The keys sort in the order of the appends. */
class LogModel extends CollectionModel<string> {
  override readonly allowsConcurrency = false;
  override readonly reportsRemovals = false;

  view(mesh: Mesh): CollectionView {
    const log = mesh.log<[string, string]>("log");
    // Let `get` read in arrival order, which has an index of its own.
    const arrivals = Array.from(log.entries({ after: "" }), ({ value }) => value);
    const byKey = new Map(arrivals);
    assert.equal(arrivals.length, log.size);
    return {
      size: log.size,
      get: (key) => byKey.get(key),
      entries: listerOf(Array.from(log.entries(), ({ value }) => value)),
      onChange: (listener) =>
        log.onAppend(({ value: [key, value] }) => listener({ kind: "set", key, value })),
    };
  }

  write(mesh: Mesh, { serial, padding, ttlMs }: ModelWrite): void {
    const key = String(serial).padStart(9, "0");
    this.put(key, partOf(mesh, padding, ttlMs));
    mesh.log("log").append([key, padding], { ttlMs });
  }

  override trim(mesh: Mesh, share: number): void {
    const maxLength = Math.floor(share * this.parts.size);
    const count = this.parts.size - maxLength;
    assert.equal(mesh.log("log").trim({ maxLength }), count);
    this.removeOldest(mesh, count);
  }
}

function partOf<V>(writer: Mesh, value: V, ttlMs = Infinity): Part<V> {
  return { value, deadlineMs: writer.nowMs() + ttlMs, writer };
}

function listerOf(entries: readonly (readonly [string, unknown])[]): CollectionView["entries"] {
  return (options) => entries.filter(([key]) => key.startsWith(options?.prefix ?? ""));
}

function add(a: number, b: number): number {
  return a + b;
}

function union(a: number, b: number): number {
  return a | b;
}
