/**
 * Health status and Prometheus metrics of a scores node.
 *
 * @module
 */
import { type Json, MergeRuleConflictError, type Mesh } from "../../mesh/mod.ts";
import type { Scoreboard } from "./core/scoreboard.ts";
import { HttpError } from "./requests.ts";
import { formatMetric, samplesBy } from "../../lib/platform/prometheus.ts";

const PERSIST_ERROR = "cannot persist writes: disk full or unavailable";

interface NodeStateOptions {
  readonly warn?: (line: string) => void;
  readonly formatMessage?: (message: string) => string;
}

export class NodeState {
  #hasJoined = false;
  #isLeaving = false;
  /** Whether the disk has failed since the last successful flush. */
  #isFailing = false;
  readonly #mesh: Mesh;
  readonly #board: Scoreboard;
  readonly #warn: (line: string) => void;
  readonly #formatMessage: (message: string) => string;
  /** Time of each peer's latest membership event. */
  readonly #connectedAtMs = new Map<string, number>();
  /** Replication lag of the latest change from each peer. */
  readonly #lagsMs = new Map<string, number>();
  /** Number of changes, by originating node. */
  readonly #changes = new Map<string, number>();

  constructor(mesh: Mesh, board: Scoreboard, options: NodeStateOptions) {
    const { warn = () => {}, formatMessage = (message) => message } = options;
    this.#mesh = mesh;
    this.#board = board;
    this.#warn = warn;
    this.#formatMessage = formatMessage;
    // Joining fails only if the mesh closes first.
    mesh.joined().then(
      () => (this.#hasJoined = true),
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
  get status(): "joining" | "refused" | "ok" | "failing" | "leaving" {
    if (this.#isLeaving) return "leaving";
    if (!this.#hasJoined)
      return this.#mesh.status().joinError === undefined ? "joining" : "refused";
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
      return { id, address, status, isReachable, clockSkewMs, lagMs: this.#lagsMs.get(id) ?? null };
    });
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
    return { status, ...cause, id: this.#mesh.id, players: this.#board.size, peers, seeds };
  }

  metrics(): string {
    const changes = samplesBy("node", this.#changes);
    return [
      formatMetric("scores_players", "gauge", "Players on the leaderboard.", this.#board.size),
      formatMetric("scores_changes_total", "counter", "Changes by origin node.", changes),
      this.#mesh.metrics(),
    ].join("");
  }

  #onDiskError(): void {
    if (!this.#isFailing && !this.#isLeaving) this.#warn(PERSIST_ERROR);
    this.#isFailing = true;
  }
}
