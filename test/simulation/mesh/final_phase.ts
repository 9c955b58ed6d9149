/**
 * The end of a mesh run. Faults have ended, so this phase can enforce deadlines: the survivors must
 * converge, serve newcomers under load, notice their departure, become idle and recover from
 * the isolation of a minority.
 *
 * @module
 */
import { shuffle } from "../../../lib/random.ts";
import { MergeRuleConflictError } from "../../../mesh/mod.ts";
import type { NodeGeneration, WorkloadContext } from "../deployment/workload.ts";
import { nodesWithStep } from "../deployment/deployment.ts";
import { findDisconnected, RECONNECT_MS, unreachablePeersOf } from "../deployment/links.ts";
import { checkInvalidCalls } from "./api_checks.ts";
import { HOT_KEYS, type MeshClient } from "./client.ts";
import { ONLY_KEY } from "./collections.ts";
import type { Fail } from "./guarantees.ts";
import { checkIsolation } from "./isolation.ts";
import { type MeshOracle, SEED_TIMEOUT_MS, WAIT_METHODS } from "./oracle.ts";
import { checkClocks, checkConverged, checkReaped, checkStorage } from "./steady_state.ts";
import type { UpdateGenerator } from "./updates.ts";

/** Time allowed for convergence, and the documented time after which tombstones are gone. */
const SETTLE_MS = 120_000;

/** Time allowed for a wait on a healthy network. A join may first have to time out on a seed. */
const PROMPT_MS = SEED_TIMEOUT_MS + 5000;

/** Interval of continuous writes. It is short enough that a commit is always in flight. */
export const WRITE_INTERVAL_MS = 4;

/** Share of runs that include each optional stage. Each costs as much as the fault phase. */
const STAGE_PROBABILITY = 0.3;

const POLL_INTERVAL_MS = 1000;
const IDLE_WINDOW_MS = 10_000;

/** Limits per idle node, about twice the highest values measured. */
const IDLE_BYTES_PER_SECOND_MAX = 1500;
const IDLE_TIMERS_MAX = 25;

/** An idle node has its UDP and TCP ports, but no connection. */
const IDLE_SOCKETS_MAX = 2;

export interface FinalPhaseOptions {
  readonly context: WorkloadContext<MeshClient>;
  readonly oracle: MeshOracle;
  readonly updates: UpdateGenerator;
  readonly reapTimeoutMs: number;
  /** Opens an additional node. */
  readonly open: (node: NodeGeneration) => Promise<MeshClient>;
}

export class FinalPhase {
  readonly #options: FinalPhaseOptions;
  readonly #context: WorkloadContext<MeshClient>;
  /** The surviving nodes, in random order. */
  readonly #survivors: readonly MeshClient[];
  /** IDs of the running nodes, while all links are known to work. */
  readonly #healthy = new Set<string>();

  constructor(survivors: readonly MeshClient[], options: FinalPhaseOptions) {
    this.#options = options;
    this.#context = options.context;
    this.#survivors = shuffle([...survivors], options.context.random);
  }

