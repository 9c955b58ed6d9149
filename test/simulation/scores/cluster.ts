/**
 * Simulates `hearsay scores` through its HTTP API. Clients write to a cluster during seeded faults,
 * and then during a rolling replacement of every node. Each seed draws a merge rule.
 *
 * Run it with `npm run simulate -- scores --seeds 100`.
 *
 * @module
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

import type { Conflict } from "../../../apps/scores/core/conflicts.ts";
import { SCORE_RULES } from "../../../apps/scores/core/shared_scores.ts";
import type { Simulation } from "../../../workbench/programs/mod.ts";
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import { type LeaderboardEntry, ScoresClient } from "../../support/scores_client.ts";
import { type Operation, type Read, ScoresHistory, SUM_BASE } from "./history.ts";

const ROOT = new URL("../../../", import.meta.url);
const KEY_FILE = fileURLToPath(new URL("cluster_key.txt", import.meta.url));
const PORT = 8081;
const JSON_PEER = "json-peer";

/** Lengths of the fault phase. Only the longer one outlasts failure detection. */
const FAULT_DURATIONS_MS = [8000, 8000, 30_000];

/** Average number of operations per client during the faults. */
const OPERATIONS_PER_CLIENT = 10;

/** Number of players that are in use at a time. It is small so that writes often conflict. */
const PLAYER_COUNT = 3;

/** Operations after which new players are used, so that a total under `sum` stays a safe integer. */
const OPERATIONS_PER_PLAYER_MAX = 32;

const DELETE_PROBABILITY = 0.15;
const GOSSIP_PROBABILITY = 0.25;

/** Offsets of a JSON peer's timestamp from the current one: stale, barely later, an hour later. */
const GOSSIP_OFFSETS_NS = [-1n, 0n, 1n, 7n, 3_600_000_000_000n];

/** Number of writes in flight at a power cut, so that some were answered just before it. */
const BURST_WRITES = 8;

const REQUEST_TIMEOUT_MS = 3000;

/** Time allowed for convergence. It covers the longest pause between retries to a JSON peer. */
const CONVERGENCE_TIMEOUT_MS = 120_000;

/** Time for which a node is cut off as it stops. It is well within the server's drain timeout. */
const CUT_OFF_MS = 500;

/** The time that docs/mesh/deployment.md allows a node to stop. */
const STOP_TIMEOUT_MS = 10_000;

type State = Record<string, { readonly score: number; readonly timestamp: bigint }>;

/** @param root The copy of the project whose `hearsay` command to run. */
export default async function simulateScores(sim: Simulation, root: URL = ROOT): Promise<void> {
  const cluster = new ScoresCluster(sim, root);
  await cluster.start();
  await cluster.writeDuringFaults();
  await cluster.cutPowerAfterWrite();
  await cluster.checkConvergence();
  await cluster.writeDuringReplacement();
  await cluster.checkConvergence();
}

class ScoresCluster {
  readonly #sim: Simulation;
  readonly #root: URL;
  readonly #history: ScoresHistory;
  readonly #originals: readonly string[];
  readonly #seeds: string[];
  /** The nodes that a load balancer would send requests to. */
  readonly #members = new Set<string>();
  readonly #generations = new Map<string, number>();
  /** Entries that the nodes have pushed to the JSON peer, if the cluster has one. */
  readonly #pushed: Set<string> | undefined;
  readonly #conflicts: Conflict[] = [];
  /** The clients and starts that the test must wait for before it ends. */
  readonly #pending: Promise<void>[] = [];
  #isWriting = false;

