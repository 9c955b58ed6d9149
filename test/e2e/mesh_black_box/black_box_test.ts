/**
 * Tests durability with five real processes, over real UDP sockets and files. The seed selects the
 * order of the faults and the affected nodes; the timing is not reproducible.
 */
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { test, vi } from "vitest";

import { type Random, randomBelow, seededRandom, shuffle } from "../../../lib/random.ts";
import { freePorts } from "../../support/free_ports.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";
import { byTier, seeds } from "../../support/runs.ts";
import { IN_MEMORY, NODE_IDS, PERSISTENT, ProcessCluster } from "./process_cluster.ts";

/** Long enough for the failure detector to declare a node dead. */
const FAULT_MS = 1000;

const FAULTS = [killOneNode, pauseOneNode, killDuringPartition, restartStaleNodesFirst];

vi.setConfig({ maxConcurrency: availableParallelism() });

const SEEDS = seeds(3, 20);

for (const [rows, tier] of byTier(SEEDS.slice(0, 1), SEEDS.slice(1)))
  test.concurrent.for(rows)(
    "nothing is lost, resurrected or counted twice despite kills, pauses, partitions and outages (seed %s)",
    { ...tier, ...REQUIRES_POSIX },
    async (seed, { expect }) => {
      const random = seededRandom(seed);
      await using cluster = new ProcessCluster(
        await freePorts(NODE_IDS.length),
        seededRandom(`clients ${seed}`),
      );
      cluster.start(NODE_IDS);
      await cluster.waitForFlushes(NODE_IDS);
      for (const inject of shuffle([...FAULTS], random)) {
        await inject(cluster, random);
        await cluster.waitForFlushes(NODE_IDS);
      }
      const state = await cluster.converge();
      const { operations, flushed, deleted } = cluster.oracle;
      console.log(
        `seed ${seed}: ${flushed.size} of ${operations.length} operations flushed, ${deleted.size} keys deleted`,
      );
      expect([...cluster.oracle.findViolations(state)]).toEqual([]);
      expect(flushed.size / operations.length).toBeGreaterThan(0.9);
      expect(deleted.size).toBeGreaterThan(10);
    },
  );

async function killOneNode(cluster: ProcessCluster, random: Random): Promise<void> {
  const id = pick(NODE_IDS, random);
  await cluster.kill([id]);
  cluster.start([id]);
}

async function pauseOneNode(cluster: ProcessCluster, random: Random): Promise<void> {
  const id = pick(NODE_IDS, random);
  cluster.signal(id, "SIGSTOP");
  await Promise.all([cluster.waitForFlushes(allExcept([id])), sleep(FAULT_MS)]);
  cluster.signal(id, "SIGCONT");
}

/** Leaves a single disk with the only copy of the minority's writes. */
async function killDuringPartition(cluster: ProcessCluster, random: Random): Promise<void> {
  const minority = [pick(PERSISTENT, random), pick(IN_MEMORY, random)];
  await cluster.partition(minority);
  await Promise.all([cluster.waitForFlushes(NODE_IDS), sleep(FAULT_MS)]);
  await cluster.kill(minority);
  await cluster.partition([]);
  cluster.start(minority);
}

/** Kills all nodes, then runs the outdated and empty ones before those with the latest data. */
async function restartStaleNodesFirst(cluster: ProcessCluster, random: Random): Promise<void> {
  const stale = pick(PERSISTENT, random);
  await cluster.kill([stale]);
  await cluster.waitForFlushes(allExcept([stale]));
  await cluster.kill(NODE_IDS);
  const first = [stale, ...IN_MEMORY];
  cluster.start(first);
  await cluster.waitForFlushes(first);
  cluster.start(allExcept(first));
}

function pick(ids: readonly string[], random: Random): string {
  return ids[randomBelow(random, ids.length)]!;
}

function allExcept(ids: readonly string[]): string[] {
  return NODE_IDS.filter((id) => !ids.includes(id));
}
