/**
 * Records write conflicts and replicates them to all nodes. For each player, it keeps the most
 * recent write that was overridden by a concurrent write.
 *
 * @module
 */
import type { MeshMap } from "../../../robots/mesh/collections.ts";
import type { Mesh } from "../../../robots/mesh/mesh.ts";
import type { Scoreboard } from "./scoreboard.ts";
import { decodeScore } from "./shared_scores.ts";

export type Conflict = Readonly<{
  id: string;
  /** The winning score; absent if the player was deleted. */
  score?: number;
  by: string;
  lostScore: number;
  lostBy: string;
  lostAtMs: number;
}>;

/** Maximum number of conflicts returned by `list()`. */
const LISTED_MAX = 1000;

export class Conflicts {
  readonly #map: MeshMap<Conflict>;

  constructor(mesh: Mesh, board: Scoreboard) {
    this.#map = mesh.map("conflicts");
    mesh.on("conflict", ({ key: id, value, origin }) => {
      // The conflict event fires before the scoreboard is updated, so the scoreboard still holds
      // the losing write.
      const lost = board.get(id);
      const winner = decodeScore(value);
      // Record the conflict only on the losing node to avoid duplicates.
      if (lost?.by !== mesh.id || origin === mesh.id || winner?.score === lost.score) return;
      this.#map.set(id, {
        id,
        ...(winner && { score: winner.score }),
        by: origin,
        lostScore: lost.score,
        lostBy: lost.by,
        lostAtMs: lost.atMs,
      });
    });
  }

  /** Returns the most recent conflicts, newest first. */
  list(): readonly Conflict[] {
    const all = [...this.#map.entries()].map(([, conflict]) => conflict);
    return all.sort((a, b) => b.lostAtMs - a.lostAtMs).slice(0, LISTED_MAX);
  }
}
