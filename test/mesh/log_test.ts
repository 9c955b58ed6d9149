/** Tests the order of log entries, and that cursors never skip one. */
import { expect, test } from "vitest";

import { InvalidValueError, type Mesh, type Value } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { DIR, repeat } from "./scenarios.ts";

function read(mesh: Mesh, after?: string): Value[] {
  return Array.from(mesh.log("jobs").entries({ after }), ({ value }) => value);
}

test("a polling reader gets every entry once while two nodes append", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const ids: string[] = [];
    let after = "";
    repeat(sim, 10, () => {
      for (const { id, cursor } of a.log("jobs").entries({ after })) {
        ids.push(id);
        after = cursor;
      }
    });
    for (let value = 0; value < 200; value++) {
      (value % 2 === 0 ? a : b).log("jobs").append(value);
      await sim.sleep(value % 7);
    }
    await sim.sleep(1000);
    expect(ids).toHaveLength(200);
    expect(ids.toSorted()).toEqual(Array.from(b.log("jobs").entries(), ({ id }) => id));
  }));

test("a late entry keeps its place in the log order but follows every earlier cursor", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    sim.partition(["a"]);
    b.log("jobs").append("older");
    await sim.sleep(1000);
    const cursor = a.log("jobs").append("newer");
    sim.heal();
    await Promise.all([a.flush(), b.flush()]);
    for (const mesh of [a, b]) expect(read(mesh)).toEqual(["older", "newer"]);
    expect(read(a, "")).toEqual(["newer", "older"]);
    expect(read(a, cursor)).toEqual(["older"]);
    const [first, last] = a.log("jobs").entries();
    expect([first!.origin, last!.origin]).toEqual(["b", "a"]);
    expect(read(a, first!.cursor)).toContain("newer");
    expect(read(a, last!.cursor)).toEqual([]);
  }));

test("a cursor from another node, log or generation replays all entries", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"], { dir: DIR });
    const cursor = a.log("jobs").append("job");
    await a.drain();
    expect(read(a, cursor)).toEqual([]);
    expect(read(b, cursor)).toEqual(["job"]);
    expect(read(a, a.log("other").append(1))).toEqual(["job"]);
    await a.close();
    expect(read(await sim.open("a", { dir: DIR }), cursor)).toEqual(["job"]);
    expect(() => read(b, "not a cursor")).toThrow(InvalidValueError);
  }));

test("an entry is appended last even if the clock was set back", () =>
  simulateMesh(async (sim) => {
    const before = await sim.open("a", { dir: DIR });
    before.log("jobs").append(1);
    await before.close();
    sim.host("a").clockSkewMs = -3_600_000;
    const after = await sim.open("a", { dir: DIR });
    after.log("jobs").append(2);
    expect(read(after)).toEqual([1, 2]);
  }));
