/**
 * The `mesh` system of the simulator: random clients of the public `Mesh` API, checked against the
 * guarantees in guarantees.ts.
 *
 * @module
 */
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { simulateDeployment } from "../deployment/simulate_deployment.ts";
import type {
  LifecycleEvent,
  NodeGeneration,
  ProcedureHooks,
  RunningNode,
  DeploymentWorkload,
  WorkloadContext,
} from "../deployment/workload.ts";
import { Administration } from "./administration.ts";
import { removeMember } from "./api_checks.ts";
import { simulateCache } from "./cache_workload.ts";
import { MeshClient } from "./client.ts";
import { ONLY_KEY } from "./collections.ts";
import { ExpiryClient } from "./expiry_client.ts";
import { FinalPhase } from "./final_phase.ts";
import { Floods } from "./floods.ts";
import { COLLECTION_NAMES } from "./history.ts";
import { MessageOracle } from "./messages.ts";
import { MeshOracle, WAIT_METHODS } from "./oracle.ts";
import { checkNewestWins } from "./steady_state.ts";
import { raceDatagrams, receiveStrayDatagram } from "./stray_datagrams.ts";
import { watchTraffic } from "./traffic_limit.ts";
import { pick, UpdateGenerator } from "./updates.ts";

export { scenarioOf } from "../deployment/deployment_scenario.ts";

/** Runs one scenario, with the workload that its seed selects. */
export const simulate: ReturnType<typeof simulateDeployment> = (scenario, options) =>
  seededRandom(`${scenario.seed}:cache`)() < CACHE_PROBABILITY
    ? simulateCache(scenario, options)
    : simulateDeployment<MeshClient>((context) => new MeshWorkload(context))(scenario, options);

/** Share of the seeds that run the workload of cache_workload.ts instead of the main one. */
const CACHE_PROBABILITY = 0.125;

/** Time that a node waits for `drain()` before an orderly shutdown. */
const DRAIN_TIMEOUT_MS = 300;

/** Upper bound on the virtual duration of one event loop turn. */
const TURN_MS = 2;

/** The bulk map is too large to check after every operation. */
const SMALL_COLLECTIONS = COLLECTION_NAMES.filter((name) => name !== "bulk");

class MeshWorkload implements DeploymentWorkload<MeshClient> {
  readonly procedureHooks: ProcedureHooks<MeshClient> = {
    meshOf: ({ mesh }) => mesh,
    isReady: (client) => this.#oracle.hasJoined(client),
    write: (app) => {
      void this.#floods.start(app);
      this.#updates.insert(app);
      return app.observe();
    },
    writesOf: ({ markers }) => markers.read(),
    checkReads: (app) => app.checkReads(),
    onFault: (endMs) => void (this.#oracle.faultEndMs = endMs),
  };
  readonly #context: WorkloadContext<MeshClient>;
  readonly #oracle: MeshOracle;
  readonly #messages: MessageOracle;
  readonly #updates: UpdateGenerator;
  readonly #floods: Floods;
  readonly #tuning: { readonly reapTimeoutMs: number; readonly fanout: number };
  readonly #flushProbability: number;
  readonly #drainsBeforeClose: boolean;
  /** Whether every generation increments the counter at once, before it has synced with a peer. */
  readonly #countsStarts: boolean;
  readonly #areClocksCorrect: boolean;
  readonly #usesExpiry: boolean;
  /** The most recent client of each node. */
  readonly #latest = new Map<number, MeshClient>();
  readonly #expiryClients = new Map<number, ExpiryClient>();

  constructor(context: WorkloadContext<MeshClient>) {
    const { random, deployment } = context;
    this.#context = context;
    this.#oracle = new MeshOracle(context);
    this.#messages = new MessageOracle(context);
    this.#updates = new UpdateGenerator(random, deployment.nodes.length);
    this.#floods = new Floods(context);
    this.#tuning = {
      reapTimeoutMs: pick([2000, 15_000, 600_000], random),
      fanout: pick([1, 2, 4, 64], random),
    };
    this.#flushProbability = pick([0.1, 0.3, 0.8], random);
    this.#drainsBeforeClose = random() < 0.5;
    this.#countsStarts = random() < 0.4;
    this.#areClocksCorrect = !context.hasClockFaults;
    this.#usesExpiry = random() < 0.5;
  }

