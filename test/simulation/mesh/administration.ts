/**
 * Administrative tasks on a mesh that has converged: monitoring, manual partitions,
 * starting a node twice by mistake, reusing an address, and surviving disk, power, clock and
 * link faults.
 *
 * @module
 */
import { Mesh, MeshObserver } from "../../../mesh/mod.ts";
import { hasErrorCode } from "../../../lib/platform/file_system.ts";
import type { NodeOptions, WorkloadContext } from "../deployment/workload.ts";
import { errorOf } from "./api_checks.ts";
import { checkBrokenLink } from "./broken_link.ts";
import type { MeshClient } from "./client.ts";
import { checkFastClock } from "./fast_clock.ts";
import { checkStaleReplicas } from "./stale_replicas.ts";
import { pick } from "./updates.ts";

/** Time allowed for each expected effect. */
const TIMEOUT_MS = 120_000;

/** Long enough for a handshake or a commit to reach every node of a healthy mesh. */
const PROPAGATION_MS = 2000;

/** Long enough for the members to retry the address of a reaped member several times. */
const RECONNECT_MS = 15_000;

const TASK_PROBABILITY = 0.2;

export class Administration {
  readonly #context: WorkloadContext<MeshClient>;
  readonly #meshes: readonly Mesh[];
  /** The node on which tasks are performed. */
  readonly #target: MeshClient;
  #hostCount = 0;

  constructor(survivors: readonly MeshClient[], context: WorkloadContext<MeshClient>) {
    this.#context = context;
    this.#meshes = survivors.map(({ mesh }) => mesh);
    this.#target = survivors[0]!;
  }

