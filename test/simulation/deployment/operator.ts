/**
 * The actions from which the procedures of docs/mesh/deployment.md are built, and their oracle. The
 * operator works on a mesh that has converged and destroys no storage by accident, so the rule is
 * simple: every write survives, whichever nodes remain. A fault during a procedure suspends only the
 * checks of promptness, and the other time limits count from the end of the fault.
 *
 * @module
 */
import { robotName } from "../../../lib/ids.ts";
import { type Random, randomBelow, shuffle } from "../../../lib/random.ts";
import { mergeVersions, type VersionVector, versionOf } from "../../../lib/version_vector.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import type { DeployedNode, NodeConfig } from "./deployed_node.ts";
import { DISTURBANCE_DELAYS_MS, DISTURBANCE_DURATIONS_MS, DISTURBANCES } from "./disturbances.ts";
import { findDisconnected, livePeersOf } from "./links.ts";
import { DATA_DIRECTORY, PORT } from "./node_config.ts";
import type { ProcedureHooks, WorkloadContext } from "./workload.ts";

/** Time allowed for each expected effect, far beyond any protocol timeout. */
const TIMEOUT_MS = 120_000;

/** Time within which the members must see that a node has closed. A failure takes longer. */
const LEAVE_MS = 1000;

/** Time allowed for `replicated()` without faults. Waiting for a failure takes over 4 s. */
const REPLICATED_MS = 2000;

/**
 * The operator polls at growing intervals. The first ones are shorter than a round trip, so that one
 * step follows another as closely as in a script.
 */
const POLL_INTERVAL_MS_MIN = 1;
const POLL_INTERVAL_MS_MAX = 50;
const POLL_INTERVAL_GROWTH = 1.2;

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

export interface ProcedureRun {
  readonly name: string;
  /** Specific to this procedure, so that the shrinker can remove the others. */
  readonly random: Random;
  /** Whether there are no faults, the operator injects one, or the procedure has its own. */
  readonly faults: "none" | "random" | "own";
}

