/**
 * How a node is doing: for people, for load balancers and for Prometheus.
 *
 * @module
 */
import type { Mesh } from "../../robots/mesh/mesh.ts";
import type { Json } from "../../robots/mesh/values.ts";
import type { Scoreboard } from "./core/scoreboard.ts";
import { Refusal } from "./requests.ts";

const KEEPS_NOTHING = "this node cannot keep anything now: its disk is full, or gone";

export class NodeState {
  /** Addresses of peers where nobody has been yet. */
  readonly unreached = new Set<string>();
  #hasJoined = false;
  #isLeaving = false;
  /** Whether the last write did not get to the disk. */
  #isFailing = false;
  readonly #mesh: Mesh;
  readonly #board: Scoreboard;
  readonly #warn: (line: string) => void;
  /** Since when each other node is there. */
  readonly #metMs = new Map<string, number>();
  /** How old the last change of each other node was when it came. */
  readonly #lagsMs = new Map<string, number>();
  /** Changes by node. */
  readonly #changes = new Map<string, number>();

  constructor(mesh: Mesh, board: Scoreboard, warn: (line: string) => void = () => {}) {
    this.#mesh = mesh;
    this.#board = board;
    this.#warn = warn;
    mesh.on("peer", ({ id }) => this.#metMs.set(id, mesh.nowMs()));
    board.onChange((_, after, by) => {
      this.#changes.set(by, (this.#changes.get(by) ?? 0) + 1);
      // What was written before they met says nothing about the way.
      if (after === undefined || !(after.atMs > (this.#metMs.get(by) ?? Infinity))) return;
      this.#lagsMs.set(by, Math.max(0, Math.round(mesh.nowMs() - after.atMs)));
    });
  }

  /** It has what the others have. */
  joined(): void {
    this.#hasJoined = true;
  }

  leave(): void {
    this.#isLeaving = true;
    this.unreached.clear();
  }

  /** Only a node that is `ok` should be asked by clients. */
  get status(): "joining" | "ok" | "failing" | "leaving" {
    if (this.#isLeaving) return "leaving";
    if (!this.#hasJoined) return "joining";
    return this.#isFailing ? "failing" : "ok";
  }

  /**
   * Resolves when all that was written is on the disk.
   *
   * @throws Refusal when it does not get there.
   */
  async keep(): Promise<void> {
    try {
      await this.#mesh.flush();
      this.#isFailing = false;
    } catch {
      if (!this.#isFailing && !this.#isLeaving) this.#warn(KEEPS_NOTHING);
      this.#isFailing = true;
      throw new Refusal(503, KEEPS_NOTHING);
    }
  }

  health(): Json {
    // Nobody writes to a node that is not ok, so it has to find out by itself whether it is again.
    if (this.#isFailing) this.keep().catch(() => {});
    const peers = this.#mesh.peers.map(({ id, address, status, clockSkewMs }) => {
      return { id, address, status, clockSkewMs, lagMs: this.#lagsMs.get(id) ?? null };
    });
    const unreached = [...this.unreached];
    return { status: this.status, id: this.#mesh.id, players: this.#board.size, peers, unreached };
  }

  metrics(): string {
    const alive = this.#mesh.peers.filter(({ status }) => status === "alive").length;
    return [
      "# TYPE hearsay_scores_players gauge",
      `hearsay_scores_players ${this.#board.size}`,
      "# TYPE hearsay_scores_peers_alive gauge",
      `hearsay_scores_peers_alive ${alive}`,
      "# TYPE hearsay_scores_changes_total counter",
      ...linesOf("hearsay_scores_changes_total", this.#changes),
      "# TYPE hearsay_scores_lag_seconds gauge",
      ...linesOf("hearsay_scores_lag_seconds", this.#lagsMs, 1000),
      "",
    ].join("\n");
  }
}

function linesOf(name: string, values: ReadonlyMap<string, number>, unit = 1): string[] {
  return [...values].map(([node, value]) => `${name}{node="${node}"} ${value / unit}`);
}