  constructor(sim: Simulation, root: URL) {
    this.#sim = sim;
    this.#root = root;
    this.#history = new ScoresHistory(this.#pick(SCORE_RULES));
    this.#originals = ["a", "b", "c"].slice(0, this.#pick([2, 3]));
    this.#seeds = this.#originals.slice(0, 2);
    if (this.#history.rule !== "sum" && sim.random() < 0.3) this.#pushed = new Set();
    sim.count(`seeds with --merge ${this.#history.rule}`);
  }

  async start(): Promise<void> {
    if (this.#pushed !== undefined) await this.#startJsonPeer(this.#pushed);
    await Promise.all(this.#originals.map((node) => this.#startNode(node, this.#seeds, true)));
    for (const node of this.#originals) this.#members.add(node);
  }

  async writeDuringFaults(): Promise<void> {
    const durationMs = this.#pick(FAULT_DURATIONS_MS);
    // Rules name only the nodes, so that clients keep writing on both sides of a partition.
    const faults = this.#sim.injectFaults({ durationMs, hosts: this.#originals });
    await this.#writeDuring(durationMs / OPERATIONS_PER_CLIENT, () => faults);
  }

  /** Cuts a node's power while it acknowledges writes, which seeded faults rarely do. */
  async cutPowerAfterWrite(): Promise<void> {
    const sim = this.#sim;
    const node = this.#pick(this.#originals);
    const heal = sim.partition([node]);
    const writes = Array.from({ length: BURST_WRITES }, () =>
      tolerateOutage(() => this.#mark(node)),
    );
    await Promise.race(writes);
    sim.powerCut(node);
    heal();
    this.#pending.push(sim.restart(node));
    await Promise.all(writes);
  }

  /** Replaces each node as docs/mesh/deployment.md says: its successor must be ready first. */
  async writeDuringReplacement(): Promise<void> {
    const sim = this.#sim;
    const pauseMs = 400;
    // Nothing crashes from here on, so nodes without a disk must not lose scores either.
    const hasDisk = sim.random() < 0.5;
    await this.#writeDuring(pauseMs, async () => {
      for (const old of this.#originals) {
        const node = `${old}2`;
        const peers = [...this.#members];
        const reads = await Promise.all(peers.map((peer) => this.#read(peer)));
        await this.#startNode(node, peers, hasDisk);
        const ready = await this.#read(node);
        for (const id of this.#history.markers.keys()) {
          if (reads.every((read) => find(read, id)) && !find(ready, id))
            assert.fail(`${node} is ready without ${id}, which all of its seeds have`);
        }
        this.#members.add(node);
        this.#startClient(node, pauseMs);
        await this.#stopNode(old);
        sim.count("nodes replaced");
      }
    });
  }

  /** Waits until all nodes agree, and checks the history so far. */
  async checkConvergence(): Promise<void> {
    const history = this.#history;
    const nodes = [...this.#members];
    // A later marker shows that each client's last operation has been replicated too.
    for (const node of nodes) await this.#until(`${node} accepts writes`, () => this.#mark(node));
    let views: { read: Read; conflicts: readonly Conflict[] }[] = [];
    await this.#until("all nodes are healthy, see each other and agree", async () => {
      for (const node of nodes) {
        const { status, peers } = await clientOf(node).health();
        const alive = peers.filter((peer) => peer.status === "alive");
        if (status !== "ok" || alive.length !== nodes.length - 1) return false;
      }
      views = await Promise.all(
        nodes.map(async (node) => ({
          read: await this.#read(node),
          conflicts: await clientOf(node).conflicts(),
        })),
      );
      const states = views.map(({ read, conflicts }) => stringifyJson([read.players, conflicts]));
      return new Set(states).size === 1;
    });
    const { read, conflicts } = views[0]!;
    for (const [id, { node, acknowledgedMs }] of history.markers) {
      if (acknowledgedMs !== undefined && !find(read, id))
        assert.fail(`the cluster has lost ${id}, which ${node} acknowledged`);
    }
    history.checkReads();
    history.checkConflictsAreReal([...this.#conflicts.splice(0), ...conflicts]);
    for (const view of views) history.checkConflictsAreListed(view.read, view.conflicts);
    this.#sim.count("conflicts listed", conflicts.length);
    const pushed = this.#pushed;
    if (pushed === undefined) return;
    await this.#until("the JSON peer has received every score", () =>
      read.players.every((entry) => pushed.has(keyOf(entry.id, entry))),
    );
  }

  /** Starts a node, and resolves once its `/health` responds with 200. */
  async #startNode(node: string, seeds: readonly string[], hasDisk: boolean): Promise<void> {
    const peers = [...seeds, ...(this.#pushed ? [JSON_PEER] : [])].map((peer) => `${peer}:${PORT}`);
    const flags = `--id ${node} --bind 0.0.0.0:${PORT} --peers ${peers.join()} --merge ${this.#history.rule}`;
    const args = ["scores", ...flags.split(" "), "--insecure"];
    if (hasDisk) args.push("--data-dir", "/data");
    // A key turns JSON gossip off, which `sum` does anyway.
    if (this.#history.rule === "sum") args.push("--key-file", KEY_FILE);
    const started = this.#sim.host(node, new URL("bin/hearsay.mjs", this.#root), {
      args,
      readOnly: [this.#root, KEY_FILE],
      onOutput: (line) => {
        if (line.includes(" listening on "))
          this.#generations.set(node, this.#generationOf(node) + 1);
      },
    });
    this.#pending.push(started);
    await this.#until(`${node} is ready`, () => clientOf(node).isHealthy());
  }

  /** Sends SIGTERM to a node that has just acknowledged a write that no peer has received. */
  async #stopNode(node: string): Promise<void> {
    const sim = this.#sim;
    const others = [...this.#members].filter((member) => member !== node);
    const heal = sim.partition([node], others);
    await sim.sleep(CUT_OFF_MS);
    const startMs = sim.nowMs();
    // The node first serves its remaining clients, and the partition must last into the handoff.
    const refusesWrites = async (): Promise<boolean> =>
      !(await tolerateOutage(() => this.#mark(node)));
    const healDuringHandoff = async (): Promise<void> => {
      await this.#until(`${node} refuses writes`, refusesWrites);
      await sim.sleep(sim.random() * CUT_OFF_MS);
      heal();
    };
    await Promise.all([sim.stop(node), healDuringHandoff()]);
    assert(sim.nowMs() - startMs < STOP_TIMEOUT_MS, `${node} took too long to stop`);
    this.#members.delete(node);
  }

  /** Starts a program outside the mesh that accepts only `POST /gossip` with JSON. */
  #startJsonPeer(pushed: Set<string>): Promise<void> {
    this.#sim.count("seeds with a JSON peer");
    return this.#sim.client(JSON_PEER, () => {
      createServer((request, response) => {
        const accept = (body: string): void => {
          for (const [id, entry] of Object.entries(parseJson(body) as State))
            pushed.add(keyOf(id, entry));
          response.end();
        };
        if (request.headers["content-type"] !== "application/json") response.writeHead(400).end();
        // Reading fails if the sender has crashed.
        else text(request).then(accept, () => {});
      }).listen(PORT);
    });
  }

  async #writeDuring(pauseMs: number, action: () => Promise<void>): Promise<void> {
    this.#isWriting = true;
    for (const node of this.#members) this.#startClient(node, pauseMs);
    await action();
    this.#isWriting = false;
    await Promise.all(this.#pending.splice(0));
  }

  /** Starts the client of a node, which repeats: add a marker, read, and change a player. */
  #startClient(node: string, pauseMs: number): void {
    const sim = this.#sim;
    const run = async (): Promise<void> => {
      let previous: Operation | undefined;
      while (this.#isWriting && this.#members.has(node)) {
        await tolerateOutage(async () => {
          const generation = this.#generationOf(node);
          const marker = await this.#mark(node);
          const read = await this.#read(node);
          if (previous?.acknowledgedMs !== undefined && previous.generation === read.generation)
            previous.after ??= read;
          if (sim.random() < 0.25) this.#conflicts.push(...(await clientOf(node).conflicts()));
          previous = this.#drawOperation(read, generation, marker);
          await this.#execute(previous, read);
        });
        await sim.sleep(sim.random() * 2 * pauseMs);
      }
    };
    this.#pending.push(sim.client(`client-${node}`, run));
  }

  #drawOperation(read: Read, generation: number, marker: string): Operation {
    const { operations, rule } = this.#history;
    const number = operations.length;
    const group = Math.trunc(number / OPERATIONS_PER_PLAYER_MAX);
    const player = `p${group * PLAYER_COUNT + Math.trunc(this.#sim.random() * PLAYER_COUNT)}`;
    const score =
      rule === "sum"
        ? SUM_BASE ** (number % OPERATIONS_PER_PLAYER_MAX)
        : Math.trunc(this.#sim.random() * 20) * 10_000 + number;
    const isDeletion = find(read, player) && this.#sim.random() < DELETE_PROBABILITY;
    const sentMs = this.#sim.nowMs();
    const { node } = read;
    const operation = { node, generation, marker, player, sentMs };
    operations.push({ ...operation, score: isDeletion ? undefined : score });
    return operations.at(-1)!;
  }

  /** Sends an operation, and records what its response shows. */
  async #execute(operation: Operation, before: Read): Promise<void> {
    const sim = this.#sim;
    const history = this.#history;
    const { node, player, score } = operation;
    const client = clientOf(node);
    const current = find(before, player);
    let response: Response;
    if (score === undefined) response = await client.delete(player);
    else if (current && history.rule !== "sum" && sim.random() < GOSSIP_PROBABILITY) {
      operation.timestamp = current.timestamp + this.#pick(GOSSIP_OFFSETS_NS);
      operation.isGossip = true;
      sim.note(`gossips ${score} for ${player} with timestamp ${operation.timestamp}`);
      response = await client.gossip(player, score, operation.timestamp);
    } else response = await client.submit(player, score);
    const body = await response.text();
    // The player may have been deleted since the read.
    if (score === undefined && response.status === 404) return void (operation.hasEffect = false);
    assert.equal(response.status, 200, body);
    sim.count("operations acknowledged");
    operation.acknowledgedMs = sim.nowMs();
    if (operation.generation === this.#generationOf(node)) operation.before = before;
    if (operation.isGossip) return;
    if (score === undefined) return void (operation.hasEffect = true);
    const entry = (parseJson(body) as State)[player]!;
    operation.hasEffect = history.shows(entry, operation);
    if (operation.hasEffect) operation.timestamp = entry.timestamp;
    else
      assert(history.rule === "max" && entry.score > score, `${node} answered ${score}: ${body}`);
  }

  /** Adds a new marker player, and returns its ID. */
  async #mark(node: string): Promise<string> {
    const { markers } = this.#history;
    const id = `m${markers.size}`;
    markers.set(id, { node });
    // Markers share a few scores, which tests how the ranking breaks ties.
    const response = await clientOf(node).submit(id, markers.size % 3);
    assert.equal(response.status, 200, await response.text());
    markers.get(id)!.acknowledgedMs = this.#sim.nowMs();
    return id;
  }

  async #read(node: string): Promise<Read> {
    const sentMs = this.#sim.nowMs();
    const leaderboard = await clientOf(node).leaderboard();
    const generation = this.#generationOf(node);
    const receivedMs = this.#sim.nowMs();
    const read = { ...leaderboard, node, generation, sentMs, receivedMs };
    this.#history.reads.push(read);
    return read;
  }

  /** Polls quickly at first, to notice a node that claims to be ready too early. */
  async #until(condition: string, isTrue: () => unknown): Promise<void> {
    const startMs = this.#sim.nowMs();
    while (!(await tolerateOutage(isTrue))) {
      const waitedMs = this.#sim.nowMs() - startMs;
      assert(waitedMs < CONVERGENCE_TIMEOUT_MS, `timed out waiting until ${condition}`);
      await this.#sim.sleep(5 + waitedMs / 4);
    }
  }

  #generationOf(node: string): number {
    return this.#generations.get(node) ?? 0;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.trunc(this.#sim.random() * choices.length)]!;
  }
}

/** A node is down, unreachable or not serving yet. */
class OutageError extends Error {}

/** Returns a client whose requests throw {@linkcode OutageError} unless a whole response arrives. */
function clientOf(node: string): ScoresClient {
  return new ScoresClient(async (path, init) => {
    try {
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const response = await fetch(`http://${node}:${PORT}${path}`, { ...init, signal });
      const body = await response.text();
      if (response.status !== 503) return new Response(body, { status: response.status });
    } catch {
      // A request without a response may or may not have taken effect, like one with status 503.
    }
    throw new OutageError(`${node} did not serve ${path}`);
  });
}

async function tolerateOutage(action: () => unknown): Promise<unknown> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof OutageError) return undefined;
    throw error;
  }
}

function find({ players }: Read, id: string): LeaderboardEntry | undefined {
  return players.find((player) => player.id === id);
}

function keyOf(id: string, { score, timestamp }: State[string]): string {
  return `${id} ${score} ${timestamp}`;
}