  async run(): Promise<void> {
    const survivors = this.#survivors;
    for (const client of survivors) this.#watchLinks(client);
    await this.#eventually(survivors, (client, fail) => {
      if (client.isMerging()) fail("convergence", "is still merging");
    });
    this.#options.oracle.onHealed(survivors);
    await this.#converge(survivors);
    await this.#reconnect();
    const needsPeer = survivors.length === 1 && this.#options.oracle.pendingWaits.length > 0;
    if (this.#context.random() < STAGE_PROBABILITY || needsPeer) await this.#hostNewcomers();
    else if (survivors.length > 1) await this.#checkPromptness(survivors);
    if (this.#context.random() < STAGE_PROBABILITY) await this.#checkIdle();
    if (this.#context.random() < STAGE_PROBABILITY && survivors.length > 2) {
      this.#healthy.clear();
      await checkIsolation(survivors, this.#context);
      await this.#converge(survivors);
      await this.#reconnect();
    }
    if (this.#canKnowTime())
      await this.#eventually(survivors, (client, fail) => checkClocks(client, survivors, fail));
    await checkInvalidCalls(survivors[0]!);
    if (survivors.length > 1) await this.#checkRuleConflict(survivors[0]!, survivors[1]!);
    this.#healthy.clear();
  }

  /** Waits until every link works. From then on, no node may report another as unreachable. */
  async #reconnect(): Promise<void> {
    const survivors = this.#survivors;
    const meshes = survivors.map(({ mesh }) => mesh);
    const disconnected = await findDisconnected(meshes, this.#context.cluster);
    for (const { id, mesh, fail } of survivors) {
      if (mesh === disconnected || unreachablePeersOf(mesh).length > 0)
        fail("reachability", `still cannot reach a peer after ${RECONNECT_MS} ms without faults`);
      this.#healthy.add(id);
    }
  }

  #watchLinks({ mesh, fail }: MeshClient): void {
    mesh.on("peer", ({ kind, id }) => {
      if (kind === "unreachable" && this.#healthy.has(id))
        fail("reachability", `reports ${id} as unreachable on a healthy link`);
    });
  }

  /** Without a peer, a node cannot tell a suspension from a simultaneous change of its clock. */
  #canKnowTime(): boolean {
    const { deployment, hasClockFaults } = this.#context;
    if (this.#survivors.length > 1 || !hasClockFaults) return true;
    return !nodesWithStep(deployment, "suspend").includes(this.#survivors[0]!.node.index);
  }

  async #converge(clients: readonly MeshClient[]): Promise<void> {
    await this.#eventually(clients, (client, fail) => checkConverged(client, clients, fail));
    for (const client of clients) client.checkReads();
  }

  /** Adds two nodes that set the same ephemeral key. Then one crashes and the other leaves. */
  async #hostNewcomers(): Promise<void> {
    const newcomers = await Promise.all([this.#openNewcomer(0), this.#openNewcomer(1)]);
    for (const client of newcomers) {
      this.#healthy.add(client.id);
      this.#watchLinks(client);
      client.setEphemeral(HOT_KEYS[0]!, `ephemeral ${client.id}`);
    }
    await this.#checkPromptness([...this.#survivors, ...newcomers]);
    const [crashing, leaving] = newcomers;
    await this.#checkPromptness([crashing]);
    this.#healthy.delete(crashing.id);
    crashing.node.process.kill();
    await this.#converge([...this.#survivors, leaving]);
    await this.#checkPromptness([leaving, ...this.#survivors]);
    void this.#options.oracle.wait(leaving, "drain");
    await this.#checkPromptness([leaving]);
    await leaving.close();
    await this.#converge(this.#survivors);
  }

  /** Opens one of two empty nodes whose seeds are each other and a survivor. */
  #openNewcomer(position: 0 | 1): Promise<MeshClient> {
    const { cluster, deployment } = this.#context;
    const seed = this.#survivors[0]!;
    const { keys, insecure } = seed.node.options;
    const index = deployment.nodes.length + position;
    const id = `r${index + 1}`;
    const twin = `r${deployment.nodes.length + 2 - position}`;
    const addressOf = (name: string): string => `${cluster.host(name).ip}:5000`;
    const process = cluster.host(id).spawn();
    const peers = [addressOf(twin), seed.mesh.status().address];
    const options = { id, keys, insecure, peers, bind: addressOf(id), platform: process.platform };
    return this.#options.open({ index, generation: 1, options, process });
  }

  /** Checks that new and earlier waits complete while the first client keeps writing. */
  async #checkPromptness(clients: readonly MeshClient[]): Promise<void> {
    const { oracle, updates } = this.#options;
    const { cluster } = this.#context;
    const writer = clients[0]!;
    updates.insert(writer);
    for (const client of clients)
      for (const method of WAIT_METHODS) void oracle.wait(client, method);
    const startMs = cluster.nowMs();
    while (oracle.pendingWaits.length > 0 && cluster.nowMs() < startMs + PROMPT_MS) {
      writer.write("counter", ONLY_KEY, 1);
      await cluster.sleep(WRITE_INTERVAL_MS);
    }
    for (const { client, method } of oracle.pendingWaits)
      client.fail(
        "prompt_completion",
        `${method}() is still pending after ${PROMPT_MS} ms without faults`,
      );
  }

  async #checkIdle(): Promise<void> {
    const { oracle, reapTimeoutMs } = this.#options;
    const clients = this.#survivors;
    await this.#eventually(clients, (client, fail) => checkStorage(client, clients, oracle, fail));
    for (const { expiringWrites } of oracle.expiringKeys)
      this.#context.count("expiry: memory freed", expiringWrites);
    if (reapTimeoutMs < SETTLE_MS) await this.#eventually(clients, checkReaped);
    await this.#converge(clients);
    const bytesSent = (): number =>
      clients.reduce((sum, { node }) => sum + node.process.usage.bytesSent, 0);
    const bytesBefore = bytesSent();
    await this.#context.cluster.sleep(IDLE_WINDOW_MS);
    const rate = Math.round((bytesSent() - bytesBefore) / clients.length / (IDLE_WINDOW_MS / 1000));
    if (rate > IDLE_BYTES_PER_SECOND_MAX)
      clients[0]!.fail("idle_cost", `idle nodes send ${rate} bytes per second each`);
    for (const { node, fail } of clients) {
      const { timers, sockets } = node.process.usage;
      if (timers > IDLE_TIMERS_MAX) fail("idle_cost", `has ${timers} timers while idle`);
      if (sockets > IDLE_SOCKETS_MAX) fail("idle_cost", `has ${sockets} sockets while idle`);
    }
  }

  async #checkRuleConflict(reader: MeshClient, writer: MeshClient): Promise<void> {
    let isReported = false;
    reader.mesh.on("error", (error) => (isReported ||= error instanceof MergeRuleConflictError));
    reader.mesh.map("disputed", { merge: "max" });
    writer.mesh.map("disputed", { merge: "sum" }).add("key", 1);
    if (!(await this.#context.cluster.until(() => isReported, PROMPT_MS)))
      reader.fail(
        "merge_rule_conflict",
        `did not report that ${writer.id} uses another merge rule`,
      );
  }

  /** Waits until all clients pass `check` at once, and reports their failures on timeout. */
  async #eventually(
    clients: readonly MeshClient[],
    check: (client: MeshClient, fail: Fail) => void,
  ): Promise<void> {
    const passes = (client: MeshClient): boolean => {
      let hasPassed = true;
      check(client, () => (hasPassed = false));
      return hasPassed;
    };
    if (await this.#context.cluster.until(() => clients.every(passes), SETTLE_MS, POLL_INTERVAL_MS))
      return;
    for (const client of clients) check(client, client.fail);
  }
}
