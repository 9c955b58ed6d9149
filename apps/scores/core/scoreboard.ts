/**
 * Local index of the replicated scores, ordered by rank.
 *
 * @module
 */
import {
  compareRanks,
  compareTimes,
  type Player,
  type TimedScore,
  type Time,
  timeAfter,
} from "./player.ts";
import { FUTURE_MS_MAX } from "../../../lib/hybrid_logical_clock.ts";
import { Ranking } from "../../../lib/ranking.ts";
import { SortedKeys } from "../../../lib/sorted_keys.ts";
import type { MeshSet } from "../../../mesh/mod.ts";
import type { SharedScores } from "./shared_scores.ts";

/** Maximum number of tombstones; the oldest is evicted first. */
const TOMBSTONES_MAX = 10_000;

/** @param after The player's new state, or `undefined` if the player was deleted. */
export type ScoreListener = (id: string, after: Player | undefined, by: string) => void;

export class Scoreboard {
  readonly #scores: SharedScores;
  readonly #nowMs: () => number;
  readonly #players = new Map<string, Player>();
  readonly #ranking = new Ranking<Player>(compareRanks, ({ score }) => -score);
  readonly #listeners: ScoreListener[] = [];
  /**
   * Time at which each player was deleted. Peers that only gossip JSON never learn of deletions and
   * would otherwise resurrect deleted players.
   */
  readonly #tombstones = new Map<string, Time>();
  readonly #ids = new SortedKeys();
  /**
   * The ids that are not in composed form, by their composed form. They come from JSON peers and
   * from releases before 0.3.0.
   */
  readonly #spellings = new Map<string, Set<string>>();
  readonly #protocols: MeshSet<"json">;

