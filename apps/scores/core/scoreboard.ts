/**
 * The players that a node knows, in their order.
 *
 * @module
 */
import {
  compareRanks,
  compareTimes,
  type Player,
  type Standing,
  type Time,
  timeAfter,
} from "./player.ts";
import { Ranking } from "../../../robots/engine/ranking.ts";
import type { SharedScores } from "./shared_scores.ts";

/** Deletions that are remembered, the latest ones. */
const DELETIONS_MAX = 10_000;

/** @param after What stands now; `undefined`: the player is gone. */
export type ScoreListener = (id: string, after: Player | undefined, by: string) => void;

export class Scoreboard {
  readonly #scores: SharedScores;
  readonly #nowMs: () => number;
  readonly #players = new Map<string, Player>();
  readonly #ranking = new Ranking<Player>(compareRanks, ({ score }) => -score);
  readonly #listeners: ScoreListener[] = [];
  /** When players were deleted: whoever is no member of the mesh cannot be told, and brings them again. */
  readonly #deletions = new Map<string, Time>();
  /** As they are sorted, until players come or go. */
  #ids: readonly string[] | undefined;

  constructor(scores: SharedScores, nowMs: () => number) {
    this.#scores = scores;
    this.#nowMs = nowMs;
    for (const entry of scores.entries()) this.#note(...entry);
    scores.onChange((id, standing, by) => {
      if (isSame(standing, this.#players.get(id))) return;
      this.#note(id, standing, by);
      for (const listener of this.#listeners) listener(id, this.#players.get(id), by);
    });
  }

  get size(): number {
    return this.#players.size;
  }

  /** Whether scores are added to what is there. */
  get adds(): boolean {
    return this.#scores.adds;
  }

  get(id: string): Player | undefined {
    return this.#players.get(id);
  }

  /** How many are better. The player must be there. */
  rankOf(player: Player): number {
    return this.#ranking.rankOf(player);
  }

  /** All players from a rank on. */
  from(rank: number): Generator<Player> {
    return this.#ranking.from(rank);
  }

  /** All players by id, ascending. */
  *byId(): Generator<Player> {
    this.#ids ??= [...this.#players.keys()].sort();
    for (const id of this.#ids) {
      const player = this.#players.get(id);
      // Others come and go while a reader takes his time.
      if (player !== undefined) yield player;
    }
  }

  /**
   * What a score does that is sent in: it replaces the one that is there, competes with it, or is added to it.
   *
   * @throws RangeError when the sum could not be kept exactly.
   */
  write(id: string, score: number): void {
    const before = this.#players.get(id);
    const { score: sum = 0 } = before ?? {};
    // Nodes that do not know of each other may get beyond that together: what leads back is welcome.
    if (this.#scores.adds && sum * score > 0 && !Number.isSafeInteger(sum + score))
      throw new RangeError("the sum of all scores of a player must stay below 2^53");
    this.#scores.write(id, score, timeAfter(before, this.#nowMs()));
  }

  /** Makes the score of a player this one, as far as the rule allows. */
  set(id: string, score: number): void {
    if (!this.#scores.adds) return this.write(id, score);
    this.write(id, score - (this.#players.get(id)?.score ?? 0));
    // Beyond 2^53 the difference was rounded.
    const rest = score - this.#players.get(id)!.score;
    if (rest !== 0) this.write(id, rest);
  }

  /** Takes in what stands outside of the mesh, if it is news. */
  learn(id: string, standing: Standing): void {
    const known = this.#players.get(id);
    const deleted = this.#deletions.get(id);
    const isNews =
      known === undefined
        ? deleted === undefined || compareTimes(standing, deleted) > 0
        : this.#scores.isNews(standing, known);
    if (isNews) this.#scores.write(id, standing.score, standing);
  }

  /** Returns whether there was anything to delete. */
  delete(id: string): boolean {
    return this.#scores.delete(id);
  }

  /** Calls `listener` with every change, of this node too. */
  onChange(listener: ScoreListener): void {
    this.#listeners.push(listener);
  }

  #note(id: string, standing: Standing | undefined, by: string): void {
    const before = this.#players.get(id);
    if (before !== undefined) this.#ranking.delete(before);
    this.#deletions.delete(id);
    if (standing === undefined) {
      this.#players.delete(id);
      this.#deletions.set(id, timeAfter(before, this.#nowMs()));
      const [oldest] = this.#deletions.keys();
      if (this.#deletions.size > DELETIONS_MAX) this.#deletions.delete(oldest!);
    } else {
      const { score, atMs, nanos } = standing;
      const player = { id, score, atMs, nanos, by };
      this.#players.set(id, player);
      this.#ranking.add(player);
    }
    if ((before === undefined) !== (standing === undefined)) this.#ids = undefined;
  }
}

/** The mesh also tells of writes that change nothing, and when it forgets a deletion. */
function isSame(a: Standing | undefined, b: Standing | undefined): boolean {
  return a?.score === b?.score && a?.atMs === b?.atMs && a?.nanos === b?.nanos;
}
