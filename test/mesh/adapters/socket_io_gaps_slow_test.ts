/** Tests that a Socket.IO server disconnects its clients if it has missed a message, and only then. */
import { describe, expect, test } from "vitest";

import type { Simulation } from "../../../workbench/programs/mod.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { byTier, LONG, seeds } from "../../support/runs.ts";
import { simulateCluster, type SocketIoCluster } from "./socket_io_cluster.ts";

const HOSTS = ["a", "b", "c"];

/** The documented time in which a server notices the loss of a message that no other one follows. */
const DETECTION_MS_MAX = 10_000;

type Scenario = (cluster: SocketIoCluster, sim: Simulation) => Promise<unknown>;

/** Runs a scenario, and expects no silent gap and one closed connection on each of `closedHosts`. */
async function expectClosed(closedHosts: string[], scenario: Scenario, hosts = HOSTS) {
  const outcome = await simulateCluster(hosts, async (cluster, sim) => {
    await scenario(cluster, sim);
    return { violations: await cluster.check(20_000), closedHosts: cluster.closedHosts };
  });
  expect(outcome).toEqual({ violations: [], closedHosts });
}

function inject(sim: Simulation, durationMs: number, ...rules: Rule[]): Promise<void> {
  return sim.injectFaults({ durationMs, plan: { rules } });
}

/** Cuts off a host, and runs `action` once the others have declared it dead. */
async function whileCutOff(sim: Simulation, host: string, action: () => Promise<unknown>) {
  const heal = sim.partition([host]);
  await sim.sleep(15_000);
  await action();
  heal();
}

describe("closes the connections of a server", () => {
  for (const [rows, tier] of byTier([18_000], [40_000]))
    test.each(rows)("that was paused for %i ms, and no others", tier, (pauseMs) =>
      expectClosed(["c"], async (cluster) => {
        await cluster.broadcastEvery(500);
        await cluster.pause("c", pauseMs);
      }),
    );

  test("on every transport and namespace, so that the clients reconnect, and reports it", async () => {
    const outcome = await simulateCluster(["a", "b"], async (cluster, sim) => {
      cluster.connect("b", "polling", ["/", "/other"]);
      cluster.connect("b", "websocket", ["/other"]);
      await whileCutOff(sim, "b", () => cluster.run("a", "disconnectSockets"));
      await sim.sleep(30_000);
      const connections = cluster.connections.filter(({ server }) => server.host === "b");
      const reasons = connections.map(({ closeReason = "open" }) => closeReason);
      return { reasons, errors: cluster.servers.get("b")!.errors };
    });
    expect(outcome).toEqual({
      reasons: [...Array(4).fill("transport close"), ...Array(4).fill("open")],
      errors: ["closed 3 Socket.IO connections: messages from a may have been lost"],
    });
  });

  test("whose link stays broken, in time at first and then less and less often", LONG, async () => {
    const timesMs = await simulateCluster(HOSTS, async (cluster, sim) => {
      const faults = inject(sim, 100_000, { kind: "cut", from: ["a"], to: ["c"] });
      const startMs = sim.nowMs();
      await cluster.run("a", "every/500");
      await faults;
      return cluster.closed.map(({ server, closedAtMs }) => [server.host, closedAtMs - startMs]);
    });
    expect(timesMs.map(([host]) => host)).toEqual(["c", "c", "c", "c"]);
    expect(timesMs[0]![1]).toBeLessThan(DETECTION_MS_MAX);
  });

  test.each<"crash" | "stop">(["crash", "stop"])(
    "that missed the only broadcast of a server whose start and %s it missed too",
    (end) =>
      expectClosed(
        ["b"],
        async (cluster, sim) => {
          await whileCutOff(sim, "b", async () => {
            await cluster.start("c", ["a"]);
            await cluster.run("c", "broadcast");
            await sim.sleep(20);
            await cluster[end]("c");
          });
          await sim.sleep(10_000);
        },
        ["a", "b"],
      ),
  );

  test("whose only peer crashed during its pause", () =>
    expectClosed(
      ["b"],
      async (cluster, sim) => {
        const pause = cluster.pause("b", 18_000);
        await sim.sleep(15_000);
        await cluster.run("a", "broadcast");
        cluster.crash("a");
        await pause;
      },
      ["a", "b"],
    ));

  test("that missed a socketsLeave()", () =>
    expectClosed(["c"], (cluster, sim) =>
      whileCutOff(sim, "c", () => cluster.run("a", "socketsLeave")),
    ));

  test("whose queue was full", LONG, () =>
    expectClosed(["b"], (cluster) => cluster.run("a", "flood"), ["a", "b"]),
  );

  test("whose mesh has closed, and admits no more", async () => {
    const reasons = await simulateCluster(["a"], async (cluster, sim) => {
      await cluster.run("a", "closeMesh");
      await sim.sleep(10_000);
      return cluster.connections.map(({ closeReason }) => closeReason);
    });
    expect(reasons).toEqual(["transport close"]);
  });
});