  async open(node: NodeGeneration): Promise<MeshClient> {
    const { index, options } = node;
    const client: MeshClient = new MeshClient({
      node,
      mesh: await Mesh.open({ ...options, ...this.#tuning, ...this.#floods.drawOptions(options) }),
      history: this.#oracle.history,
      cursor: (this.#latest.get(index) ?? this.#latest.get(0))?.logReader.cursor ?? "",
      fail: (guarantee, message) => this.#context.fail(guarantee, message, index),
      note: (text) => this.#context.note(index, text),
      onHotChange: (key, value) => this.#updates.onHotChange(client, key, value),
    });
    this.#latest.set(index, client);
    this.#oracle.onOpen(client);
    this.#messages.subscribe(client);
    if (this.#usesExpiry)
      this.#expiryClients.set(
        index,
        new ExpiryClient(client, this.#oracle.expiringKeys, this.#context),
      );
    if (this.#countsStarts) client.write("counter", ONLY_KEY, 1);
    watchTraffic(client, this.#context.cluster);
    return client;
  }

  async close({ app }: RunningNode<MeshClient>): Promise<void> {
    if (this.#drainsBeforeClose) await this.#oracle.wait(app, "drain", DRAIN_TIMEOUT_MS);
    await this.#oracle.close(app);
  }

  async operate({ app, index }: RunningNode<MeshClient>, random: Random): Promise<void> {
    void this.#floods.start(app);
    for (let count = randomBelow(random, 4); count > 0; count--) this.#updates.apply(app, random);
    this.#expiryClients.get(index)?.update(random);
    this.#messages.operate(app, random);
    const { peers } = app.mesh;
    if (random() < 0.1 && peers.length > 0) removeMember(app, pick(peers, random));
    if (random() < 0.05) receiveStrayDatagram(app, random);
    if (random() < 0.02) raceDatagrams(app, this.#context.cluster);
    app.checkReads(["hot", pick(SMALL_COLLECTIONS, random)]);
    if (this.#areClocksCorrect) checkNewestWins(app, (value) => this.#updates.writtenAtMs(value));
    if (random() < 0.5) void this.#waitUntilWritable(app);
    const abortAfterMs = random() < 0.25 ? pick([0, 5, 500], random) : undefined;
    if (random() < this.#flushProbability) await this.#oracle.wait(app, "flush", abortAfterMs);
    else if (random() < 0.2) await this.#oracle.wait(app, pick(WAIT_METHODS, random), abortAfterMs);
  }

  onEvent(event: LifecycleEvent): void {
    this.#oracle.onEvent(event);
    if (event.kind === "resumed" || event.kind === "clock-set")
      this.#expiryClients.get(event.node)?.allowCatchUp();
  }

  async check(nodes: readonly RunningNode<MeshClient>[]): Promise<void> {
    const survivors = nodes.map(({ app }) => app);
    await new FinalPhase(survivors, {
      context: this.#context,
      oracle: this.#oracle,
      updates: this.#updates,
      reapTimeoutMs: this.#tuning.reapTimeoutMs,
      open: (node) => this.open(node),
    }).run();
    await this.#messages.checkDelivery(survivors);
    await new Administration(survivors, this.#context).run();
  }

  /** Waits as a bulk writer would. The final phase reports a call that never settles. */
  async #waitUntilWritable(client: MeshClient): Promise<void> {
    const { cluster, count } = this.#context;
    const startedAtMs = cluster.nowMs();
    if (!(await this.#oracle.wait(client, "writable"))) return;
    count(cluster.nowMs() - startedAtMs > TURN_MS ? "writable after a wait" : "writable at once");
  }
}
