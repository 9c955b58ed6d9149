/** Tests simulated processes, clocks, sockets and DNS through the platform they provide. */
import { describe, expect, it } from "vitest";

import { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import { FaultInjector } from "../../../lib/faults/fault_injector.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

const PORT = 1000;

function simulate(test: (cluster: SimulatedCluster) => Promise<void>): Promise<void> {
  const cluster = new SimulatedCluster({ latencyJitterMs: 0 });
  return cluster.run(() => test(cluster));
}

async function listen(cluster: SimulatedCluster, name: string) {
  const process = cluster.host(name).spawn();
  const socket = await process.platform.bindUdp("0.0.0.0", PORT);
  const received: number[] = [];
  socket.listen((datagram) => received.push(...datagram));
  const send = (to: string, byte: number): Promise<void> => {
    socket.send(Uint8Array.of(byte), cluster.host(to).ip, PORT);
    return cluster.sleep(10);
  };
  return { process, socket, received, send };
}

describe("processes", () => {
  it.each([
    ["resume", [1, 2, 3]],
    ["kill", []],
  ] as const)(
    "defers disk I/O, timers and datagrams during a pause, then handles %s",
    (end, expected) =>
      simulate(async (cluster) => {
        const sender = await listen(cluster, "a");
        const { process, received } = await listen(cluster, "b");
        void process.platform.fileSystem.makeDirectories("/data").then(() => received.push(1));
        process.platform.after(5, () => received.push(2));
        const cancel = process.platform.after(6, () => received.push(-1));
        process.pause();
        await cluster.sleep(10);
        await sender.send("b", 3);
        expect(received).toEqual([]);
        cancel();
        process[end]();
        await cluster.sleep(10);
        expect(received).toEqual(expected);
      }),
  );

  it("stops the monotonic clock and the timers during a suspend, and loses datagrams", () =>
    simulate(async (cluster) => {
      const sender = await listen(cluster, "a");
      const { process, received } = await listen(cluster, "b");
      const { after, nowMs, wallMs } = process.platform;
      const startMs = [nowMs(), wallMs()];
      for (const delayMs of [50, 200]) after(delayMs, () => received.push(delayMs));
      process.suspend();
      await sender.send("b", 1);
      await cluster.sleep(90);
      process.resume();
      expect([nowMs() - startMs[0]!, wallMs() - startMs[1]!].map(Math.round)).toEqual([0, 100]);
      await cluster.sleep(40);
      expect(received).toEqual([]);
      await cluster.sleep(150);
      expect(received).toEqual([50]);
      await cluster.sleep(20);
      expect(received).toEqual([50, 200]);
    }));

  it("holds ports and locks until the process is killed", () =>
    simulate(async (cluster) => {
      const first = await listen(cluster, "a");
      const { bindUdp, fileSystem } = first.process.platform;
      await fileSystem.lockDirectory("/");
      await expect(bindUdp("0.0.0.0", PORT)).rejects.toMatchObject({ code: "EADDRINUSE" });
      first.process.kill();
      const second = await listen(cluster, "a");
      expect(await second.process.platform.fileSystem.lockDirectory("/")).toBeDefined();
      await first.send("a", 1);
      expect(second.received).toEqual([]);
    }));

  it("counts pending timers, open sockets and traffic", () =>
    simulate(async (cluster) => {
      const { process, socket, send } = await listen(cluster, "a");
      const cancels = [1, 100].map((delayMs) => process.platform.after(delayMs, () => {}));
      await send("b", 1);
      expect(process.usage).toEqual({ timers: 1, sockets: 1, datagramsSent: 1, bytesSent: 1 });
      for (const cancel of cancels) cancel();
      await socket.close();
      expect(process.usage).toMatchObject({ timers: 0, sockets: 0 });
    }));

  it("keeps the monotonic clock steady when the wall clock jumps", () =>
    simulate(async (cluster) => {
      const { nowMs, wallMs } = cluster.host("a").spawn().platform;
      const startMs = wallMs();
      cluster.host("a").clockSkewMs = -5000;
      await cluster.sleep(100);
      expect([nowMs() - startMs, wallMs() - startMs]).toEqual([100, -4900]);
    }));
});

describe("network", () => {
  it("applies partitions and fault plans until it is healed", () =>
    simulate(async (cluster) => {
      const a = await listen(cluster, "a");
      const b = await listen(cluster, "b");
      const c = await listen(cluster, "c");
      cluster.network.partition(["a"]);
      cluster.network.inject(
        new FaultInjector({ rules: [{ kind: "duplicate", rate: 1, copies: 1 }] }, "1"),
      );
      await a.send("c", 1);
      await b.send("c", 2);
      cluster.network.heal();
      await a.send("c", 3);
      expect(c.received).toEqual([2, 2, 3]);
    }));

  it("resolves known host names and rejects others", () =>
    simulate(async (cluster) => {
      const host = cluster.host("a");
      const { lookup } = host.spawn().platform;
      expect(await lookup(host.hostname)).toEqual([host.ip]);
      await expect(lookup("missing.test")).rejects.toMatchObject({ code: "ENOTFOUND" });
    }));
});

function crash(): never {
  throw new Error("crashed");
}

describe("run", () => {
  it.each([
    ["a timer", crash],
    ["a microtask", () => queueMicrotask(crash)],
    ["an unobserved promise", () => void Promise.resolve().then(crash)],
  ])("rejects if %s throws", async (_, action) => {
    const run = simulate((cluster) => {
      cluster.after(1, action);
      return cluster.sleep(2);
    });
    await expect(run).rejects.toThrow("crashed");
  });

  it("rejects if the work is still pending at the time limit", async () => {
    await expect(simulate(() => new Promise(() => {}))).rejects.toThrow("exceeded its limit");
  });

  it("runs a mesh that recovers a flushed write after a power cut", () =>
    simulateMesh(async (sim) => {
      const [a, b] = await sim.openAll(["a", "b"], { dir: "/data" });
      sim.partition(["a"]);
      a.set("key", 1);
      await a.flush();
      sim.powerCut("a");
      sim.heal();
      expect(b.get("key")).toBeUndefined();
      await sim.open("a", { dir: "/data", seeds: ["b"] });
      await sim.until(() => b.get("key") === 1);
    }));
});

it("does not tell its TCP peers when a host loses power", () =>
  simulate(async (cluster) => {
    const client = cluster.host("client");
    const server = cluster.host("server");
    const events: string[] = [];
    const listening = await server.spawn().platform.bindTcp(server.ip, 80);
    listening.listen(() => events.push("accepted"));
    const port = await client.spawn().platform.bindTcp(client.ip, 80);
    port.connect(server.ip, 80).listen(
      () => events.push("data"),
      () => events.push("ended"),
    );
    await cluster.sleep(100);
    server.powerCut();
    await cluster.sleep(100);
    expect(events).toEqual(["accepted"]);
  }));
