/** Tests in virtual time how long the members of a read group wait, and that they read no stale data. */
import { expect, test } from "vitest";

import { InvalidValueError, type Mesh, MeshClosedError } from "../../mesh/mod.ts";
import { seeds } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const GROUP = "readers";

async function openGroup<const Names extends readonly string[]>(
  sim: MeshSimulation,
  names: Names,
): Promise<{ -readonly [K in keyof Names]: Mesh }> {
  const meshes = await sim.openAll(names);
  await Promise.all(meshes.map((mesh) => mesh.readGroup(GROUP).caughtUp()));
  await sim.sleep(2000);
  return meshes;
}

async function write(sim: MeshSimulation, mesh: Mesh, value: number) {
  const startMs = sim.nowMs();
  await mesh.readGroup(GROUP).caughtUp();
  mesh.set("key", value);
  return { ...(await mesh.readGroup(GROUP).replicated()), waitedMs: sim.nowMs() - startMs };
}

async function read(sim: MeshSimulation, mesh: Mesh) {
  const startMs = sim.nowMs();
  await mesh.readGroup(GROUP).caughtUp();
  return { value: mesh.get("key"), waitedMs: sim.nowMs() - startMs };
}

test.each([[["a", "b"]], [["a", "b", "c"]]])(
  "after a crash among %j, one write waits for a second, and no other write or read waits",
  (names) =>
    simulateMesh(async (sim) => {
      const [a] = (await openGroup(sim, names)) as [Mesh];
      sim.kill("b");
      const first = await write(sim, a, 0);
      expect(first).toMatchObject({ confirmed: names.slice(2), unconfirmed: ["b"] });
      expect(first.waitedMs).toBeGreaterThanOrEqual(1000);
      expect(first.waitedMs).toBeLessThanOrEqual(1100);
      for (let value = 1; value < 100; value++) {
        expect((await write(sim, a, value)).waitedMs).toBeLessThanOrEqual(value === 1 ? 100 : 20);
        expect(await read(sim, a)).toEqual({ value, waitedMs: 0 });
        await sim.sleep(100);
      }
    }),
);

test("a member confirms writes although another has crashed in the middle of a broadcast", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await openGroup(sim, ["a", "b", "c"]);
    await write(sim, b, 1);
    sim.drop(({ from, to }) => from === "b" && to === "c");
    b.set("key", 2);
    await sim.until(() => a.get("key") === 2);
    sim.kill("b");
    expect((await write(sim, a, 3)).confirmed).toEqual(["c"]);
  }));

test("writers do not wait for a member while it fetches what it has missed", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await openGroup(sim, ["a", "b"]);
    sim.process("b").pause();
    const heal = sim.partition(["b"]);
    await sim.sleep(10_000);
    for (let key = 0; key < 1000; key++) a.set(String(key), String(Math.sqrt(key)));
    await sim.sleep(1000);
    heal();
    // Only small datagrams get through, so the node answers but cannot catch up.
    const stopDropping = sim.drop(({ bytes }) => bytes.length > 400);
    sim.process("b").resume();
    await sim.sleep(1000);
    expect((await write(sim, a, 1)).waitedMs).toBe(0);
    const reading = read(sim, b);
    await sim.sleep(4000);
    stopDropping();
    expect([(await reading).value, b.size]).toEqual([1, 1001]);
  }));

test("a writer does not wait for a node outside the group", () =>
  simulateMesh(async (sim) => {
    const [a] = await openGroup(sim, ["a", "b"]);
    await (await sim.open("tool", { seeds: ["a"] })).joined();
    sim.process("tool").pause();
    const { waitedMs, ...result } = await write(sim, a, 1);
    expect(result).toEqual({ confirmed: ["b"], unconfirmed: [] });
    expect(waitedMs).toBeLessThan(20);
  }));

test("a member that leaves during a write is not reported", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await openGroup(sim, ["a", "b"]);
    const [result] = await Promise.all([write(sim, a, 1), b.close()]);
    expect(result.unconfirmed).toEqual([]);
  }));

test.each([1200, 3000, 8000, 45_000, 900_000])(
  "after a pause of %i ms, a member reads the latest write, and writers wait for it again",
  (pauseMs) =>
    simulateMesh(async (sim) => {
      const [a, , c] = await openGroup(sim, ["a", "b", "c"]);
      sim.process("c").pause();
      // The socket's buffer overflows during a pause.
      const stopDropping = sim.drop(({ to }) => to === "c");
      await write(sim, a, 1);
      await sim.sleep(pauseMs - 1100);
      await write(sim, a, 2);
      stopDropping();
      sim.process("c").resume();
      expect(c.readGroup(GROUP).isCaughtUp).toBe(false);
      const { value, waitedMs } = await read(sim, c);
      expect([value, c.readGroup(GROUP).isCaughtUp]).toEqual([2, true]);
      expect(waitedMs).toBeLessThan(1000);
      expect((await write(sim, a, 3)).confirmed).toEqual(["b", "c"]);
    }),
);

