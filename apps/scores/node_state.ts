/**
 * Health status and Prometheus metrics of a scores node.
 *
 * @module
 */
import { type Json, MergeRuleConflictError, type Mesh } from "../../mesh/mod.ts";
import { announcedRuleOf, announceRule, describeMismatch } from "./config_mismatch.ts";
import type { Scoreboard } from "./core/scoreboard.ts";
import type { ScoreRule } from "./core/shared_scores.ts";
import { HttpError } from "./requests.ts";
import { formatMetric, samplesBy } from "../../lib/platform/prometheus.ts";

const PERSIST_ERROR = "cannot persist writes: disk full or unavailable";

interface NodeStateOptions {
  readonly merge: ScoreRule;
  readonly warn?: (line: string) => void;
  readonly formatMessage?: (message: string) => string;
}

export class NodeState {
  #hasJoined = false;
  /** Whether the node joined without scores, and has been outvoted since. A node that was ready stays ready. */
  #isHeldBack = false;
  #isLeaving = false;
  /** Whether the disk has failed since the last successful flush. */
  #isFailing = false;
  readonly #mesh: Mesh;
  readonly #board: Scoreboard;
  readonly #rule: ScoreRule;
  readonly #warn: (line: string) => void;
  readonly #formatMessage: (message: string) => string;
  /** Time of each peer's latest membership event. */
  readonly #connectedAtMs = new Map<string, number>();
  /** Replication lag of the latest change from each peer. */
  readonly #lagsMs = new Map<string, number>();
  /** Number of changes, by originating node. */
  readonly #changes = new Map<string, number>();

  constructor(mesh: Mesh, board: Scoreboard, options: NodeStateOptions) {
    const { merge, warn = () => {}, formatMessage = (message) => message } = options;
    this.#mesh = mesh;
    this.#board = board;
    this.#rule = merge;
    this.#warn = warn;
    this.#formatMessage = formatMessage;
    announceRule(mesh, merge);
    // Joining fails only if the mesh closes first.
    mesh.joined().then(
      () => this.#onJoined(),
      () => {},
    );
    mesh.on("error", (error) => {
      if (error instanceof MergeRuleConflictError) warn(error.message);
      else this.#onDiskError();
    });
    mesh.on("peer", ({ id }) => this.#connectedAtMs.set(id, mesh.nowMs()));
    board.onChange((_, after, by) => {
      this.#changes.set(by, (this.#changes.get(by) ?? 0) + 1);
      // Measure replication lag only for writes made after the peer connected. For older writes,
      // the delay would include the time spent disconnected.
      if (after === undefined || !(after.atMs > (this.#connectedAtMs.get(by) ?? Infinity))) return;
      this.#lagsMs.set(by, Math.max(0, Math.round(mesh.nowMs() - after.atMs)));
    });
  }

  leave(): void {
    this.#isLeaving = true;
  }

  /** Load balancers should route clients only to nodes whose status is `ok`. */
  get status(): "joining" | "refused" | "incompatible" | "ok" | "failing" | "leaving" {
    if (this.#isLeaving) return "leaving";
    if (!this.#hasJoined)
      return this.#mesh.status().joinError === undefined ? "joining" : "refused";
    this.#isHeldBack &&= this.#isOutvoted();
    if (this.#isHeldBack) return "incompatible";
    return this.#isFailing ? "failing" : "ok";
  }

  /**
   * Resolves when all earlier writes are on disk.
   *
   * @throws HttpError with status 503 if the flush fails.
   */
  async flush(): Promise<void> {
    try {
      await this.#mesh.flush();
      this.#isFailing = false;
    } catch {
      this.#onDiskError();
      throw new HttpError(503, PERSIST_ERROR);
    }
  }

  health(): Json {
    // Load balancers send no writes to an unhealthy node, so nothing else would trigger a flush.
    // Retry here to find out whether the disk has recovered.
    if (this.#isFailing) this.flush().catch(() => {});
    const peers = this.#mesh.peers.map(({ id, address, status, isReachable, clockSkewMs }) => {
      const lagMs = this.#lagsMs.get(id) ?? null;
      const merge = announcedRuleOf(this.#mesh, id);
      return { id, address, status, isReachable, clockSkewMs, lagMs, merge };
    });
    const warnings = peers.flatMap(({ id, merge }) =>
      merge === null || merge === this.#rule ? [] : [describeMismatch(id, merge, this.#rule)],
    );
    const meshStatus = this.#mesh.status();
    const { join } = meshStatus;
    const seeds = meshStatus.seeds.map(({ address, state, lastError }) => {
      return {
        address,
        state,
        lastError: lastError ? this.#formatMessage(lastError.message) : null,
      };
    });
    const { status } = this;
    const cause = join.state === "waiting" && {
      reason: join.reason,
      error: this.#formatMessage(join.message),
    };
    const node = { id: this.#mesh.id, merge: this.#rule, players: this.#board.size };
    return { status, ...cause, warnings, ...node, peers, seeds };
  }

  metrics(): string {
    const changes = samplesBy("node", this.#changes);
    return [
      formatMetric("scores_players", "gauge", "Players on the leaderboard.", this.#board.size),
      formatMetric("scores_changes_total", "counter", "Changes by origin node.", changes),
      this.#mesh.metrics(),
    ].join("");
  }

  #onJoined(): void {
    this.#hasJoined = true;
    // Such a node would serve an empty leaderboard in place of the cluster's.
    this.#isHeldBack = this.#board.size === 0 && this.#isOutvoted();
  }

  /** Returns whether most of the node's peers use another merge rule. */
  #isOutvoted(): boolean {
    const rules = this.#mesh.peers.flatMap(({ id }) => announcedRuleOf(this.#mesh, id) ?? []);
    const others = rules.filter((rule) => rule !== this.#rule);
    return others.length > rules.length / 2;
  }

  #onDiskError(): void {
    if (!this.#isFailing && !this.#isLeaving) this.#warn(PERSIST_ERROR);
    this.#isFailing = true;
  }
}