describe("closes no connection", () => {
  test("after a long pause or a partition in which only dispensable messages were lost", () =>
    expectClosed([], async (cluster, sim) => {
      await cluster.run("a", "oversized");
      await whileCutOff(sim, "c", async () => {
        await cluster.run("a", "volatile");
        await cluster.run("a", "fetchSockets");
      });
      await sim.sleep(20_000);
      await cluster.pause("c", 18_000);
      await sim.sleep(10_000);
      await cluster.run("a", "broadcast");
    }));

  test.each(["a", "b"])("when %s is paused during a slow upload to other clients", LONG, (host) =>
    expectClosed(
      [],
      async (cluster, sim) => {
        const faults = inject(sim, 40_000, { kind: "delay", delayMs: 100 });
        await cluster.run("a", "upload");
        await cluster.pause(host, 4000);
        await faults;
      },
      ["a", "b"],
    ),
  );

  test("of a server that starts just after a crash, and admits its clients in a second", async () => {
    const outcome = await simulateCluster(["a", "b"], async (cluster, sim) => {
      // The new node joins before the crash, and creates its server afterward.
      const starting = cluster.start("c", ["a"], 3000);
      await sim.sleep(2800);
      await cluster.run("b", "broadcast");
      await sim.sleep(20);
      cluster.crash("b");
      await starting;
      const violations = await cluster.check(20_000);
      const { openedAtMs, server } = cluster.connections.at(-1)!;
      const waitMs = openedAtMs - server.startedAtMs;
      return { violations, closedHosts: cluster.closedHosts, waitMs };
    });
    expect(outcome).toMatchObject({ violations: [], closedHosts: [] });
    expect(outcome.waitMs).toBeLessThan(1100);
  });
});

type Fault = (cluster: SocketIoCluster, sim: Simulation, host: string) => Promise<unknown>;

async function replace(cluster: SocketIoCluster): Promise<void> {
  const host = `n${cluster.servers.size}`;
  await cluster.start(host);
  await cluster.run(host, "every/300");
}

/** Faults that lose no message, even at 10% packet loss. */
const HARMLESS_FAULTS: readonly Fault[] = [
  (cluster, _sim, host) => cluster.pause(host, 2000),
  (cluster, _sim, host) => replace(cluster).then(() => cluster.stop(host)),
  (cluster, _sim, host) => cluster.stop(host).then(() => replace(cluster)),
  (cluster, sim, host) => cluster.run(host, `every/${sim.random() < 0.5 ? 0 : 200}`),
];

const FAULTS: readonly Fault[] = [
  ...HARMLESS_FAULTS,
  (cluster, sim, host) => cluster.pause(host, 30_000 * sim.random()),
  (cluster, _sim, host) => Promise.resolve(cluster.crash(host)).then(() => replace(cluster)),
  async (cluster, sim, host) => {
    const other = pick(
      sim,
      cluster.liveHosts.filter((each) => each !== host),
    );
    const heal = sim.random() < 0.5 ? sim.partition([host]) : sim.partition([host], [other]);
    await sim.sleep(20_000 * sim.random());
    await cluster.run(pick(sim, cluster.liveHosts), "broadcast");
    if (sim.random() < 0.3) {
      await sim.sleep(1000 * sim.random());
      cluster.crash(other);
    }
    heal();
    if (cluster.liveHosts.length < HOSTS.length) await replace(cluster);
  },
];

function pick<T>(sim: Simulation, items: readonly T[]): T {
  return items[Math.floor(sim.random() * items.length)]!;
}

/** Applies six random faults, in half of the runs together with 10% packet loss. */
async function applyFaults(cluster: SocketIoCluster, sim: Simulation, faults: readonly Fault[]) {
  const rate = sim.random() < 0.5 ? 0.1 : 0;
  const loss = inject(sim, 90_000, { kind: "loss", rate });
  for (const host of HOSTS) await cluster.run(host, `every/${pick(sim, [0, 200, 3000])}`);
  for (let i = 0; i < 6; i++) {
    await pick(sim, faults)(cluster, sim, pick(sim, cluster.liveHosts));
    await sim.sleep(5000 * sim.random());
  }
  await loss;
}

test.each(seeds(1, 100))(
  "stalls, replacements and loss disconnect no one (seed %s)",
  LONG,
  async (seed) => {
    const outcome = await simulateCluster(
      HOSTS,
      async (cluster, sim) => {
        await applyFaults(cluster, sim, HARMLESS_FAULTS);
        return { violations: await cluster.check(20_000), closedHosts: cluster.closedHosts };
      },
      seed,
    );
    expect(outcome).toEqual({ violations: [], closedHosts: [] });
  },
);

test.each(seeds(2, 100))("random faults leave no silent gap (seed %s)", LONG, async (seed) => {
  const outcome = await simulateCluster(
    HOSTS,
    async (cluster, sim) => {
      await applyFaults(cluster, sim, FAULTS);
      const violations = await cluster.check();
      const needless = cluster.closedWithoutCause.map((each) => [
        each.server.host,
        each.closedAtMs,
      ]);
      return { violations, needless };
    },
    seed,
  );
  expect(outcome).toEqual({ violations: [], needless: [] });
});
