/**
 * Checks a history of requests to a scores cluster against docs/mesh/examples.md.
 *
 * Each node has one client, which adds a new marker player before each operation. Replication is
 * causal, so the markers on a leaderboard show which operations the node has received. Only the
 * latest operation of each client, and those without a response, remain uncertain.
 *
 * @module
 */
import assert from "node:assert/strict";

import type { Conflict } from "../../../apps/scores/core/conflicts.ts";
import type { ScoreRule } from "../../../apps/scores/core/shared_scores.ts";
import { stringifyJson } from "../../../lib/json.ts";
import type { Leaderboard, LeaderboardEntry } from "../../support/scores_client.ts";

/** Under `sum`, each write adds its own power of this base, so a total shows how often it counted. */
export const SUM_BASE = 3;

export interface Operation {
  readonly node: string;
  /** Number of times that the node had started. */
  readonly generation: number;
  /** ID of the marker player that the node acknowledged just before this operation. */
  readonly marker: string;
  readonly player: string;
  /** A score that is unique for the player, or `undefined` for a deletion. */
  readonly score: number | undefined;
  readonly sentMs: number;
  /** Time at which the node acknowledged the operation. */
  acknowledgedMs?: number;
  /** Whether the operation changed the player, or `undefined` if no response has shown that. */
  hasEffect?: boolean | undefined;
  timestamp?: bigint | undefined;
  /** Whether the score was sent to `POST /gossip`, whose response does not show its effect. */
  isGossip?: boolean;
  /** Reads from the process that executed the operation, before and after it did so. */
  before?: Read | undefined;
  after?: Read | undefined;
}

export interface Read extends Leaderboard {
  readonly node: string;
  readonly generation: number;
  readonly sentMs: number;
  readonly receivedMs: number;
}

export class ScoresHistory {
  readonly rule: ScoreRule;
  readonly operations: Operation[] = [];
  readonly reads: Read[] = [];
  /** Every marker that was sent, in order, with the time at which its node acknowledged it. */
  readonly markers = new Map<string, { readonly node: string; acknowledgedMs?: number }>();
  readonly #known = new Map<Read, { certain: Set<Operation>; possible: Set<Operation> }>();

  constructor(rule: ScoreRule) {
    this.rule = rule;
  }

  /** Checks the reads since the last call. No operation may be in flight. */
  checkReads(): void {
    for (const operation of this.operations)
      if (operation.isGossip) operation.hasEffect ??= this.#effectOfGossip(operation);
    for (const read of this.reads.splice(0)) {
      checkRanking(read);
      const ids = new Set(read.players.map(({ id }) => id));
      for (const [id, { node, acknowledgedMs = Infinity }] of this.markers) {
        if (node === read.node && acknowledgedMs <= read.sentMs && !ids.has(id))
          assert.fail(`${describe(read)} has lost ${id}, which it acknowledged`);
      }
      const players = new Set(this.operations.map(({ player }) => player));
      for (const id of ids)
        assert(players.has(id) || this.markers.has(id), `${describe(read)} has invented ${id}`);
      for (const player of players) this.#checkPlayer(read, player);
    }
  }

  /** Checks that every listed conflict is between two concurrent writes, and names the winner. */
  checkConflictsAreReal(conflicts: readonly Conflict[]): void {
    for (const conflict of conflicts) {
      const find = (score: number, node: string): Operation | undefined =>
        this.operations.find(
          (each) => each.player === conflict.id && each.score === score && each.node === node,
        );
      const winner = find(conflict.score, conflict.by);
      const loser = find(conflict.lostScore, conflict.lostBy);
      assert(
        this.rule === "last" &&
          winner !== undefined &&
          loser !== undefined &&
          !this.#hasSeen(winner, loser) &&
          !this.#hasSeen(loser, winner) &&
          !isLater(loser, winner),
        `conflict never occurred: ${JSON.stringify(conflict)}`,
      );
    }
  }

