/**
 * Adapts every collection type of the mesh to one interface that stores integers under keys.
 *
 * @module
 */
import type { MergedMap, Mesh, MeshCounter, MeshLog, MeshMap, MeshSet } from "../../../mesh/mod.ts";
import type { CollectionName } from "./history.ts";

export interface Collection {
  /** Returns all durable values of a key. */
  read(key: string): number[];
  /** @param paddingBytes Extra size of the stored value. Only plain maps use it. */
  write(key: string, value: number, paddingBytes: number): void;
  delete?(key: string): void;
  clear?(): void;
  size?(): number;
  /** Returns the visible value of each key. */
  entries(): Iterable<readonly [key: string, value: unknown]>;
  /** Subscribes to changes of {@linkcode entries}. A removed key has the value `undefined`. */
  watch(listener: (key: string, value: unknown) => void): void;
}

/** The key under which a counter or a log is read and written. */
export const ONLY_KEY = "all";

/** An interface, so that the compiler checks that the mesh accepts interfaces as value types. */
interface Padded {
  readonly value: number;
  readonly padding: string;
}

interface SetElement {
  readonly key: string;
  readonly nested: { readonly x: number; readonly y: number };
}

/** A value in a plain map. Only ephemeral values are strings. */
type Stored = Padded | Uint8Array | string;

export function openCollections(mesh: Mesh): Readonly<Record<CollectionName, Collection>> {
  return {
    hot: adaptMap(mesh.map<Stored>("hot")),
    unique: adaptDefaultMap(mesh),
    bulk: adaptMap(mesh.map<Stored>("bulk")),
    // A counter and a sum map must be independent even if they have the same name.
    counter: adaptCounter(mesh.counter("sum")),
    sum: adaptMergedMap(mesh.map("sum", { merge: "sum" })),
    max: adaptMergedMap(mesh.map("max", { merge: "max" })),
    flags: adaptMergedMap(mesh.map<number>("flags", { merge: (a, b) => a | b })),
    set: adaptSet(mesh.valueSet<SetElement>("set")),
    log: adaptLog(mesh.log<number>("log")),
  };
}

function adaptMap(map: MeshMap<Stored>): Collection {
  return {
    read: (key) =>
      map
        .siblings(key)
        .map(({ value }) => consume(value))
        .filter(isNumber),
    write: (key, value, paddingBytes) =>
      withEncoded(value, paddingBytes, (stored) => map.set(key, stored)),
    delete: (key) => map.delete(key),
    clear: () => map.clear(),
    size: () => map.size,
    entries: () => Array.from(map.entries(), ([key, value]) => [key, decode(value)]),
    watch: (listener) => map.onChange(({ key, value }) => listener(key, decode(value))),
  };
}

/** Adapts the default map. It does not expose siblings, so each key must be written only once. */
function adaptDefaultMap(mesh: Mesh): Collection {
  return {
    read: (key) => [consume(mesh.get(key))].filter(isNumber),
    write: (key, value, paddingBytes) =>
      withEncoded(value, paddingBytes, (stored) => mesh.set(key, stored)),
    delete: (key) => mesh.delete(key),
    clear: () => mesh.clear(),
    size: () => mesh.size,
    entries: () => Array.from(mesh.entries(), ([key, value]) => [key, decode(value)]),
    watch: (listener) => mesh.on("change", ({ key, value }) => listener(key, decode(value))),
  };
}

function adaptMergedMap(map: MergedMap<number>): Collection {
  return {
    read: (key) => [map.get(key)].filter(isNumber),
    write: (key, value) => map.add(key, value),
    delete: (key) => map.delete(key),
    clear: () => map.clear(),
    size: () => map.size,
    entries: () => map.entries(),
    watch: (listener) => map.onChange(({ key, value }) => listener(key, value)),
  };
}

function adaptCounter(counter: MeshCounter): Collection {
  const read = (): number[] => (counter.value === 0 ? [] : [counter.value]);
  return {
    read,
    write: (_key, value) => counter.add(value),
    entries: () => read().map((value) => [ONLY_KEY, value]),
    watch: (listener) => counter.onChange((value) => listener(ONLY_KEY, value)),
  };
}

/** Adapts a set. Its members have the value 1, and each method uses a different field order. */
function adaptSet(set: MeshSet<SetElement>): Collection {
  return {
    read: (key) => (set.has({ key, nested: { x: 1, y: 2 } }) ? [1] : []),
    write: (key) => set.add({ nested: { x: 1, y: 2 }, key }),
    delete: (key) => set.delete({ key, nested: { y: 2, x: 1 } }),
    clear: () => set.clear(),
    size: () => set.size,
    entries: () => set.values().map(({ key }) => [key, 1]),
    watch: (listener) =>
      set.onChange(({ key }, isPresent) => listener(key, isPresent ? 1 : undefined)),
  };
}

function adaptLog(log: MeshLog<number>): Collection {
  return {
    read: () => Array.from(log.entries(), ({ value }) => value),
    write: (_key, value) => log.append(value),
    size: () => log.size,
    entries: () => log.entries().map(({ id, value }) => [id, value]),
    watch: (listener) => log.onAppend(({ id, value }) => listener(id, value)),
  };
}

/** Passes an encoded value to `write` and then overwrites it, like a caller that reuses a buffer. */
function withEncoded(value: number, paddingBytes: number, write: (stored: Stored) => void): void {
  const stored = encode(value, paddingBytes);
  write(stored);
  overwrite(stored);
}

/** Decodes the result of a read and then overwrites it, which must not affect later reads. */
function consume(stored: unknown): number | string | undefined {
  const value = decode(stored);
  overwrite(stored);
  return value;
}

function overwrite(stored: unknown): void {
  if (stored instanceof Uint8Array) stored.fill(0);
}

/** Stores every third value as bytes and the others as JSON. The padding depends on the value. */
function encode(value: number, paddingBytes: number): Stored {
  const padded = { value, padding: paddingOf(value, paddingBytes) };
  return value % 3 === 0 ? Buffer.from(JSON.stringify(padded)) : padded;
}

/** Reverses {@linkcode encode}, or returns NaN if the value is overwritten or corrupted. */
function decode(stored: unknown): number | string | undefined {
  if (stored === undefined || typeof stored === "string") return stored;
  if (stored instanceof Uint8Array && stored[0] === 0) return Number.NaN;
  const json: unknown =
    stored instanceof Uint8Array ? JSON.parse(Buffer.from(stored).toString()) : stored;
  const { value, padding } = json as Padded;
  return padding === paddingOf(value, padding.length) ? value : Number.NaN;
}

function paddingOf(value: number, length: number): string {
  return "".padEnd(length, `${value} `);
}

function isNumber(value: unknown): value is number {
  return typeof value === "number";
}
