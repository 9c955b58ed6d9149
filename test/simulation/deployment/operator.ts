/**
 * The actions from which the procedures of docs/mesh/deployment.md are built, and their oracle. The
 * operator works on a mesh that has converged and destroys no storage by accident, so the rule is
 * simple: every write survives, whichever nodes remain.
 *
 * @module
 */
import { robotName } from "../../../lib/ids.ts";
import { type Random, randomBelow } from "../../../lib/random.ts";
import { mergeVersions, type VersionVector, versionOf } from "../../../lib/version_vector.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import type { DeployedNode, NodeConfig } from "./deployed_node.ts";
import { DATA_DIRECTORY, PORT } from "./node_config.ts";
import type { ProcedureHooks, WorkloadContext } from "./workload.ts";

/** Time allowed for each expected effect, far beyond any protocol timeout. */
const TIMEOUT_MS = 120_000;

/** Time within which the members must see that a node has closed. A failure takes longer. */
const LEAVE_MS = 1000;

/** Interval of the readiness probe. */
const PROBE_INTERVAL_MS = 100;

/** A name with one record per running node, like a Compose service. */
const SERVICE_NAME = "members.test";

/** The seed list that consists of the service name. It includes the node that resolves it. */
export const SERVICE_PEERS = [`${SERVICE_NAME}:${PORT}`];

export interface OperatorOptions<App> {
  readonly context: WorkloadContext<App>;
  readonly hooks: ProcedureHooks<App>;
  /** The nodes of the mesh, all of which are open. */
  readonly members: readonly DeployedNode<App>[];
  readonly createNode: (index: number, config: NodeConfig) => DeployedNode<App>;
}

export class Operator<App> {
  readonly context: WorkloadContext<App>;
  /** The nodes that serve clients. */
  members: readonly DeployedNode<App>[];
  /** The settings that all members share. */
  settings: Pick<NodeConfig, "keys" | "insecure" | "cluster">;
  #random: Random;
  #procedure = "";
  readonly #hooks: ProcedureHooks<App>;
  readonly #createNode: OperatorOptions<App>["createNode"];
  /** The nodes that the service name resolves to. */
  readonly #registered: Set<DeployedNode<App>>;
  /** All writes so far, and those that are known to have reached every member. */
  #written: VersionVector = new Map();
  #settled: VersionVector = new Map();

  constructor({ context, hooks, members, createNode }: OperatorOptions<App>) {
    const { keys, insecure } = members[0]!.config;
    this.context = context;
    this.members = members;
    this.settings = { keys, insecure };
    this.#random = context.random;
    this.#hooks = hooks;
    this.#createNode = createNode;
    this.#registered = new Set(members);
  }

