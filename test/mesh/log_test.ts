/** Tests the order of log entries, their removal, and that cursors never skip one. */
import { expect, test } from "vitest";

import { InvalidTypeError, InvalidValueError, type Mesh, type Value } from "../../mesh/mod.ts";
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

test("trim() keeps the newest entries on every node, and spares those it has not seen", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    sim.partition(["a"]);
    b.log("jobs").append("unseen");
    await sim.sleep(10);
    for (let value = 0; value < 5; value++) a.log("jobs").append(value);
    expect(a.log("jobs").trim({ maxLength: 2 })).toBe(3);
    expect(a.log("jobs").trim({ maxLength: 2 })).toBe(0);
    sim.heal();
    await Promise.all([a.replicated(), b.replicated()]);
    for (const mesh of [a, b]) expect(read(mesh)).toEqual(["unseen", 3, 4]);
    expect([b.log("jobs").size, b.log("jobs").trim({ maxLength: 0 })]).toEqual([3, 3]);
    await b.replicated();
    expect(a.status().storage.entries).toBe(0);
  }));

test("trim() rejects a missing or malformed length and deletes nothing", () =>
  simulateMesh(async (sim) => {
    const log = (await sim.open("a")).log("jobs");
    log.append(1);
    for (const maxLength of [-1, 0.5, NaN, Infinity])
      expect(() => log.trim({ maxLength })).toThrow(InvalidValueError);
    for (const options of [undefined, 0, {}, { maxLength: "0" }])
      expect(() => log.trim(options as never)).toThrow(InvalidTypeError);
    expect(log.size).toBe(1);
  }));

test("every cursor resumes at the same entry after trimming and expiry", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const log = a.log("jobs");
    const cursors = Array.from({ length: 40 }, (_, value) =>
      log.append(value, { ttlMs: value % 2 === 0 ? 1000 : undefined }),
    );
    const check = (): void => {
      const all = read(a) as number[];
      expect(log.size).toBe(all.length);
      for (const [index, after] of cursors.entries())
        expect(read(a, after)).toEqual(all.filter((value) => value > index));
      for (const { value, cursor } of log.entries())
        expect(read(a, cursor)).toEqual(all.filter((each) => each > (value as number)));
    };
    log.trim({ maxLength: 35 });
    check();
    await sim.sleep(1010);
    check();
    expect([log.size, log.trim({ maxLength: 3 })]).toEqual([18, 15]);
    check();
    await sim.sleep(2000);
    expect([read(a), a.status().storage.entries]).toEqual([[35, 37, 39], 3]);
  }));

test("the cursor of an entry that expires during append() does not skip the next entry", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const cursor = a.log("jobs").append("expired", { ttlMs: Number.MIN_VALUE });
    a.log("jobs").append("next");
    expect(read(a, cursor)).toEqual(["next"]);
  }));

test("entries that a fast clock hid at a restart are read once when the clock is corrected", () =>
  simulateMesh(async (sim) => {
    const first = await sim.open("a", { dir: DIR });
    first.log("jobs").append("expiring", { ttlMs: 600_000 });
    first.log("jobs").append("permanent");
    await first.close();
    sim.host("a").clockSkewMs = 3_600_000;
    const a = await sim.open("a", { dir: DIR });
    expect(read(a, "")).toEqual(["permanent"]);
    sim.host("a").clockSkewMs = 0;
    await sim.until(() => read(a, "").length > 1);
    expect(read(a, "")).toEqual(["permanent", "expiring"]);
  }));

test("a cursor survives trimming most of the entries that preceded the log's opening", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    for (let value = 0; value < 10; value++) a.log("jobs").append(value);
    await sim.sleep(1000);
    const { cursor } = b
      .log("jobs")
      .entries()
      .find(({ value }) => value === 7)!;
    b.log("jobs").trim({ maxLength: 4 });
    expect(read(b, cursor)).toEqual([8, 9]);
    expect(read(b, "")).toEqual([6, 7, 8, 9]);
  }));