test("short pauses add up", () =>
  simulateMesh(async (sim) => {
    const [, b] = await openGroup(sim, ["a", "b"]);
    sim.partition(["b"]);
    for (let count = 0; count < 4; count++) {
      sim.process("b").pause();
      await sim.sleep(350);
      sim.process("b").resume();
      await sim.sleep(1);
    }
    expect(b.readGroup(GROUP).isCaughtUp).toBe(false);
  }));

test.each(seeds(12, 100))(
  "a member that started during a pause waits for the paused one once that has caught up (seed %s)",
  (seed) =>
    simulateMesh(
      async (sim) => {
        const [, b] = await openGroup(sim, ["a", "b"]);
        sim.process("b").pause();
        const stopDropping = sim.drop(({ to }) => to === "b");
        await sim.sleep(10_000);
        const c = await sim.open("c", { seeds: ["a"] });
        await write(sim, c, 1);
        await sim.sleep(10_000);
        stopDropping();
        sim.process("b").resume();
        expect((await read(sim, b)).value).toBe(1);
        expect((await write(sim, c, 2)).confirmed).toEqual(["a", "b"]);
      },
      { seed },
    ),
);

test("a paused member catches up with one that it had declared dead before the pause", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await openGroup(sim, ["a", "b"]);
    const heal = sim.partition(["a"]);
    await sim.until(() => a.status().alive === 0 && b.status().alive === 0);
    sim.process("a").pause();
    await write(sim, b, 1);
    await sim.sleep(2000);
    heal();
    sim.process("a").resume();
    const { value, waitedMs } = await read(sim, a);
    expect(value).toBe(1);
    expect(waitedMs).toBeLessThan(1000);
  }));

test("a member is not caught up once its mesh has closed", () =>
  simulateMesh(async (sim) => {
    const [a] = await openGroup(sim, ["a"]);
    const group = a.readGroup(GROUP);
    await a.close();
    await expect(group.caughtUp()).rejects.toThrow(MeshClosedError);
  }));

test("a new member reads every completed write, and the next write waits for it", () =>
  simulateMesh(async (sim) => {
    const [a] = await openGroup(sim, ["a", "b"]);
    const c = await sim.open("c", { seeds: ["a"] });
    await c.joined();
    const heal = sim.partition(["c"]);
    await write(sim, a, 1);
    const reading = read(sim, c);
    await sim.sleep(300);
    heal();
    expect((await reading).value).toBe(1);
    expect((await write(sim, a, 2)).confirmed).toEqual(["b", "c"]);
  }));

test("a new member can read after a second, although a crash has not been detected yet", () =>
  simulateMesh(async (sim) => {
    const [a] = await openGroup(sim, ["a", "b"]);
    await write(sim, a, 1);
    sim.kill("b");
    const { value, waitedMs } = await read(sim, await sim.open("c", { seeds: ["a"] }));
    expect([value, Math.round(waitedMs / 1000)]).toEqual([1, 1]);
  }));

test("a writer's own pause does not use up its wait", () =>
  simulateMesh(async (sim) => {
    const [a] = await openGroup(sim, ["a", "b"]);
    const heal = sim.partition(["a"]);
    const writing = write(sim, a, 1);
    await sim.sleep(1);
    sim.process("a").pause();
    await sim.sleep(2000);
    heal();
    sim.process("a").resume();
    expect((await writing).confirmed).toEqual(["b"]);
  }));

test("a paused member whose only peer has crashed serves its own data after three seconds", () =>
  simulateMesh(async (sim) => {
    const [a] = await openGroup(sim, ["a", "b"]);
    await write(sim, a, 1);
    sim.process("a").pause();
    sim.kill("b");
    await sim.sleep(2000);
    sim.process("a").resume();
    const { value, waitedMs } = await read(sim, a);
    expect([value, Math.round(waitedMs / 1000)]).toEqual([1, 3]);
  }));

function countIdleDatagrams(hasGroup: boolean): Promise<number> {
  return simulateMesh(async (sim) => {
    const meshes = await sim.openAll(["a", "b", "c"]);
    if (hasGroup) for (const mesh of meshes) mesh.readGroup(GROUP);
    await sim.sleep(60_000);
    let count = 0;
    sim.drop(() => ++count < 0);
    await sim.sleep(300_000);
    return count;
  });
}

test("a group sends nothing while it is idle", async () => {
  expect(await countIdleDatagrams(true)).toBeLessThan(1.05 * (await countIdleDatagrams(false)));
});

test("waiting for a node that has not joined ends with the signal or the mesh", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a", { seeds: ["absent"] });
    const group = mesh.readGroup(GROUP);
    await expect(group.caughtUp({ signal: AbortSignal.abort("stop") })).rejects.toBe("stop");
    const [result] = await Promise.allSettled([group.caughtUp(), mesh.close()]);
    expect(result).toMatchObject({ reason: expect.any(MeshClosedError) as unknown });
    await expect(group.replicated()).rejects.toThrow(MeshClosedError);
  }));

test("rejects a timeout that is out of range or differs from the first one", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    expect(mesh.readGroup(GROUP, { timeoutMs: 1000 })).toBe(mesh.readGroup(GROUP));
    for (const timeoutMs of [0, NaN, 2000])
      expect(() => mesh.readGroup(GROUP, { timeoutMs })).toThrow(InvalidValueError);
  }));