  /** @param protocols The replicated set of the other protocols that any node has used. */
  constructor(scores: SharedScores, protocols: MeshSet<"json">, nowMs: () => number) {
    this.#protocols = protocols;
    this.#scores = scores;
    this.#nowMs = nowMs;
    for (const entry of scores.entries()) this.#index(...entry);
    scores.onChange((id, timedScore, by) => {
      if (isSame(timedScore, this.#players.get(id))) return;
      this.#index(id, timedScore, by);
      for (const listener of this.#listeners) listener(id, this.#players.get(id), by);
    });
  }

  get size(): number {
    return this.#players.size;
  }

  /** Whether writes are added to the current score. */
  get isAdditive(): boolean {
    return this.#scores.isAdditive;
  }

  get(id: string): Player | undefined {
    return this.#players.get(id);
  }

  /**
   * Returns the player with this name in any Unicode spelling, such as with a composed or a
   * decomposed accent. An exact match comes first, so that each of several spellings is reachable.
   */
  find(name: string): Player | undefined {
    const exact = this.#players.get(name);
    if (exact !== undefined) return exact;
    const composed = name.normalize();
    // Sorting makes all nodes choose the same player.
    const [id = composed] = [...(this.#spellings.get(composed) ?? [])].sort();
    return this.#players.get(composed) ?? this.#players.get(id);
  }

  /** Returns the zero-based rank of an existing player. */
  rankOf(player: Player): number {
    return this.#ranking.rankOf(player);
  }

  /** Iterates over players in rank order, starting at `rank`. */
  from(rank: number): Generator<Player> {
    return this.#ranking.from(rank);
  }

  /** Iterates over players in ascending id order. */
  *byId(): Generator<Player> {
    for (const id of this.#ids.from("")) {
      const player = this.#players.get(id);
      // Players can be deleted while the iterator is suspended.
      if (player !== undefined) yield player;
    }
  }

  /**
   * Submits a score, which is combined with the current one according to the merge rule.
   *
   * @throws RangeError if the sum would exceed the safe integer range.
   */
  write(id: string, score: number): void {
    const before = this.#players.get(id);
    const { score: sum = 0 } = before ?? {};
    // Reject an out-of-range total only if this write moves it further from zero. Concurrent writes
    // on different nodes can push the total out of range, and clients must be able to correct it.
    if (this.#scores.isAdditive && sum * score > 0 && !Number.isSafeInteger(sum + score))
      throw new RangeError(
        "cannot add score: the player's total would be outside the safe integer range",
      );
    this.#scores.write(id, score, this.#timeAfter(before));
  }

  /**
   * Sets a player's total score. If scores are additive, this adds the difference. Otherwise, the
   * merge rule decides whether `score` replaces the current score.
   */
  set(id: string, score: number): void {
    if (!this.#scores.isAdditive) return this.write(id, score);
    this.write(id, score - (this.#players.get(id)?.score ?? 0));
    // An increment larger than 2^53 loses precision, so the total may still differ from `score`.
    // Correct it with a second write.
    const rest = score - this.#players.get(id)!.score;
    if (rest !== 0) this.write(id, rest);
  }

  /** Applies a score received through JSON gossip if it supersedes the local score or tombstone. */
  merge(id: string, timedScore: TimedScore): void {
    const known = this.#players.get(id);
    const deleted = this.#tombstones.get(id) ?? this.#tombstones.get(id.normalize());
    const isNewer =
      known === undefined
        ? deleted === undefined || compareTimes(timedScore, deleted) > 0
        : this.#scores.supersedes(timedScore, known);
    if (!isNewer) return;
    this.markJsonPeer();
    this.#scores.write(id, timedScore.score, timedScore);
  }

  /** Records, for all nodes, that the cluster exchanges scores with a JSON peer. */
  markJsonPeer(): void {
    if (!this.#protocols.has("json")) this.#protocols.add("json");
  }

  /** Deletes a player and returns whether the player existed. */
  delete(id: string): boolean {
    return this.#scores.delete(id);
  }

  /** Calls `listener` on every local or remote change. */
  onChange(listener: ScoreListener): void {
    this.#listeners.push(listener);
  }

  #index(id: string, timedScore: TimedScore | undefined, by: string): void {
    const before = this.#players.get(id);
    if (before !== undefined) this.#ranking.delete(before);
    this.#tombstones.delete(id);
    if (timedScore === undefined) {
      this.#players.delete(id);
      this.#tombstones.set(id, this.#timeAfter(before));
      const [oldest] = this.#tombstones.keys();
      if (this.#tombstones.size > TOMBSTONES_MAX) this.#tombstones.delete(oldest!);
    } else {
      const { score, atMs, nanos } = timedScore;
      const player = { id, score, atMs, nanos, by };
      this.#players.set(id, player);
      this.#ranking.add(player);
    }
    if (before === undefined && timedScore !== undefined) this.#indexId(id, "add");
    if (before !== undefined && timedScore === undefined) this.#indexId(id, "delete");
  }

  #indexId(id: string, change: "add" | "delete"): void {
    this.#ids[change](id);
    const composed = id.normalize();
    if (composed === id) return;
    const spellings = this.#spellings.getOrInsert(composed, new Set());
    spellings[change](id);
    if (spellings.size === 0) this.#spellings.delete(composed);
  }

  /**
   * Returns the timestamp of a change that replaces `before`. A timestamp far in the future comes
   * from a wrong clock, and is not carried over unless the cluster has JSON peers. Those compare
   * only timestamps, so they would ignore the change and send the old score back.
   */
  #timeAfter(before: Time | undefined): Time {
    const nowMs = this.#nowMs();
    const isWrong = before !== undefined && before.atMs > nowMs + FUTURE_MS_MAX;
    return timeAfter(isWrong && !this.#protocols.has("json") ? undefined : before, nowMs);
  }
}

/**
 * Returns whether two scores are identical. The store also reports changes that do not affect the
 * score, such as the arrival of a losing concurrent write.
 */
function isSame(a: TimedScore | undefined, b: TimedScore | undefined): boolean {
  return a?.score === b?.score && a?.atMs === b?.atMs && a?.nanos === b?.nanos;
}
