/**
 * Runs the scores service, from its HTTP handlers down to the journal, on simulated hosts. Each
 * seed draws one merge rule. Nodes replicate over UDP, because the simulator has no TCP.
 *
 * Every operation also writes a marker in the same mesh commit. A node's markers therefore show
 * which operations it has seen, and the model computes the exact scores that it must report.
 *
 * @module
 */
import {
  Acknowledgments,
  type CopyLocation,
} from "../../lab/simulator/deployment/acknowledgments.ts";
import { simulateDeployment } from "../../lab/simulator/deployment/simulate_deployment.ts";
import type {
  LifecycleEvent,
  NodeGeneration,
  ProcedureHooks,
  RunningNode,
  DeploymentWorkload,
  WorkloadContext,
} from "../../lab/simulator/deployment/workload.ts";
import { stringifyJson } from "../../lib/json.ts";
import { type Random, randomBelow } from "../../lib/random.ts";
import type { VersionVector } from "../../lib/version_vector.ts";
import { Mesh, type MeshSet } from "../../mesh/mod.ts";
import { SCORE_RULES, type ScoreRule } from "./core/shared_scores.ts";
import { ScoresService } from "./service.ts";
import { checkRanking, type ScoreOperation, ScoreModel } from "./simulation/score_model.ts";
import {
  type Leaderboard,
  type LeaderboardEntry,
  ScoresClient,
} from "./simulation/scores_client.ts";

export const simulate = simulateDeployment<ScoresApp>((context) => new ScoresWorkload(context));

/** Number of players. It is small so that writes often conflict. */
const PLAYER_COUNT = 4;

/** A score is a random multiple of this step plus the operation's number, which makes it unique. */
const SCORE_STEP = 100_000;
const SCORE_STEPS_MAX = 20;

const DELETE_PROBABILITY = 0.15;
const GOSSIP_PROBABILITY = 0.25;

/** Offsets of a JSON peer's timestamp from the current one: stale, barely later, an hour later. */
const GOSSIP_OFFSETS_NS = [-1n, 0n, 1n, 7n, 3_600_000_000_000n];

/** Time allowed for convergence. It includes rediscovering peers after a long partition. */
const CONVERGENCE_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 1000;

interface ScoresApp {
  readonly mesh: Mesh;
  readonly service: ScoresService;
  readonly client: ScoresClient;
  /** IDs of the operations that this node has seen. */
  readonly markers: MeshSet<string>;
  /** IDs of the operations that this process executed. */
  readonly executed: Set<string>;
  /** The storage that this node's acknowledgments refer to. */
  readonly location: CopyLocation;
}

type ScoresNode = RunningNode<ScoresApp>;

class ScoresWorkload implements DeploymentWorkload<ScoresApp> {
  readonly procedureHooks: ProcedureHooks<ScoresApp> = {
    meshOf: ({ mesh }) => mesh,
    // Without TCP seeds, the service does not wait for the initial sync by itself.
    isReady: async (app) => this.#joined.has(app) && (await app.client.isHealthy()),
    write: async (node, random) => {
      await this.#write(node, random);
      return operationsOf(node.app);
    },
    writesOf: operationsOf,
    checkReads: (node) => this.#checkNode(node),
  };
  readonly #context: WorkloadContext<ScoresApp>;
  readonly #rule: ScoreRule;
  readonly #model: ScoreModel;
  readonly #acknowledgments = new Acknowledgments();
  /** Includes exited nodes, because their flush acknowledgments may still be in flight. */
  readonly #apps: ScoresApp[] = [];
  readonly #joined = new Set<ScoresApp>();
  #operationCount = 0;

  constructor(context: WorkloadContext<ScoresApp>) {
    this.#context = context;
    this.#rule = SCORE_RULES[randomBelow(context.random, SCORE_RULES.length)]!;
    this.#model = new ScoreModel(this.#rule);
  }

  async open(node: NodeGeneration): Promise<ScoresApp> {
    const { dir, bind } = node.options;
    const mesh = await Mesh.open(node.options);
    // The service would contact its `peers` over TCP. Only the mesh needs the seeds.
    const service = new ScoresService(mesh, bind, {
      peers: [],
      merge: this.#rule,
      ...(dir !== undefined && { dir }),
    });
    const app = {
      mesh,
      service,
      client: new ScoresClient(service),
      markers: mesh.valueSet<string>("operations"),
      executed: new Set<string>(),
      location:
        dir === undefined
          ? this.#acknowledgments.memoryOf(node)
          : this.#acknowledgments.diskOf(node),
    };
    this.#apps.push(app);
    mesh.joined().then(
      () => this.#joined.add(app),
      () => {},
    );
    return app;
  }

  close({ app }: ScoresNode): Promise<void> {
    app.service.close();
    return app.mesh.close();
  }

  async operate(node: ScoresNode, random: Random): Promise<void> {
    const operation = await this.#write(node, random);
    if (operation !== undefined && node.options.dir === undefined)
      await this.#flushToPeer(node, operation);
  }

