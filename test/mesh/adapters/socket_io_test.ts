/** Tests the Socket.IO adapter's membership, errors and shutdown in virtual time, without clients. */
import { createServer } from "node:http";
import { Server, type Socket } from "socket.io";
import { expect, onTestFinished, test, vi } from "vitest";

import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { createAdapter, type MeshSocketIoOptions } from "../../../mesh/adapters/socket_io.ts";
import { InvalidValueError, type Mesh } from "../../../mesh/mod.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";
import { seedFor, seeds } from "../../support/runs.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

/** Starts a server that answers the server-side event "name", and waits until it admits clients. */
async function serverOn(mesh: Mesh, options?: MeshSocketIoOptions) {
  const errors: string[] = [];
  const adapter = createAdapter(mesh, {
    requestTimeoutMs: BOUNDED_MS,
    onError: ({ message }) => errors.push(message),
    ...options,
  });
  const io = new Server(createServer(), { adapter });
  // The adapter has a real timer, which would outlive the simulation and run during other tests.
  onTestFinished(() => io.sockets.adapter.close());
  io.on("name", (ack: (id: string) => void) => ack(mesh.id));
  const { _fns } = io.sockets as unknown as { _fns: ((_: null, next: () => void) => void)[] };
  for (const middleware of _fns) await new Promise<void>((next) => middleware(null, next));
  return {
    io,
    errors,
    names: async () => ((await io.serverSideEmitWithAck("name")) as string[]).sort(),
  };
}

test.each(seeds(3, 100))("all servers know a new one before it admits clients (seed %i)", (seed) =>
  simulateMesh(
    async (sim) => {
      const [a, b] = await Promise.all(
        (await sim.openAll(["a", "b"])).map((mesh) => serverOn(mesh)),
      );
      await sim.sleep(3000);
      const mesh = await sim.open("c", { seeds: ["a"] });
      await mesh.joined();
      const c = await serverOn(mesh);
      const names = await Promise.all([a!.names(), b!.names(), c.names()]);
      expect(names.map((each) => each.join(""))).toEqual(["bc", "ac", "ab"]);
    },
    { seed },
  ),
);

test("does not wait for members without the server, its name or its namespace", () =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c", "plain"]);
    const { io, names } = await serverOn(a);
    await Promise.all([serverOn(a), serverOn(b), serverOn(c, { name: "other" })]);
    expect(await names()).toEqual(["a", "b"]);
    expect(await io.of(`/${"x".repeat(5000)}`).serverSideEmitWithAck("name")).toEqual([]);
  }));

test("fetchSockets() returns more sockets than fit in one message", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await Promise.all((await sim.openAll(["a", "b"])).map((mesh) => serverOn(mesh)));
    const count = 250 + randomBelow(seededRandom(seedFor("sockets")), 100);
    for (let i = 0; i < count; i++) {
      const socket = { id: `s${i}`, handshake: {}, rooms: [], data: "x".repeat(20_000) };
      b!.io.sockets.sockets.set(socket.id, socket as unknown as Socket);
      void b!.io.sockets.adapter.addAll(socket.id, new Set());
    }
    expect(await a!.io.fetchSockets()).toHaveLength(count);
  }));

test("warns once a minute about a repeated error", () =>
  simulateMesh(async (sim) => {
    const warnings = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warnings.mockRestore());
    const { io } = await serverOn(await sim.open("a"), { onError: undefined });
    // The simulation replaces only the timers of the mesh.
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    for (let i = 0; i < 3; i++) io.serverSideEmit("large", "x".repeat(5_000_000));
    await sim.sleep(10);
    expect(warnings).toHaveBeenCalledOnce();
    vi.advanceTimersByTime(60_000);
    io.serverSideEmit("large", "x".repeat(5_000_000));
    await sim.sleep(10);
    expect(warnings).toHaveBeenCalledTimes(2);
  }));

test("reports a request or reply that cannot be sent, and fails the request at once", () =>
  simulateMesh(async (sim) => {
    const meshes = await sim.openAll(["a", "b"]);
    const a = await serverOn(meshes[0]);
    const b = await serverOn(meshes[1]);
    b.io.on("large", (ack: (text: string) => void) => ack("x".repeat(5e6)));
    await expect(a.io.serverSideEmitWithAck("large")).rejects.toThrow(/^b failed: cannot send/);
    await expect(a.io.serverSideEmitWithAck("name", 1n)).rejects.toThrow(/BigInt/);
    expect(() => a.io.emit("news", 1n)).toThrow(/BigInt/);
    meshes[0].partition(["b"]);
    a.io.emit("news");
    expect(a.errors).toEqual([
      expect.stringContaining("BigInt"),
      "cannot send a Socket.IO message to b (unreachable)",
    ]);
    expect(b.errors).toHaveLength(1);
  }));

test.each(["io", "mesh"])("closing %s first ends requests and removes the server", (first) =>
  simulateMesh(async (sim) => {
    const meshes = await sim.openAll(["a", "b"]);
    const a = await serverOn(meshes[0]);
    const b = await serverOn(meshes[1]);
    const fromA = a.io.serverSideEmitWithAck("ignored");
    const fromB = b.io.serverSideEmitWithAck("ignored").catch(String);
    // The simulation replaces only the timers of the mesh.
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const closed = (first === "io" ? b.io : meshes[1]).close();
    expect(await fromA).toEqual([]);
    vi.advanceTimersByTime(2000);
    await closed;
    await b.io.sockets.adapter.close();
    await (first === "io" ? meshes[1] : b.io).close();
    expect(await fromB).toBe("Error: the Socket.IO server is closed");
    expect([await a.names(), a.errors, b.errors]).toEqual([[], [], []]);
  }),
);

test("refuses connection state recovery and invalid options", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    const options = { adapter: createAdapter(mesh), connectionStateRecovery: {} };
    expect(() => new Server(options)).toThrow(/^cannot use connectionStateRecovery/);
    for (const invalid of ["name", { key: "a" }, { name: 1 }, { requestTimeoutMs: NaN }])
      expect(() => createAdapter(mesh, invalid as object)).toThrow(InvalidValueError);
  }));

test("names the required version if the server lacks what Socket.IO 4.6 added", () =>
  simulateMesh(async (sim) => {
    const adapter = createAdapter(await sim.open("a"));
    expect(() => adapter({ server: {} } as never)).toThrow(
      "socket.io is too old; upgrade it to 4.6",
    );
  }));

test.each(seeds(2, 40))(
  "at a loss rate of 0.1, a crash is detected within the default request timeout (seed %i)",
  (seed) =>
    simulateMesh(
      async (sim) => {
        const meshes = await sim.openAll(["a", "b", "c"]);
        const [a, b] = await Promise.all(meshes.map((mesh) => serverOn(mesh)));
        const random = seededRandom(seed);
        sim.drop(() => random() < 0.1);
        await sim.sleep(60_000);
        sim.kill("c");
        const startMs = sim.nowMs();
        expect(await Promise.all([a!.names(), b!.names()])).toEqual([["b"], ["a"]]);
        expect(sim.nowMs() - startMs).toBeLessThan(40_000);
      },
      { seed },
    ),
);
