/**
 * Uses the mesh as a cache, with bursts of hundreds or thousands of expiring keys.
 *
 * The main workload cannot include these bursts. Its model needs each merge to be atomic, which a
 * large one is not, and its frequent reads keep the indexes from buffering changes.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { type Random, randomBelow } from "../../../lib/random.ts";
import { HandoffError, type MergedMap, Mesh, type MeshMap } from "../../../mesh/mod.ts";
import { findDisconnected } from "../deployment/links.ts";
import { simulateDeployment } from "../deployment/simulate_deployment.ts";
import type {
  DeploymentWorkload,
  LifecycleEvent,
  NodeGeneration,
  ProcedureHooks,
  RunningNode,
  WorkloadContext,
} from "../deployment/workload.ts";
import { DiskErrorMonitor } from "./disk_errors.ts";
import { mirrorOf } from "./expiry_client.ts";
import type { Fail } from "./guarantees.ts";
import type { Mirror } from "./subscribers.ts";
import { pick } from "./updates.ts";

/** Runs one scenario with this workload. */
export const simulateCache = simulateDeployment<CacheNode>((context) => new CacheWorkload(context));

/** Updates per run, multiplied by the number of nodes. It makes a run about as long as any other. */
const REPLICA_UPDATES = 20_000;

/** Each key's TTL is between 80% and 100% of one of these. */
const TTLS_MS = [50, 1000, 3000, 6000, 15_000, 40_000];

/** Time allowed for convergence once the faults have ended. */
const SETTLE_MS = 120_000;

const POLL_INTERVAL_MS = 5000;

/** Share of the operations that are bursts. The others update one key. */
const BURST_PROBABILITY = 0.15;

interface CacheNode {
  readonly mesh: Mesh;
  readonly writer: string;
  /** Values in the first map are negative if they have no TTL. The other maps always use a TTL. */
  readonly maps: readonly [MeshMap<number>, ...MergedMap<number>[]];
  readonly mirrors: readonly Mirror[];
  readonly fail: Fail;
  hasJoined: boolean;
}

class CacheWorkload implements DeploymentWorkload<CacheNode> {
  readonly procedureHooks: ProcedureHooks<CacheNode> = {
    meshOf: ({ mesh }) => mesh,
    isReady: ({ hasJoined }) => hasJoined,
    write: (node) => {
      const progress = node.mesh.map<number>("progress");
      progress.set(node.writer, (progress.get(node.writer) ?? 0) + 1);
      return this.procedureHooks.writesOf(node);
    },
    writesOf: ({ mesh }) => new Map(mesh.map<number>("progress").entries()),
    checkReads: checkSizes,
  };
  readonly #context: WorkloadContext<CacheNode>;
  readonly #keyCount: number;
  readonly #diskErrors: DiskErrorMonitor[] = [];
  #updatesLeft: number;
  #lastValue = 0;

  constructor(context: WorkloadContext<CacheNode>) {
    this.#context = context;
    this.#updatesLeft = Math.ceil(REPLICA_UPDATES / context.deployment.nodes.length);
    this.#keyCount = Math.min(pick([500, 1000, 4000], context.random), this.#updatesLeft);
    context.count("seeds with a cache workload");
  }

  async open({ index, generation, options }: NodeGeneration): Promise<CacheNode> {
    const mesh = await Mesh.open(options);
    const merged = (["sum", "max"] as const).map((merge) => mesh.map(merge, { merge }));
    const maps = [mesh.map<number>("last"), ...merged] as const;
    const node: CacheNode = {
      mesh,
      writer: `${mesh.id}#${generation}`,
      maps,
      mirrors: maps.map((map, at) => mirrorOf(`cache ${at}`, map)),
      fail: (guarantee, message) => this.#context.fail(guarantee, message, index),
      hasJoined: false,
    };
    mesh.on("error", (error) => {
      if (!(error instanceof HandoffError && mesh.isClosed))
        this.#diskErrorsOf(index).check("event", error, node.fail);
    });
    // The promise rejects if the node closes first.
    mesh.joined().then(
      () => (node.hasJoined = true),
      () => {},
    );
    return node;
  }