  /** Checks that a conflict is listed for each write that lost while its process kept running. */
  checkConflictsAreListed(read: Read, conflicts: readonly Conflict[]): void {
    if (this.rule !== "last") return;
    for (const { id, score } of read.players) {
      const lost = this.#survivors(read, id, true).find(
        (write) =>
          write.score !== score && write.node === read.node && write.generation === read.generation,
      );
      if (lost !== undefined && !conflicts.some((conflict) => conflict.id === id))
        assert.fail(`score ${lost.score} of ${id} lost a conflict that is not listed`);
    }
  }

  #checkPlayer(read: Read, player: string): void {
    const { certain, possible } = this.#knownTo(read);
    const entry = read.players.find(({ id }) => id === player);
    const fail = (problem: string): never =>
      assert.fail(
        `${describe(read)} has ${this.rule} score ${entry?.score ?? "none"} for ${player}, but ${problem}`,
      );
    const operations = this.operations.filter((each) => each.player === player);
    const shown = operations.filter((write) => this.shows(entry, write));
    if (entry !== undefined && (shown.length === 0 || sumOf(shown) !== entry.score))
      fail("that was never submitted, or counts a write twice");
    for (const write of shown) {
      if (!possible.has(write) || write.hasEffect === false)
        fail(`${write.score} had no effect there`);
      if (this.rule !== "sum" && (write.timestamp ??= entry!.timestamp) !== entry!.timestamp)
        fail(`its timestamp has changed from ${write.timestamp} to ${entry!.timestamp}`);
      const isRemoved = operations.some(
        (other) =>
          (other.score === undefined || this.rule !== "sum") &&
          other.hasEffect === true &&
          certain.has(other) &&
          this.#hasSeen(other, write),
      );
      if (isRemoved) fail(`${write.score} was deleted or replaced`);
    }
    const unreplaced = this.#survivors(read, player, true);
    for (const write of this.#survivors(read, player, false)) {
      const isAccountedFor = {
        sum: () => shown.includes(write),
        max: () => entry!.score >= write.score!,
        last: () => !unreplaced.includes(write) || !isLater(write, shown[0]!),
      }[this.rule];
      if (entry === undefined || !isAccountedFor()) fail(`the score ${write.score} must count`);
    }
  }

  /** Returns whether a player's score is, or includes, the score of `write`. */
  shows(entry: { readonly score: number } | undefined, { score }: Operation): boolean {
    if (entry === undefined || score === undefined) return false;
    if (this.rule !== "sum") return entry.score === score;
    return Math.trunc(entry.score / score) % SUM_BASE === 1;
  }

  /** Returns whether gossip beat the node's score, if no other operation can have interfered. */
  #effectOfGossip(gossip: Operation): boolean | undefined {
    const { before, player, score, timestamp } = gossip;
    const mayHaveChanged = this.operations.some(
      (other) =>
        other !== gossip &&
        other.player === player &&
        other.hasEffect !== false &&
        this.#mayHaveSeen(gossip, other) &&
        !this.#hasSeen(gossip, other),
    );
    if (before === undefined || mayHaveChanged) return undefined;
    const current = before.players.find(({ id }) => id === player)!;
    return this.rule === "max" ? score! > current.score : timestamp! > current.timestamp;
  }

  /** Returns the writes that a node has received and that nothing can have deleted or replaced. */
  #survivors(read: Read, player: string, canBeReplaced: boolean): Operation[] {
    const { certain, possible } = this.#knownTo(read);
    const operations = this.operations.filter((each) => each.player === player);
    const removers = operations.filter(
      (each) =>
        (canBeReplaced || each.score === undefined) &&
        each.hasEffect !== false &&
        possible.has(each),
    );
    return operations.filter(
      (write) =>
        write.score !== undefined &&
        write.hasEffect === true &&
        certain.has(write) &&
        !removers.some((remover) => remover !== write && this.#mayHaveSeen(remover, write)),
    );
  }

  #hasSeen({ before }: Operation, other: Operation): boolean {
    return before !== undefined && this.#knownTo(before).certain.has(other);
  }

  #mayHaveSeen({ after, acknowledgedMs = Infinity }: Operation, other: Operation): boolean {
    return other.sentMs < acknowledgedMs && (!after || this.#knownTo(after).possible.has(other));
  }

  /** Returns the operations that a node had certainly and possibly received at a read. */
  #knownTo(read: Read): { certain: Set<Operation>; possible: Set<Operation> } {
    const known = this.#known.get(read) ?? { certain: new Set(), possible: new Set() };
    if (this.#known.has(read)) return known;
    const entries = new Map(read.players.map((entry) => [entry.id, entry]));
    const latest = new Map<string, string>();
    for (const [id, { node }] of this.markers) if (entries.has(id)) latest.set(node, id);
    for (const operation of this.operations) {
      const { node, marker, player, sentMs, acknowledgedMs } = operation;
      if (!entries.has(marker) || sentMs >= read.receivedMs) continue;
      known.possible.add(operation);
      const isFollowed = acknowledgedMs !== undefined && latest.get(node) !== marker;
      if (isFollowed || this.shows(entries.get(player), operation)) known.certain.add(operation);
    }
    this.#known.set(read, known);
    return known;
  }
}

function checkRanking(read: Read): void {
  const { total, players } = read;
  const isSorted = players.every(
    (player, i) => player.rank === i + 1 && (i === 0 || ranksAbove(players[i - 1]!, player)),
  );
  if (!isSorted || players.length !== total)
    assert.fail(`${describe(read)} has a wrong ranking of ${total}: ${stringifyJson(players)}`);
}

function ranksAbove(a: LeaderboardEntry, b: LeaderboardEntry): boolean {
  if (a.score !== b.score) return a.score > b.score;
  return a.timestamp === b.timestamp ? a.id < b.id : a.timestamp < b.timestamp;
}

/** Returns false if either timestamp is unknown. */
function isLater({ timestamp: a }: Operation, { timestamp: b }: Operation): boolean {
  return a !== undefined && b !== undefined && a > b;
}

function sumOf(writes: readonly Operation[]): number {
  return writes.reduce((sum, { score = 0 }) => sum + score, 0);
}

function describe({ node, receivedMs }: Read): string {
  return `${node} at ${Math.round(receivedMs)} ms`;
}
