/**
 * Reference model of a leaderboard. It computes each score from the history of operations, so a
 * lost, resurrected or double-counted score shows up as a mismatch. Each check returns a description
 * of the violation, or `undefined` if there is none.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Conflict } from "../core/conflicts.ts";
import type { ScoreRule } from "../core/shared_scores.ts";
import type { Leaderboard, LeaderboardEntry } from "./scores_client.ts";

export interface ScoreOperation {
  readonly id: string;
  /** ID of the node that executed the operation. */
  readonly node: string;
  readonly player: string;
  /** IDs of the operations that the node had seen. */
  readonly seen: ReadonlySet<string>;
}

interface Write extends ScoreOperation {
  /** The submitted score, which must be unique within the run. */
  readonly score: number;
  readonly timestamp: bigint;
}

export class ScoreModel {
  readonly #rule: ScoreRule;
  readonly #writes: Write[] = [];
  readonly #deletions: ScoreOperation[] = [];

  constructor(rule: ScoreRule) {
    this.#rule = rule;
  }

  /** Records a client's score. Under `max`, a score below the current one has no effect. */
  submit(write: Write): void {
    const isBeaten = this.#liveWrites(write.player, write.seen).some(
      ({ score }) => score > write.score,
    );
    if (this.#rule !== "max" || !isBeaten) this.#writes.push(write);
  }

  /** Records a JSON peer's score. Under `last`, it has no effect unless its timestamp is later. */
  gossip(write: Write): void {
    const isStale = this.#liveWrites(write.player, write.seen).some(
      ({ timestamp }) => timestamp >= write.timestamp,
    );
    if (this.#rule !== "last" || !isStale) this.submit(write);
  }

  delete(operation: ScoreOperation): void {
    this.#deletions.push(operation);
  }

  /** Checks the scores of a node that has seen exactly the operations in `seen`. */
  checkScores({ players }: Leaderboard, seen: ReadonlySet<string>): string | undefined {
    const scores = new Map(players.map(({ id, score }) => [id, score]));
    for (const id of new Set([...scores.keys(), ...this.#writes.map(({ player }) => player)])) {
      const expected = this.#allowedScores(this.#liveWrites(id, seen));
      const actual = scores.get(id) ?? "absent";
      if (!expected.includes(actual))
        return `${this.#rule} score of ${id} must be ${expected.join(" or ")}, got ${actual}`;
    }
    return undefined;
  }

  /**
   * Checks that every listed conflict is real, and that no unresolved conflict is missing.
   *
   * @param own IDs of the operations executed by the process that listed the conflicts.
   */
  checkConflicts(
    conflicts: readonly Conflict[],
    seen: ReadonlySet<string>,
    own: ReadonlySet<string>,
  ): string | undefined {
    const phantom = conflicts.find((conflict) => !this.#isReal(conflict));
    if (phantom !== undefined) return `conflict never occurred: ${JSON.stringify(phantom)}`;
    const unlisted = this.#writes.find(
      (write) =>
        own.has(write.id) &&
        this.#hasLost(write, seen) &&
        !conflicts.some(({ id }) => id === write.player),
    );
    return (
      unlisted && `score ${unlisted.score} of ${unlisted.player} lost a conflict that is not listed`
    );
  }

  /** Returns the writes to a player that no operation in `seen` has replaced or deleted. */
  #liveWrites(player: string, seen: ReadonlySet<string>): Write[] {
    const applies = (each: ScoreOperation): boolean => each.player === player && seen.has(each.id);
    const writes = this.#writes.filter(applies);
    const removers = [...this.#deletions.filter(applies), ...(this.#rule === "sum" ? [] : writes)];
    return writes.filter(({ id }) => !removers.some((remover) => remover.seen.has(id)));
  }

  /** Returns the correct score, or several if concurrent writes have the same timestamp. */
  #allowedScores(live: readonly Write[]): (number | "absent")[] {
    const scores = live.map(({ score }) => score);
    if (live.length === 0) return ["absent"];
    if (this.#rule === "sum") return [scores.reduce((sum, score) => sum + score)];
    if (this.#rule === "max") return [Math.max(...scores)];
    return live.filter((write) => isLatest(write, live)).map(({ score }) => score);
  }

  #hasLost(write: Write, seen: ReadonlySet<string>): boolean {
    const live = this.#liveWrites(write.player, seen);
    return this.#rule === "last" && live.includes(write) && !isLatest(write, live);
  }

  #isReal({ id, score, by, lostScore, lostBy }: Conflict): boolean {
    const writes = this.#writes.filter(({ player }) => player === id);
    const winner = writes.find((write) => write.score === score && write.node === by);
    const loser = writes.find((write) => write.score === lostScore && write.node === lostBy);
    if (winner === undefined || loser === undefined) return false;
    const areConcurrent = !winner.seen.has(loser.id) && !loser.seen.has(winner.id);
    return areConcurrent && winner.timestamp >= loser.timestamp;
  }
}

/** Checks that the incrementally maintained ranking is complete and sorted. */
export function checkRanking({ total, players }: Leaderboard): string | undefined {
  const isSorted = players.every(
    (player, i) => player.rank === i + 1 && (i === 0 || ranksAbove(players[i - 1]!, player)),
  );
  if (isSorted && players.length === total) return undefined;
  return `ranking of ${total} players must be complete and sorted, got ${stringifyJson(players)}`;
}

function ranksAbove(a: LeaderboardEntry, b: LeaderboardEntry): boolean {
  if (a.score !== b.score) return a.score > b.score;
  return a.timestamp === b.timestamp ? a.id < b.id : a.timestamp < b.timestamp;
}

function isLatest(write: Write, writes: readonly Write[]): boolean {
  return writes.every(({ timestamp }) => timestamp <= write.timestamp);
}
