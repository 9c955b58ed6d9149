/**
 * Replicated score storage, with one implementation per merge rule.
 *
 * @module
 */
import type { Json, Mesh, MeshMap, Value } from "../../../mesh/mod.ts";
import { compareTimes, type Player, type TimedScore, type Time } from "./player.ts";

/** Merge rule: `last` is last-writer-wins, `max` keeps the highest score, and `sum` adds scores. */
export type ScoreRule = "last" | "max" | "sum";

export const SCORE_RULES: readonly ScoreRule[] = ["last", "max", "sum"];

/** A replicated score store that applies a particular merge rule. */
export interface SharedScores {
  /** Whether a submitted score is added to the player's current score. */
  readonly isAdditive: boolean;
  /** Writes a score. The merged result is reported through {@linkcode onChange}. */
  write(id: string, score: number, at: Time): void;
  /** Deletes a player and returns whether the player existed. */
  delete(id: string): boolean;
  /** Returns whether a score received through JSON gossip should replace the known score. */
  supersedes(entry: TimedScore, known: TimedScore): boolean;
  /**
   * Iterates over all scores. `by` is the ID of the node that wrote the score, or an empty string
   * if scores are merged across nodes.
   */
  entries(): Iterable<[id: string, entry: TimedScore, by: string]>;
  /** Calls `listener` on every local or remote change. The score is `undefined` for a deletion. */
  onChange(listener: (id: string, entry: TimedScore | undefined, by: string) => void): void;
}

export function sharedScores(mesh: Mesh, rule: ScoreRule): SharedScores {
  return rule === "last" ? lastScores(mesh) : rule === "max" ? bestScores(mesh) : sums(mesh);
}

/**
 * Returns the map that stores scores under the `last` rule. It is the mesh's default map, which
 * observers display.
 */
export function lastScoresMap(mesh: Mesh): MeshMap {
  return mesh.map("");
}

/**
 * Returns a player's concurrent scores, winner first. They are ordered by their own timestamps,
 * because a score from a JSON peer can be much older than the mesh write that stored it.
 */
export function concurrentScores(map: MeshMap, id: string): Player[] {
  const players: Player[] = [];
  for (const { value, origin } of map.siblings(id)) {
    const entry = decodeScore(value);
    if (entry !== undefined) players.push({ id, by: origin, ...entry });
  }
  // The sort is stable, so ties keep the sibling order, which is the same on every node.
  return players.sort((a, b) => compareTimes(b, a));
}

/** Stored as `[score, atMs, nanos]`, with `nanos` omitted when zero. */
type StoredScore = readonly number[];

/**
 * Last-writer-wins: a write replaces every write it has observed, and the later of two concurrent
 * writes wins.
 */
function lastScores(mesh: Mesh): SharedScores {
  const map = lastScoresMap(mesh);
  return {
    isAdditive: false,
    write: (id, score, at) => map.set(id, encodeScore(score, at)),
    delete: (id) => map.delete(id),
    supersedes: (entry, known) => compareTimes(entry, known) > 0,
    *entries() {
      for (const [id] of map.entries()) {
        const [winner] = concurrentScores(map, id);
        if (winner !== undefined) yield [id, winner, winner.by];
      }
    },
    onChange(listener) {
      // Only the change event identifies the node that deleted a player.
      map.onChange(({ key, value, origin }) => {
        if (value === undefined) listener(key, undefined, origin);
      });
      map.onSiblingsChange((id) => {
        const [winner] = concurrentScores(map, id);
        listener(id, winner, winner?.by ?? "");
      });
    },
  };
}

/**
 * Creates a store that keeps each player's highest score and the time it was first reached. Clock
 * skew cannot affect which score wins.
 */
function bestScores(mesh: Mesh): SharedScores {
  const map = mesh.map<StoredScore>("best", { merge: pickBetter });
  return {
    isAdditive: false,
    write: (id, score, at) => map.add(id, encodeScore(score, at)),
    delete: (id) => map.delete(id),
    supersedes: isBetter,
    *entries() {
      for (const [id, value] of map.entries()) {
        const entry = decodeScore(value);
        if (entry !== undefined) yield [id, entry, ""];
      }
    },
    onChange(listener) {
      map.onChange(({ key, value, origin }) => listener(key, decodeScore(value), origin));
    },
  };
}

const NO_SCORE: TimedScore = { score: -Infinity, atMs: 0, nanos: 0 };

function pickBetter(a: StoredScore, b: StoredScore): StoredScore {
  return isBetter(decodeScore(b) ?? NO_SCORE, decodeScore(a) ?? NO_SCORE) ? b : a;
}

function isBetter(a: TimedScore, b: TimedScore): boolean {
  return a.score > b.score || (a.score === b.score && compareTimes(a, b) < 0);
}

/** Creates a store that adds up each player's scores, counting every write exactly once. */
function sums(mesh: Mesh): SharedScores {
  const map = mesh.map("sums", { merge: "sum" });
  const times = mesh.map<number>("times");
  const entry = (id: string): TimedScore | undefined => {
    const sum = map.get(id);
    const atMs = times.get(id);
    if (sum === undefined) return undefined;
    // Forged contributions can add up to infinity, which JSON cannot represent.
    return { score: Number.isFinite(sum) ? sum : 0, atMs: isTimeField(atMs) ? atMs : 0, nanos: 0 };
  };
  return {
    isAdditive: true,
    write(id, score, { atMs }) {
      times.set(id, atMs);
      map.add(id, score);
    },
    delete(id) {
      times.delete(id);
      return map.delete(id);
    },
    supersedes: () => false,
    *entries() {
      for (const [id] of map.entries()) yield [id, entry(id)!, ""];
    },
    onChange(listener) {
      for (const each of [map, times] as const)
        each.onChange(({ key, origin }) => listener(key, entry(key), origin));
    },
  };
}

function encodeScore(score: number, { atMs, nanos }: Time): StoredScore {
  return nanos === 0 ? [score, atMs] : [score, atMs, nanos];
}

/** Decodes a stored score. Returns `undefined` if the value is malformed. */
function decodeScore(value: Value | undefined): TimedScore | undefined {
  if (!Array.isArray(value)) return undefined;
  const [score, atMs, nanos = 0] = value as readonly Json[];
  const isTime = isTimeField(atMs) && isTimeField(nanos);
  return isTime && Number.isSafeInteger(score) ? ({ score, atMs, nanos } as TimedScore) : undefined;
}

function isTimeField(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
