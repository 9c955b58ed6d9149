/**
 * Measures how long a mesh takes to detect that members were killed at the same time, and its traffic
 * while keys expire. The nodes run on simulated hosts in virtual time, so the results do not depend
 * on the machine.
 *
 * @module
 */
import { SimulatedCluster } from "../../workbench/cluster/simulated_cluster.ts";
import { Mesh } from "../../mesh/mod.ts";
import { median, range } from "../../tools/statistics.ts";
import type { Benchmark, Row } from "../benchmark.ts";
import { compare } from "./rows.ts";

const TRIALS = 3;
const PORT = 7946;

/** Time for the mesh to form. Each trial adds one second, to vary the order of the probes. */
const SETTLE_MS = 10_000;

const TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 100;

/** Length of each measurement of traffic. */
const WINDOW_MS = 30_000;

export const failureDetection: Benchmark = {
  name: "mesh:detection",
  description: "time to detect mass failures, in virtual time",
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const size of quick ? [10] : [20, 50]) {
      for (const deaths of [1, 0.5 * size, 0.9 * size]) {
        const label = `${deaths} of ${size} nodes killed`;
        progress(label);
        const timesS: number[] = [];
        for (let trial = 0; trial < TRIALS; trial++)
          timesS.push((await measureDetectionMs(size, deaths, trial)) / 1000);
        const value = median(timesS);
        const ours = `${value.toFixed(1)} s`;
        rows.push({ label, ours, value, range: range(timesS), unit: "s" });
      }
    }
    return { rows };
  },
};

export const expiryTraffic: Benchmark = {
  name: "mesh:expiry",
  description: "traffic while keys expire, in virtual time",
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const size of quick ? [3] : [3, 10, 50]) {
      for (const keysPerSecond of [10, 100]) {
        const label = `bytes per node, ${size} nodes, ${keysPerSecond} keys expiring per second`;
        progress(label);
        const { idle, expiring } = await measureTraffic(size, keysPerSecond);
        rows.push(compare(label, "B/s", expiring, ["idle", idle]));
      }
    }
    return { rows };
  },
};

/** Returns the bytes that each node sends per second, before and while the stored keys expire. */
function measureTraffic(
  size: number,
  keysPerSecond: number,
): Promise<{ idle: number; expiring: number }> {
  const cluster = new SimulatedCluster();
  return cluster.run(async () => {
    const nodes = await Promise.all(Array.from({ length: size }, (_, i) => open(cluster, `n${i}`)));
    await cluster.sleep(SETTLE_MS);
    for (let index = 0; index < (keysPerSecond * WINDOW_MS) / 1000; index++) {
      const ttlMs = SETTLE_MS + WINDOW_MS + (1000 * index) / keysPerSecond;
      nodes[0]!.set(String(index), index, { ttlMs });
    }
    await cluster.sleep(SETTLE_MS);
    const measure = async (): Promise<number> => {
      let sentBytes = 0;
      const stop = cluster.network.drop(({ bytes }) => {
        sentBytes += bytes.length;
        return false;
      });
      await cluster.sleep(WINDOW_MS);
      stop();
      return sentBytes / size / (WINDOW_MS / 1000);
    };
    return { idle: await measure(), expiring: await measure() };
  });
}

/** Returns the time until every survivor has declared every killed node dead. */
function measureDetectionMs(size: number, deaths: number, trial: number): Promise<number> {
  const cluster = new SimulatedCluster({ seed: String(trial) });
  return cluster.run(async () => {
    const nodes = await Promise.all(Array.from({ length: size }, (_, i) => open(cluster, `n${i}`)));
    await cluster.sleep(SETTLE_MS + 1000 * trial);
    for (const { id } of nodes.splice(0, deaths)) cluster.host(id).powerCut();
    const startMs = cluster.nowMs();
    const isDetected = (): boolean =>
      nodes.every(({ peers }) => peers.filter(({ status }) => status === "dead").length === deaths);
    if (!(await cluster.until(isDetected, TIMEOUT_MS, POLL_INTERVAL_MS)))
      throw new Error(`${deaths} failures were not detected within ${TIMEOUT_MS} ms`);
    return cluster.nowMs() - startMs;
  });
}

function open(cluster: SimulatedCluster, id: string): Promise<Mesh> {
  const addressOf = (name: string): string => `${cluster.host(name).ip}:${PORT}`;
  const { platform } = cluster.host(id).spawn();
  return Mesh.open({ id, bind: addressOf(id), peers: [addressOf("n0")], insecure: true, platform });
}