  onEvent(event: LifecycleEvent): void {
    this.#acknowledgments.onEvent(event);
  }

  async check(nodes: readonly ScoresNode[]): Promise<void> {
    const { cluster, fail, count } = this.#context;
    const endMs = cluster.nowMs() + CONVERGENCE_TIMEOUT_MS;
    while (!(await haveConverged(nodes))) {
      if (cluster.nowMs() > endMs)
        return fail("liveness", "nodes still disagree or are unhealthy after the faults ended");
      await cluster.sleep(POLL_INTERVAL_MS);
    }
    for (const node of nodes) await this.#checkNode(node);
    const { markers, client } = nodes[0]!.app;
    count("conflicts listed", (await client.conflicts()).length);
    const lost = this.#acknowledgments.findLost(new Set(markers.values()), this.#context);
    if (lost !== undefined) fail("no_score_lost", `acknowledged operation ${lost} was lost`);
  }

  /** Performs a random operation, and returns it if the node has acknowledged it. */
  async #write(node: ScoresNode, random: Random): Promise<ScoreOperation | undefined> {
    const { markers, executed, location } = node.app;
    const { players } = await this.#checkNode(node);
    const player = `p${randomBelow(random, PLAYER_COUNT)}`;
    const id = String(++this.#operationCount);
    const operation = { id, player, node: node.options.id, seen: new Set(markers.values()) };
    markers.add(id);
    executed.add(id);
    const { status } = await this.#execute(
      node,
      operation,
      players.find((each) => each.id === player),
      random,
    );
    if (status === 503) return undefined;
    if (status !== 200) throw new Error(`operation ${id} failed with status ${status}`);
    this.#acknowledgments.add([id, ...operation.seen], [location]);
    return operation;
  }

  /** Sends a random request and records it in the model without waiting for the response. */
  async #execute(
    { index, app: { client } }: ScoresNode,
    operation: ScoreOperation,
    current: LeaderboardEntry | undefined,
    random: Random,
  ): Promise<Response> {
    const { id, player } = operation;
    const note = (text: string): void => this.#context.note(index, `${text} (operation ${id})`);
    const score = randomBelow(random, SCORE_STEPS_MAX) * SCORE_STEP + Number(id);
    if (current !== undefined && random() < DELETE_PROBABILITY) {
      note(`deletes ${player}`);
      this.#model.delete(operation);
      return client.delete(player);
    }
    // Gossip about an absent player is not modeled, because a JSON peer may resurrect it.
    if (current !== undefined && this.#rule !== "sum" && random() < GOSSIP_PROBABILITY) {
      const timestamp =
        current.timestamp + GOSSIP_OFFSETS_NS[randomBelow(random, GOSSIP_OFFSETS_NS.length)]!;
      note(`receives ${score} for ${player} from a JSON peer`);
      this.#model.gossip({ ...operation, score, timestamp });
      return client.gossip(player, score, timestamp);
    }
    note(`submits ${score} for ${player}`);
    const response = client.submit(player, score);
    const { timestamp } = (await client.leaderboard()).players.find((each) => each.id === player)!;
    this.#model.submit({ ...operation, score, timestamp });
    return response;
  }

  async #flushToPeer({ app }: ScoresNode, { id, seen }: ScoreOperation): Promise<void> {
    try {
      await app.mesh.flush();
    } catch {
      // The node closed before a peer confirmed the write.
      return;
    }
    const peers = this.#apps.filter((peer) => peer !== app && peer.markers.has(id));
    this.#acknowledgments.add(
      [id, ...seen],
      peers.map(({ location }) => location),
    );
  }

  /** Compares a node's leaderboard and conflicts with the model, and returns the leaderboard. */
  async #checkNode({
    index,
    app: { client, markers, executed },
  }: ScoresNode): Promise<Leaderboard> {
    const seen = new Set(markers.values());
    const [leaderboard, conflicts] = await Promise.all([client.leaderboard(), client.conflicts()]);
    const violations = {
      ranks_in_order: checkRanking(leaderboard),
      scores_match_history: this.#model.checkScores(leaderboard, seen),
      conflicts_are_true: this.#model.checkConflicts(conflicts, seen, executed),
    };
    for (const [checker, message] of Object.entries(violations))
      if (message !== undefined) this.#context.fail(checker, message, index);
    return leaderboard;
  }
}

/** Returns the operations that a node has seen. Each counts as a writer with one write. */
function operationsOf({ markers }: ScoresApp): VersionVector {
  return new Map(Array.from(markers.values(), (id) => [id, 1]));
}

/** Returns whether all nodes are healthy and report the same state. */
async function haveConverged(nodes: readonly ScoresNode[]): Promise<boolean> {
  const states = new Set<unknown>();
  for (const { client, markers } of nodes.map(({ app }) => app)) {
    if (!(await client.isHealthy())) return false;
    states.add(
      stringifyJson([[...markers.values()], await client.leaderboard(), await client.conflicts()]),
    );
  }
  return states.size === 1;
}
