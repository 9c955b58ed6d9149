/**
 * Writes that lost to another one that did not know of them: the last one of each player, known to all nodes.
 *
 * @module
 */
import type { MeshMap } from "../../../robots/mesh/collections.ts";
import type { Mesh } from "../../../robots/mesh/mesh.ts";
import type { Scoreboard } from "./scoreboard.ts";
import { standingOf } from "./shared_scores.ts";

export type Conflict = Readonly<{
  id: string;
  /** What stands; absent: the player was deleted. */
  score?: number;
  by: string;
  lostScore: number;
  lostBy: string;
  lostAtMs: number;
}>;

/** Conflicts that are listed at once. */
const LISTED_MAX = 1000;

export class Conflicts {
  readonly #map: MeshMap<Conflict>;

  constructor(mesh: Mesh, board: Scoreboard) {
    this.#map = mesh.map("conflicts");
    mesh.on("conflict", ({ key: id, value, by }) => {
      // The scoreboard is told later, and still has the write that lost.
      const lost = board.get(id);
      const standing = standingOf(value);
      // Each node tells of its own writes, so that every conflict is told once.
      if (lost?.by !== mesh.id || by === mesh.id || standing?.score === lost.score) return;
      this.#map.set(id, {
        id,
        ...(standing && { score: standing.score }),
        by,
        lostScore: lost.score,
        lostBy: lost.by,
        lostAtMs: lost.atMs,
      });
    });
  }

  /** The latest ones, the last first. */
  list(): readonly Conflict[] {
    const all = [...this.#map.entries()].map(([, conflict]) => conflict);
    return all.sort((a, b) => b.lostAtMs - a.lostAtMs).slice(0, LISTED_MAX);
  }
}