  /** Performs a random subset of the tasks. Their writes bypass the model of the default map. */
  async run(): Promise<void> {
    const isChosen = (): boolean => this.#context.random() < TASK_PROBABILITY;
    const { dir } = this.#target.node.options;
    if (isChosen()) await this.#observe();
    if (isChosen()) await this.#publishProbePayload();
    if (isChosen()) await this.#partition();
    if (isChosen()) await this.#reuseId();
    if (isChosen()) await this.#reuseAddress();
    if (isChosen() && dir !== undefined) await this.#reuseDirectory();
    if (isChosen()) await this.#openOnFullDisk();
    if (isChosen()) await this.#cutPowerAfterFlush();
    if (isChosen())
      await checkFastClock([this.#newHost(), this.#newHost(), this.#newHost()], this.#context);
    if (isChosen()) await checkStaleReplicas(() => this.#newHost(), this.#context);
    if (isChosen())
      await checkBrokenLink([this.#newHost(), this.#newHost(), this.#newHost()], this.#context);
  }

  get #others(): readonly Mesh[] {
    return this.#meshes.slice(1);
  }

  async #observe(): Promise<void> {
    let isReported = false;
    const observer = await MeshObserver.open({
      ...this.#newHost(),
      event: ({ kind }) => (isReported ||= kind === "wrote"),
    });
    await this.#expect("observer", "the observer did not subscribe to every node", () =>
      this.#meshes.every((mesh) => mesh.status().observers.includes(observer.id)),
    );
    await this.#replicate("observed");
    await this.#expect("observer", "the observer missed a write", () => isReported);
    await observer.close();
  }

  async #publishProbePayload(): Promise<void> {
    const { mesh } = this.#target;
    const payload = Buffer.from(`load of ${mesh.id}`);
    const waiting = new Set(this.#others);
    for (const other of waiting)
      other.on("probePayload", ({ id, bytes }) => {
        if (id === mesh.id && payload.equals(bytes)) waiting.delete(other);
      });
    mesh.setProbePayload(() => payload);
    await this.#expect("probe_payload", "a peer missed the payload", () => waiting.size === 0);
  }

  async #partition(): Promise<void> {
    const { mesh } = this.#target;
    const changes = mesh.changes();
    mesh.partition(this.#others.map(({ id }) => id));
    mesh.set("isolated", "value");
    if ((await changes.next()).value?.key !== "isolated")
      this.#target.fail("listener_order", "changes() did not yield the latest write");
    await changes.return?.();
    await this.#context.cluster.sleep(PROPAGATION_MS);
    if (this.#others.some((other) => other.get("isolated")))
      this.#context.fail("manual_partition", "a write crossed the partition");
    mesh.partition([]);
    await this.#replicate("reconnected");
  }

  async #reuseId(): Promise<void> {
    const older = await Mesh.open({ ...this.#newHost(), id: "twin" });
    await older.joined();
    await this.#context.cluster.sleep(PROPAGATION_MS);
    const newer = await Mesh.open({ ...this.#newHost(), id: "twin" });
    let hasLeft = false;
    older.on("nameConflict", () => this.#context.fail("duplicate_id", "the older node left"));
    newer.on("nameConflict", () => (hasLeft = true));
    await this.#expect("duplicate_id", "the newer node did not leave", () => hasLeft);
    await Promise.all([older.close(), newer.close()]);
  }

  /** Kills a member and starts an unrelated mesh with the same key at its address. */
  async #reuseAddress(): Promise<void> {
    const { cluster, random, count } = this.#context;
    const options = this.#newHost();
    const host = cluster.host(options.id);
    await (await Mesh.open(options)).joined();
    await cluster.sleep(PROPAGATION_MS);
    host.powerCut();
    // By then, the member is still considered alive, is suspected, or is dead and perhaps reaped.
    await cluster.sleep(pick([0, 3000, 15_000], random));
    const { platform } = host.spawn();
    const stranger = await Mesh.open({ ...options, id: "stranger", peers: [], platform });
    count("reused addresses");
    if (await cluster.until(() => stranger.peers.length > 0, RECONNECT_MS))
      this.#target.fail(
        "address_reuse",
        `merged with another mesh at the address of ${options.id}`,
      );
    await stranger.close();
  }

  async #reuseDirectory(): Promise<void> {
    const error = await errorOf(() => Mesh.open(this.#target.node.options));
    if (!hasErrorCode(error, "ERR_STORAGE_LOCKED"))
      this.#context.fail("directory_lock", `expected a locked directory, got ${String(error)}`);
  }

  async #openOnFullDisk(): Promise<void> {
    const options = { ...this.#newHost(), peers: [], dir: "/data" };
    const { disk } = this.#context.cluster.host(options.id);
    disk.capacityBytes = 0;
    const error = await errorOf(() => Mesh.open(options));
    if (!hasErrorCode(error, "ERR_STORAGE_UNAVAILABLE"))
      this.#context.fail("disk_errors", `expected unavailable storage, got ${String(error)}`);
    disk.capacityBytes = Infinity;
    await (await Mesh.open(options)).close();
  }

  /**
   * Cuts the power as soon as a peer has confirmed a flush, a moment that random faults rarely hit.
   * The two nodes form their own mesh, so that the confirming peer is known.
   */
  async #cutPowerAfterFlush(): Promise<void> {
    const { cluster, fail } = this.#context;
    const options = { ...this.#newHost(), peers: [], dir: "/data" };
    const holder = await Mesh.open(options);
    const writer = await Mesh.open({ ...this.#newHost(), peers: [options.bind] });
    await cluster.sleep(PROPAGATION_MS);
    writer.set("confirmed", "value");
    await writer.flush();
    for (const { id } of [writer, holder]) cluster.host(id).powerCut();
    const { platform } = cluster.host(holder.id).spawn();
    const restarted = await Mesh.open({ ...options, platform });
    if (restarted.get("confirmed") === undefined)
      fail("flush_durability", `${holder.id} confirmed a write and lost it in a power cut`);
    await restarted.close();
  }

  /** Writes a new key and waits until every node has it. */
  #replicate(key: string): Promise<void> {
    this.#target.mesh.set(key, "value");
    return this.#expect("convergence", `the key "${key}" did not reach every node`, () =>
      this.#others.every((mesh) => mesh.get(key)),
    );
  }

  /** Starts a process on a new host, and returns the options that connect it to the mesh. */
  #newHost(): NodeOptions {
    const { keys, insecure, bind } = this.#target.node.options;
    // Traces derive a node's index from its host name. The final phase uses the first two spare ones.
    const id = `r${this.#context.deployment.nodes.length + 2 + ++this.#hostCount}`;
    const host = this.#context.cluster.host(id);
    const { platform } = host.spawn();
    return { id, keys, insecure, platform, peers: [bind], bind: `${host.ip}:5000` };
  }

  async #expect(checker: string, failure: string, condition: () => boolean): Promise<void> {
    if (!(await this.#context.cluster.until(condition, TIMEOUT_MS)))
      this.#context.fail(checker, failure);
  }
}