  /**
   * Runs a procedure and checks that the mesh is whole and has all its data afterward.
   *
   * @param random Specific to this procedure, so that the shrinker can remove the others.
   */
  async follow(name: string, random: Random, procedure: () => Promise<void>): Promise<void> {
    [this.#procedure, this.#random] = [name, random];
    this.write();
    await this.settle();
    this.context.note(this.members[0]!.index, `is part of the procedure "${name}"`);
    this.context.count(`seeds with procedure: ${name}`);
    await procedure();
    await this.settle();
    this.write();
    await this.settle();
    for (const { running } of this.members) this.#hooks.checkReads(running!.app);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[randomBelow(this.#random, choices.length)]!;
  }

  meshOf({ running }: DeployedNode<App>): Mesh {
    return this.#hooks.meshOf(running!.app);
  }

  /** Configures a node on a new host, without starting it. */
  create(overrides: Partial<NodeConfig> = {}): DeployedNode<App> {
    const { cluster } = this.context;
    let index = 0;
    while (cluster.hasHost(robotName(index))) index += 1;
    const id = robotName(index);
    const bind = `${cluster.host(id).ip}:${PORT}`;
    const addresses = this.members.map(addressOf);
    return this.#createNode(index, {
      id,
      bind,
      peers: this.pick([SERVICE_PEERS, [...addresses, bind], [this.pick(addresses)]]),
      ...this.settings,
      ...this.pick([{}, { dir: DATA_DIRECTORY }]),
      ...overrides,
    });
  }

  /** Starts nodes at the same time, and waits until they are open. */
  async start(nodes: readonly DeployedNode<App>[]): Promise<void> {
    for (const node of nodes) this.#registered.add(node);
    this.#updateService();
    for (const node of nodes) node.start();
    await this.expect("liveness", "a node did not open", () =>
      nodes.every(({ state }) => state === "open"),
    );
  }

  /** Polls the readiness of open nodes, and returns whether one became ready in time. */
  async becomesReady(nodes: readonly DeployedNode<App>[], timeoutMs: number): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += PROBE_INTERVAL_MS) {
      for (const { running } of nodes) if (this.#hooks.isReady(running!.app)) return true;
      await this.context.cluster.sleep(PROBE_INTERVAL_MS);
    }
    return false;
  }

  /** Starts nodes and waits until they are ready, at which point they must have `expected`. */
  async startReady(nodes: readonly DeployedNode<App>[], expected = this.#settled): Promise<void> {
    await this.start(nodes);
    const checks = nodes.map(async (node) => {
      if (!(await this.becomesReady([node], TIMEOUT_MS)))
        await this.fail("readiness", "a correctly configured node did not become ready", node);
      if (!this.has(node, expected))
        await this.fail("readiness", "became ready without the data of the mesh", node);
    });
    await Promise.all(checks);
  }

  /** Starts nodes, and makes them members once they are ready. */
  async join(nodes: readonly DeployedNode<App>[]): Promise<void> {
    await this.startReady(nodes);
    this.members = [...this.members, ...nodes];
  }

  /** Adds members until there are at least `size`. */
  async grow(size: number): Promise<void> {
    while (this.members.length < size) await this.join([this.create()]);
    await this.settle();
  }

  /**
   * Shuts a node down as the guide describes, and returns whether a peer took its data.
   *
   * @param witnesses The members that must see the node leave.
   */
  async leave(
    node: DeployedNode<App>,
    witnesses: readonly DeployedNode<App>[] = this.members,
  ): Promise<boolean> {
    const { id } = node.config;
    this.members = this.members.filter((member) => member !== node);
    let isHandedOff: boolean | undefined;
    this.context.note(node.index, "drains");
    void this.meshOf(node)
      .drain()
      .then((result) => (isHandedOff = result.isHandedOff));
    await this.expect(
      "drain_handoff",
      `drain() did not end on ${id}`,
      () => isHandedOff !== undefined,
    );
    await this.stop(node);
    const others = witnesses.filter((witness) => witness !== node);
    const statusAt = (witness: DeployedNode<App>): string =>
      this.meshOf(witness).peers.find((peer) => peer.id === id)?.status ?? "left";
    const unaware = (): DeployedNode<App> | undefined =>
      others.find((witness) => statusAt(witness) !== "left");
    if (!(await this.context.cluster.until(() => !unaware(), LEAVE_MS)))
      await this.fail(
        "seen_as_left",
        `lists the closed ${id} as ${statusAt(unaware()!)}`,
        unaware(),
      );
    return isHandedOff!;
  }

  /** Closes a node and waits until its process has exited. */
  async stop(node: DeployedNode<App>): Promise<void> {
    node.stop();
    await this.expect("liveness", `${node.config.id} did not close`, () => node.state === "down");
    this.#registered.delete(node);
    this.#updateService();
  }

  /** Kills a member for good. Call it only when the other members have all its writes. */
  crash(node: DeployedNode<App>): void {
    node.retire();
    this.members = this.members.filter((member) => member !== node);
    this.#registered.delete(node);
    this.#updateService();
  }

  /** Writes on a node. From now on, that write and its causal past must survive. */
  write(node: DeployedNode<App> = this.pick(this.members)): VersionVector {
    const seen = this.#hooks.write(node.running!.app);
    this.#written = mergeVersions(this.#written, seen);
    return seen;
  }

  has({ running }: DeployedNode<App>, writes: VersionVector): boolean {
    return countMissing(this.#hooks.writesOf(running!.app), writes) === 0;
  }

  /** Waits until every member has every write, and lists exactly the other members as live. */
  async settle(): Promise<void> {
    const { members } = this;
    const isBehind = (node: DeployedNode<App>): boolean =>
      !this.has(node, this.#written) || !this.#knowsMembers(node);
    if (await this.context.cluster.until(() => !members.some(isBehind), TIMEOUT_MS)) {
      this.#settled = this.#written;
      return;
    }
    const held = members.map(({ running }) => this.#hooks.writesOf(running!.app));
    const lost = countMissing(held.reduce(mergeVersions), this.#written);
    const total = countMissing(new Map(), this.#written);
    if (lost > 0) return this.fail("data_survival", `${lost} of ${total} writes are on no member`);
    return this.fail(
      "convergence",
      "lacks a write or has wrong live peers",
      members.find(isBehind),
    );
  }

  /** Waits for `condition`, and reports `failure` if it does not become true in time. */
  async expect(
    checker: string,
    failure: string,
    condition: () => boolean,
    timeoutMs = TIMEOUT_MS,
  ): Promise<void> {
    if (!(await this.context.cluster.until(condition, timeoutMs)))
      await this.fail(checker, failure);
  }

  /** Reports a violation. The promise never settles, so that the procedure does not continue. */
  fail(checker: string, message: string, node?: DeployedNode<App>): Promise<never> {
    this.context.fail(checker, `${message} (procedure "${this.#procedure}")`, node?.index);
    return new Promise(() => {});
  }

  #knowsMembers(node: DeployedNode<App>): boolean {
    const live = this.meshOf(node).peers.filter(({ status }) => status === "alive");
    return (
      this.meshOf(node).status().alive === this.members.length - 1 &&
      this.members.every((other) => other === node || live.some(({ id }) => id === other.config.id))
    );
  }

  #updateService(): void {
    const ips = [...this.#registered].map(({ host }) => host.ip);
    this.context.cluster.dns.set(SERVICE_NAME, ips);
  }
}

/** Returns the address at which peers reach a node. */
export function addressOf({ host }: Pick<DeployedNode<unknown>, "host">): string {
  return `${host.ip}:${PORT}`;
}

function countMissing(held: VersionVector, required: VersionVector): number {
  return required
    .entries()
    .reduce((sum, [writer, count]) => sum + Math.max(0, count - versionOf(held, writer)), 0);
}