  async close({ app, index }: RunningNode<CacheNode>): Promise<void> {
    try {
      await app.mesh.close();
    } catch (error) {
      if (error instanceof HandoffError) this.#context.count("failed handoffs");
      else this.#diskErrorsOf(index).check("close", error, app.fail);
    }
  }

  operate({ app, index }: RunningNode<CacheNode>, random: Random): void {
    const isBurst = random() < BURST_PROBABILITY && this.#updatesLeft > 0;
    const count = isBurst ? Math.ceil(this.#keyCount * (0.3 + 0.7 * random())) : 1;
    const action = pick(["writes", "writes", "writes", "touches", "deletes"] as const, random);
    const at = action === "touches" ? 0 : pick([0, 0, 0, 1, 2], random);
    const map = app.maps[at]!;
    const first = randomBelow(random, this.#keyCount);
    const usualTtlMs = pick(TTLS_MS, random);
    this.#updatesLeft -= count;
    this.#context.note(index, `${action} ${count} keys of cache ${at}, starting at k${first}`);
    if (isBurst) this.#context.count(`cache: bursts of ${count < 1000 ? "hundreds" : "thousands"}`);
    for (let i = 0; i < count; i++) {
      const key = `k${(first + i) % this.#keyCount}`;
      const ttlMs = (random() < 0.8 ? usualTtlMs : pick(TTLS_MS, random)) * (1 - 0.2 * random());
      const value = ++this.#lastValue;
      if (action === "deletes") map.delete(key);
      else if ("add" in map) map.add(key, value, { ttlMs });
      else if (action === "touches") map.touch(key, { ttlMs });
      else if (random() < 0.05) map.set(key, -value);
      else map.set(key, value, { ttlMs });
    }
    if (random() < 0.05) checkSizes(app);
  }

  onEvent(event: LifecycleEvent): void {
    this.#diskErrorsOf(event.node).onEvent(event);
  }

  /** Checks that the nodes end up with the same permanent values, and with no others. */
  async check(running: readonly RunningNode<CacheNode>[]): Promise<void> {
    const { cluster } = this.#context;
    const nodes = running.map(({ app }) => app);
    const isSettled = (): boolean => {
      let hasPassed = true;
      for (const node of nodes) {
        checkSizes(node);
        if (hasPassed) checkSettled(node, nodes, () => (hasPassed = false));
      }
      return hasPassed;
    };
    if (!(await cluster.until(isSettled, SETTLE_MS, POLL_INTERVAL_MS)))
      for (const node of nodes) checkSettled(node, nodes, node.fail);
    // The procedures that follow expect every link to work.
    const meshes = nodes.map(({ mesh }) => mesh);
    const disconnected = await findDisconnected(meshes, cluster);
    nodes.find(({ mesh }) => mesh === disconnected)?.fail("reachability", "cannot reach a peer");
  }

  #diskErrorsOf(index: number): DiskErrorMonitor {
    return (this.#diskErrors[index] ??= new DiskErrorMonitor(this.#context.cluster.nowMs));
  }
}

function checkSizes({ maps, fail }: CacheNode): void {
  for (const [at, map] of maps.entries()) {
    const { length } = [...map.entries()];
    if (map.size !== length)
      fail(
        "collection_size",
        `the size of cache ${at} is ${map.size}, but it has ${length} entries`,
      );
  }
}

function checkSettled(node: CacheNode, all: readonly CacheNode[], fail: Fail): void {
  const first = all[0]!;
  if (!node.hasJoined || node.mesh.status().alive !== all.length - 1)
    return fail("convergence", "has not joined exactly the running nodes");
  for (const [at, map] of node.maps.entries()) {
    const entries = [...map.entries()];
    const overdue = entries.find(([, value]) => value > 0);
    if (overdue) return fail("no_late_expiry", `still reads cache ${at}/${overdue[0]}`);
    if (!isDeepStrictEqual(entries, [...first.maps[at]!.entries()]))
      return fail("convergence", `reads other entries of cache ${at} than ${first.mesh.id}`);
  }
  for (const mirror of node.mirrors) mirror.check(fail);
}
