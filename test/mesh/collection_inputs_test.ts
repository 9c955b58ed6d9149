/** Tests that all collections treat options and values alike. */
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";

import { InvalidTypeError, InvalidValueError, type Mesh } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";

const OPTIONS = {
  ephemeral: true,
  ttlMs: 1000,
  prefix: "k",
  after: "",
  merge: "last",
  signal: new AbortController().signal,
  misspelled: 1,
};

/** The arguments that precede a method's options, and the options that it supports. */
type Call = readonly [args: readonly unknown[], ...supported: string[]];

const KEY: Call = [["k"]];
const LISTENER: Call = [[() => {}]];
const MAP = { get: KEY, delete: KEY, clear: [[]], entries: [[], "prefix"] } as const;
const SET: Call = [["k", 1], "ephemeral", "ttlMs"];
const MERGED_MAP = { ...MAP, has: KEY, add: [["k", 1], "ttlMs"], onChange: LISTENER } as const;

const keepFirst = (a: object): object => a;

const TARGETS: Record<string, readonly [(mesh: Mesh) => object, Record<string, Call>]> = {
  mesh: [
    (mesh) => mesh,
    {
      ...MAP,
      set: SET,
      touch: [["k"], "ttlMs"],
      ttlMs: KEY,
      changes: [[]],
      on: [["change", () => {}]],
      map: [["name"], "merge"],
      counter: KEY,
      valueSet: KEY,
      log: KEY,
      removeMember: KEY,
      partition: [[[]]],
      close: [[]],
    },
  ],
  map: [
    (mesh) => mesh.map("m"),
    {
      ...MAP,
      set: SET,
      touch: [["k"], "ttlMs"],
      ttlMs: KEY,
      has: KEY,
      writerOf: KEY,
      trim: [[]],
      siblings: KEY,
      onChange: LISTENER,
      onSiblingsChange: LISTENER,
    },
  ],
  "max map": [(mesh) => mesh.map("m", { merge: "max" }), MERGED_MAP],
  "sum map": [(mesh) => mesh.map("m", { merge: "sum" }), MERGED_MAP],
  "custom map": [(mesh) => mesh.map("m", { merge: keepFirst }), MERGED_MAP],
  counter: [(mesh) => mesh.counter("c"), { add: [[1]], onChange: LISTENER }],
  set: [
    (mesh) => mesh.valueSet("s"),
    { add: KEY, delete: KEY, clear: [[]], has: KEY, values: [[]], onChange: LISTENER },
  ],
  log: [
    (mesh) => mesh.log("l"),
    { append: [["k"], "ttlMs"], trim: [[]], entries: [[], "after"], onAppend: LISTENER },
  ],
};

function methodsOf(target: object): string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(target)))
    .filter(([name, { value }]) => typeof value === "function" && name !== "constructor")
    .map(([name]) => name);
}

test.each(Object.entries(TARGETS))(
  "every method of a %s rejects the options that it does not support",
  (_, [open, calls]) =>
    simulateMesh(async (sim) => {
      const mesh = await sim.open("a");
      const target = open(mesh) as Record<string, (...args: unknown[]) => unknown>;
      if (open(mesh) !== mesh) expect(methodsOf(target).sort()).toEqual(Object.keys(calls).sort());
      for (const [method, [args, ...supported]] of Object.entries(calls)) {
        for (const [name, value] of Object.entries(OPTIONS)) {
          const call = (): unknown => target[method]!(...args, { [name]: value });
          const { entries } = mesh.status().storage;
          if (supported.includes(name)) call();
          else {
            expect(call, `${method} with ${name}`).toThrow(InvalidValueError);
            expect(mesh.status().storage.entries).toBe(entries);
          }
        }
      }
    }),
);

/** Writes a value to each kind of collection that stores JSON, and reads it back. */
const STORES: readonly (readonly [
  write: (mesh: Mesh, name: string, value: object) => unknown,
  read: (mesh: Mesh, name: string) => unknown,
])[] = [
  [(mesh, name, value) => mesh.set(name, value), (mesh, name) => mesh.get(name)],
  [
    (mesh, name, value) => mesh.map("m", { merge: keepFirst }).add(name, value),
    (mesh, name) => mesh.map("m", { merge: keepFirst }).get(name),
  ],
  [
    (mesh, name, value) => mesh.valueSet(name).add(value),
    (mesh, name) => [...mesh.valueSet(name).values()][0],
  ],
  [
    (mesh, name, value) => mesh.log(name).append(value),
    (mesh, name) => [...mesh.log(name).entries()][0]?.value,
  ],
];

test("every collection rejects a value that would be read back as something else", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const circular: unknown[] = [];
    circular.push(circular);
    const values: unknown[] = [
      5n,
      BigInt(Number.MAX_SAFE_INTEGER),
      NaN,
      -Infinity,
      Symbol("s"),
      () => 1,
      new Date(0),
      new URL("http://localhost"),
      new Map(),
      new Error("e"),
      new Float32Array(1),
      new (class Point {
        x = 1;
      })(),
      new (class List extends Array {})(),
      Object(1),
      { toJSON: () => 1 },
      { toJSON: "a field", other: NaN },
      { bytes: Buffer.from("a") },
      [new Uint8Array(1)],
      [undefined],
      Object.assign([], { length: 1 }),
      circular,
    ];
    let deep: unknown[] = [];
    for (let depth = 0; depth < 100_000; depth++) deep = [deep];
    for (const [write] of STORES) {
      for (const value of values.flatMap((each) => [each, [each], { each }]))
        expect(() => write(mesh, "k", value as object)).toThrow(InvalidTypeError);
      expect(() => write(mesh, "k", deep)).toThrow(InvalidValueError);
    }
    expect(mesh.status().storage.entries).toBe(0);
  }));

test("every collection reads the same value locally, on a peer and after a restart", () =>
  simulateMesh(async (sim) => {
    const unchanged: unknown[] = [
      [2n ** 53n, -(10n ** 30n), 2 ** 53, 1e21, 5e-324],
      ["\ud800", "\0", "\ufeff"],
      { "\udc00": 1, toJSON: "a field", constructor: null },
      JSON.parse('{"__proto__":{"a":1}}'),
    ];
    const pairs: (readonly [written: unknown, read: unknown])[] = [
      ...unchanged.map((value) => [value, value] as const),
      [[-0], [0]],
      [{ a: undefined, [Symbol("s")]: 1 }, {}],
      [Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
      [runInNewContext("({ a: [1] })"), { a: [1] }],
    ];
    const [a, b] = await sim.openAll(["a", "b"], { dir: "/data" });
    for (const [write] of STORES)
      for (const [i, [value]] of pairs.entries()) write(a, String(i), value as object);
    await sim.sleep(1000);
    await b.close();
    for (const mesh of [a, b, await sim.open("b", { dir: "/data" })]) {
      for (const [, read] of STORES)
        for (const [i, [, value]] of pairs.entries()) expect(read(mesh, String(i))).toEqual(value);
    }
  }));
