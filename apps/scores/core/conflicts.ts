/**
 * Records write conflicts and replicates them to all nodes. For each player, it keeps the most
 * recent write that was overridden by a concurrent write.
 *
 * @module
 */
import { isObject } from "../../../lib/json.ts";
import type { Mesh, MeshMap } from "../../../mesh/mod.ts";
import { isPlayerId } from "./player.ts";
import { concurrentScores, lastScoresMap } from "./shared_scores.ts";

export type Conflict = Readonly<{
  id: string;
  /** The winning score. */
  score: number;
  by: string;
  lostScore: number;
  lostBy: string;
  lostAtMs: number;
}>;

/** Maximum number of conflicts returned by `list()`. */
const LISTED_MAX = 1000;

export class Conflicts {
  readonly #map: MeshMap<Conflict>;

  constructor(mesh: Mesh) {
    this.#map = mesh.map("conflicts");
    const scores = lastScoresMap(mesh);
    scores.onSiblingsChange((id) => {
      if (!isPlayerId(id)) return;
      const [winner, ...losers] = concurrentScores(scores, id);
      // Record the conflict only on the losing node to avoid duplicates.
      const lost = losers.find(({ by }) => by === mesh.id);
      if (winner === undefined || lost === undefined || winner.score === lost.score) return;
      this.#map.set(id, {
        id,
        score: winner.score,
        by: winner.by,
        lostScore: lost.score,
        lostBy: lost.by,
        lostAtMs: lost.atMs,
      });
    });
  }

  /** Returns the most recent conflicts, newest first. Pauses regularly, because it reads all. */
  *list(): Generator<void, readonly Conflict[]> {
    let conflicts: Conflict[] = [];
    for (const [, value] of this.#map.entries()) {
      const conflict = readConflict(value);
      if (conflict === undefined || conflicts.push(conflict) < 2 * LISTED_MAX) continue;
      conflicts = newest(conflicts);
      yield;
    }
    return newest(conflicts);
  }
}

function newest(conflicts: Conflict[]): Conflict[] {
  return conflicts.sort((a, b) => b.lostAtMs - a.lostAtMs).slice(0, LISTED_MAX);
}

/** Validates a conflict that a peer recorded. */
function readConflict(value: unknown): Conflict | undefined {
  if (!isObject(value)) return undefined;
  const { id, score, by, lostScore, lostBy, lostAtMs } = value;
  const isValid =
    [id, by, lostBy].every((field) => typeof field === "string") &&
    [score, lostScore, lostAtMs].every(Number.isSafeInteger);
  return isValid ? ({ id, score, by, lostScore, lostBy, lostAtMs } as Conflict) : undefined;
}
