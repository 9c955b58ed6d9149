/** Tests the order and content of change events. */
import { expect, test } from "vitest";

import { simulateMesh } from "../support/simulated_mesh.ts";
import { IDLE_MS } from "./scenarios.ts";

test.each(["a", "b"])(
  "all listeners on node a see a write by node %s before a listener's correction",
  (id) =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"]);
      const [seen, iterated]: [unknown[], unknown[]] = [[], []];
      a.on("change", ({ key, value }) => value === 99 && a.set(key, 10));
      a.on("change", ({ value }) => seen.push(value));
      const iteration = (async () => {
        for await (const { value } of a.changes()) iterated.push(value);
      })();
      (id === "a" ? a : b).set("limit", 99);
      await sim.sleep(100);
      await Promise.all([a.close(), iteration]);
      expect(seen).toEqual([99, 10]);
      expect([iterated.at(-1), b.get("limit")]).toEqual([10, 10]);
    }),
);

test("events stay in order across collections when their listeners write", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const counter = mesh.counter("c");
    const set = mesh.valueSet<number>("s");
    const log = mesh.log<number>("l");
    counter.onChange((value) => set.add(value));
    set.onChange((value) => log.append(value));
    log.onAppend(({ value }) => value < 2 && counter.add());
    const seen: string[] = [];
    counter.onChange((value) => seen.push(`counter ${value}`));
    set.onChange((value) => seen.push(`set ${value}`));
    log.onAppend(({ value }) => seen.push(`log ${value}`));
    counter.add();
    expect(seen).toEqual(["counter 1", "set 1", "log 1", "counter 2", "set 2", "log 2"]);
  }));

test("a listener that overwrites a later key of the same remote batch produces the last event", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const seen: unknown[] = [];
    b.on("change", ({ key }) => key === "x" && b.set("y", "local"));
    b.on("change", ({ key, value }) => seen.push([key, value]));
    a.set("x", "coalesced");
    for (const key of ["x", "y"]) a.set(key, "remote");
    await a.flush();
    expect(seen).toEqual([
      ["x", "remote"],
      ["y", "remote"],
      ["y", "local"],
    ]);
  }));

test("a listener never sees a write before a write that it depends on", () =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c"]);
    sim.drop(({ from, to }) => from === "a" && to === "c");
    b.log("orders").onAppend(() => b.set("shipped", true));
    a.log("orders").append("book");
    const orders = await new Promise(
      (resolve) => void c.on("change", () => resolve([...c.log("orders").entries()])),
    );
    expect(orders).toMatchObject([{ value: "book" }]);
  }));

test("dropping a tombstone emits no event", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const seen: unknown[] = [];
    b.on("change", ({ value, origin }) => seen.push([value, origin]));
    a.set("x", 1);
    await a.flush();
    a.delete("x");
    await sim.sleep(IDLE_MS);
    expect(b.status().storage.tombstones).toBe(0);
    expect(seen).toEqual([
      [1, "a"],
      [undefined, "a"],
    ]);
  }));