export class Operator<App> {
  readonly context: WorkloadContext<App>;
  /** The nodes that serve clients. */
  members: readonly DeployedNode<App>[];
  /** The settings that all members share. */
  settings: Pick<NodeConfig, "keys" | "insecure" | "cluster">;
  #random: Random;
  #procedure = "";
  /** Whether every link has worked, and no node has been paused, since the procedure began. */
  #isHealthy = true;
  /** Whether the procedure runs with a random fault, which may be long enough to split the mesh. */
  #isDisturbed = false;
  /** The time at which the latest fault ends. */
  #faultEndMs = 0;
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
    for (const node of members) this.#watchLinks(node);
  }

  /** Runs a procedure and checks that the mesh is whole and has all its data afterward. */
  async follow(
    { name, random, faults }: ProcedureRun,
    procedure: () => Promise<void>,
  ): Promise<void> {
    const { cluster } = this.context;
    [this.#procedure, this.#random] = [name, random];
    this.write();
    await this.settle();
    this.context.note(this.members[0]!.index, `is part of the procedure "${name}"`);
    this.context.count(`seeds with procedure: ${name}`);
    if (faults === "own") this.expectFault(0);
    if (faults === "random") this.#disturb();
    await procedure();
    await cluster.sleep(Math.max(0, this.#faultEndMs - cluster.nowMs()));
    await this.settle();
    this.write();
    await this.settle();
    for (const { running } of this.members) this.#hooks.checkReads(running!.app);
    if (!this.#isHealthy) await this.#reconnect();
  }

  /** Records a fault that lasts from now for `durationMs`. */
  expectFault(durationMs: number): void {
    this.#isHealthy = false;
    this.#faultEndMs = Math.max(this.#faultEndMs, this.context.cluster.nowMs() + durationMs);
    this.#hooks.onFault?.(this.#faultEndMs);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[randomBelow(this.#random, choices.length)]!;
  }

  meshOf({ running }: DeployedNode<App>): Mesh {
    return this.#hooks.meshOf(running!.app);
  }

  /**
   * Returns a seed list with just one member. During a fault, it returns the service name instead: if
   * that member left in a partition, no node would know an address on the other side.
   */
  seedsThrough(member: DeployedNode<App>): readonly string[] {
    return this.#isDisturbed ? SERVICE_PEERS : [addressOf(member)];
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
      peers: this.pick([
        SERVICE_PEERS,
        [...addresses, bind],
        this.seedsThrough(this.pick(this.members)),
      ]),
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
    for (const node of nodes) this.#watchLinks(node);
  }

  /** Returns whether one of the open nodes becomes ready in time. */
  becomesReady(nodes: readonly DeployedNode<App>[], timeoutMs: number): Promise<boolean> {
    const isReady = ({ running }: DeployedNode<App>): boolean => this.#hooks.isReady(running!.app);
    return this.#until(() => nodes.some(isReady), timeoutMs);
  }

  /** Starts nodes and waits until they are ready, at which point they must have `expected`. */
  async startReady(nodes: readonly DeployedNode<App>[], expected = this.#settled): Promise<void> {
    await this.start(nodes);
    await Promise.all(nodes.map((node) => this.awaitReady(node, expected)));
  }

  /** Waits until an open node is ready, and checks its data and its peers at that very moment. */
  async awaitReady(node: DeployedNode<App>, expected = this.#settled): Promise<void> {
    const { id, cluster } = node.config;
    const earlier = this.members.filter(({ config }) => config.cluster === cluster);
    const check = async (): Promise<void> => {
      await this.meshOf(node).joined();
      if (!this.has(node, expected))
        await this.fail("readiness", "became ready without the data of the mesh", node);
      const unaware = earlier.find(
        (other) => this.members.includes(other) && !livePeersOf(this.meshOf(other)).includes(id),
      );
      if (unaware !== undefined && this.#isHealthy)
        await this.fail("joined_is_known", `does not list ${id}, which has joined`, unaware);
    };
    const checked = check();
    if (!(await this.becomesReady([node], TIMEOUT_MS)))
      await this.fail("readiness", "a correctly configured node did not become ready", node);
    await checked;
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

  /** Shuts a node down as the guide describes, and returns whether a peer took its data. */
  async leave(node: DeployedNode<App>): Promise<boolean> {
    const isHandedOff = await this.#drain(node);
    await this.stop(node);
    return isHandedOff;
  }

  /**
   * Shuts down a member while another one stays, so its data must be handed off.
   *
   * @param witnesses The members that must see the node leave.
   */
  async handOff(
    node: DeployedNode<App>,
    witnesses: readonly DeployedNode<App>[] = this.members,
  ): Promise<void> {
    const { id } = node.config;
    let isHandedOff = await this.#drain(node);
    // `drain()` does not wait for a partition to heal, so the operator has to.
    if (!isHandedOff && this.#isDisturbed) {
      await this.#until(() => this.#hasHealed && this.#seesAllMembers(node), TIMEOUT_MS);
      isHandedOff = await this.#drain(node);
    }
    if (!isHandedOff)
      await this.fail("drain_handoff", "drain() found no peer, although one was staying", node);
    await this.stop(node);
    const statusAt = (witness: DeployedNode<App>): string =>
      this.meshOf(witness).peers.find((peer) => peer.id === id)?.status ?? "left";
    const unaware = (): DeployedNode<App> | undefined =>
      witnesses.find((witness) => this.members.includes(witness) && statusAt(witness) !== "left");
    // A fault can swallow the announcement.
    if (!(await this.context.cluster.until(() => !unaware(), LEAVE_MS)) && !this.#isDisturbed)
      await this.fail(
        "seen_as_left",
        `lists the closed ${id} as ${statusAt(unaware()!)}`,
        unaware(),
      );
  }

  /** Writes on a member, and checks that `replicated()` waits for the other members and no one else. */
  async replicate(node: DeployedNode<App>): Promise<void> {
    const { id } = node.config;
    const others = this.members.filter((member) => member !== node);
    let confirmed: readonly string[] | undefined;
    this.write(node);
    void this.meshOf(node)
      .replicated()
      .then((result) => (confirmed = result.confirmed));
    const hasEnded = (): boolean => confirmed !== undefined;
    const isPrompt = await this.context.cluster.until(hasEnded, REPLICATED_MS);
    if (!isPrompt && this.#isHealthy)
      await this.fail("prompt_completion", `replicated() takes over ${REPLICATED_MS} ms`, node);
    await this.expect("prompt_completion", `replicated() did not end on ${id}`, hasEnded);
    const missed = others.find(
      (other) => this.members.includes(other) && !confirmed!.includes(other.config.id),
    );
    if (missed !== undefined && this.#isHealthy)
      await this.fail("read_your_writes", `replicated() omits ${missed.config.id}`, node);
  }

  /** Closes a node and waits until its process has exited. */
  async stop(node: DeployedNode<App>): Promise<void> {
    node.resume();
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

  /**
   * Writes on a node. From now on, that write and its causal past must survive. Like every call into
   * a node's process, it ends a pause.
   */
  write(node: DeployedNode<App> = this.pick(this.members)): VersionVector {
    node.resume();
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
    if (await this.#until(() => !members.some(isBehind), TIMEOUT_MS)) {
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
    if (!(await this.#until(condition, timeoutMs))) await this.fail(checker, failure);
  }

  /** Reports a violation. The promise never settles, so that the procedure does not continue. */
  fail(checker: string, message: string, node?: DeployedNode<App>): Promise<never> {
    this.context.fail(checker, `${message} (procedure "${this.#procedure}")`, node?.index);
    return new Promise(() => {});
  }

  async #drain(node: DeployedNode<App>): Promise<boolean> {
    const { id } = node.config;
    node.resume();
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
    return isHandedOff!;
  }

  /** Schedules a random fault. */
  #disturb(): void {
    const { cluster, note, count } = this.context;
    const [name, begin] = this.pick(Object.entries(DISTURBANCES));
    const delayMs = this.pick(DISTURBANCE_DELAYS_MS);
    const durationMs = this.pick(DISTURBANCE_DURATIONS_MS);
    this.#isDisturbed = true;
    this.expectFault(delayMs + durationMs);
    cluster.after(delayMs, () => {
      const nodes = shuffle([...this.#registered], this.#random);
      if (nodes.length === 0) return;
      note(nodes[0]!.index, `is affected by a ${name} for ${durationMs} ms`);
      count(`procedures with a fault: ${name}`);
      cluster.after(durationMs, begin(nodes, cluster, this.#random));
    });
  }

  /** Waits until every link works again after a fault. */
  async #reconnect(): Promise<void> {
    const meshes = this.members.map((node) => this.meshOf(node));
    const mesh = await findDisconnected(meshes, this.context.cluster);
    if (mesh !== undefined)
      await this.fail("reachability", `${mesh.id} cannot reach a peer after the fault has ended`);
    this.#isHealthy = true;
    this.#isDisturbed = false;
  }

  #watchLinks(node: DeployedNode<App>): void {
    this.meshOf(node).on("peer", ({ kind, id }) => {
      const isMember = this.members.some(({ config }) => config.id === id);
      if (kind === "unreachable" && isMember && this.#isHealthy)
        void this.fail("reachability", `reports ${id} as unreachable on a healthy link`, node);
    });
  }

  /** Polls `condition` for `timeoutMs` beyond the end of the fault, and returns its last result. */
  async #until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    const { cluster } = this.context;
    const endMs = Math.max(cluster.nowMs(), this.#faultEndMs) + timeoutMs;
    let intervalMs = POLL_INTERVAL_MS_MIN;
    while (!condition()) {
      if (cluster.nowMs() >= endMs) return false;
      await cluster.sleep(intervalMs);
      intervalMs = Math.min(POLL_INTERVAL_GROWTH * intervalMs, POLL_INTERVAL_MS_MAX);
    }
    return true;
  }

  get #hasHealed(): boolean {
    return this.context.cluster.nowMs() >= this.#faultEndMs;
  }

  #seesAllMembers(node: DeployedNode<App>): boolean {
    const live = this.meshOf(node).peers.filter(({ status }) => status === "alive");
    return this.members.every(
      (other) => other === node || live.some(({ id }) => id === other.config.id),
    );
  }

  #knowsMembers(node: DeployedNode<App>): boolean {
    const { alive } = this.meshOf(node).status();
    return alive === this.members.length - 1 && this.#seesAllMembers(node);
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
