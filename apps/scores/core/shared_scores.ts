/**
 * Scores as all nodes share them, with one rule for writes that did not know of each other.
 *
 * @module
 */
import type { Change, MeshMap } from "../../../robots/mesh/collections.ts";
import type { Mesh } from "../../../robots/mesh/mesh.ts";
import type { Json, Value } from "../../../robots/mesh/values.ts";
import { compareTimes, type Standing, type Time } from "./player.ts";

/** `last`: the last write stands; `max`: the best score; `sum`: scores are added up. */
export type ScoreRule = "last" | "max" | "sum";

export const SCORE_RULES: readonly ScoreRule[] = ["last", "max", "sum"];

/** What becomes of a score that is written. */
export interface SharedScores {
  /** Whether scores are added to what is there. */
  readonly adds: boolean;
  /** Writes a score. What stands then comes with {@linkcode onChange}. */
  write(id: string, score: number, at: Time): void;
  /** Returns whether there was any. */
  delete(id: string): boolean;
  /** Whether a standing from outside of the mesh replaces the one that is known. */
  isNews(standing: Standing, known: Standing): boolean;
  /** `by`: who wrote it; empty where many did. */
  entries(): Iterable<[id: string, standing: Standing, by: string]>;
  /** Calls `listener` with each change, of this node too; without a standing the player is gone. */
  onChange(listener: (id: string, standing: Standing | undefined, by: string) => void): void;
}

/** What it needs of a mesh. */
export type ScoresMesh = Pick<Mesh, "map" | "nowMs">;

export function sharedScores(mesh: ScoresMesh, rule: ScoreRule): SharedScores {
  return rule === "last" ? lastScores(mesh) : rule === "max" ? bestScores(mesh) : sums(mesh);
}

/** Score, milliseconds, and nanoseconds where there are any. */
type Written = readonly number[];

/** Who has read a score and then writes wins over it. Of two concurrent writes the later one stands. */
function lastScores(mesh: ScoresMesh): SharedScores {
  // The mesh's own map: it tells of writes that lost.
  const map = mesh.map<Written>("");
  return {
    ...reading(map, (id) => map.writerOf(id)),
    write: (id, score, at) => map.set(id, written(score, at)),
    isNews: (standing, known) => compareTimes(standing, known) > 0,
  };
}

/** The best score stands, since it was first reached. No clock decides. */
function bestScores(mesh: ScoresMesh): SharedScores {
  const map = mesh.map<Written>("best", {
    merge: (a, b) => (isBetter(standingOf(b) ?? NOTHING, standingOf(a) ?? NOTHING) ? b : a),
  });
  return {
    ...reading(map),
    write(id, score, at) {
      const known = standingOf(map.get(id));
      if (known === undefined || isBetter({ score, ...at }, known)) map.add(id, written(score, at));
    },
    isNews: isBetter,
  };
}

const NOTHING: Standing = { score: -Infinity, atMs: 0, nanos: 0 };

function isBetter(a: Standing, b: Standing): boolean {
  return a.score > b.score || (a.score === b.score && compareTimes(a, b) < 0);
}

/** All that was added counts, once each. */
function sums(mesh: ScoresMesh): SharedScores {
  const map = mesh.map("sums", { merge: "sum" });
  const times = mesh.map<number>("times");
  const standing = (id: string): Standing | undefined => {
    const score = map.get(id);
    return score === undefined ? undefined : { score, atMs: times.get(id) ?? 0, nanos: 0 };
  };
  return {
    adds: true,
    write(id, score, { atMs }) {
      times.set(id, atMs);
      map.add(id, score);
    },
    delete(id) {
      times.delete(id);
      return map.delete(id);
    },
    isNews: () => false,
    *entries() {
      for (const [id] of map.entries()) yield [id, standing(id)!, ""];
    },
    onChange(listener) {
      for (const each of [map, times] as const)
        each.onChange(({ key, by }) => listener(key, standing(key), by));
    },
  };
}

/** What maps have in common whose values are standings. */
function reading(
  map: Pick<MeshMap<Written>, "delete" | "entries" | "onChange">,
  writerOf: (id: string) => string = () => "",
): Pick<SharedScores, "adds" | "delete" | "entries" | "onChange"> {
  return {
    adds: false,
    delete: (id) => map.delete(id),
    *entries() {
      for (const [id, value] of map.entries()) {
        const standing = standingOf(value);
        if (standing !== undefined) yield [id, standing, writerOf(id)];
      }
    },
    onChange(listener) {
      map.onChange(({ key, value, by }: Change<Written>) => listener(key, standingOf(value), by));
    },
  };
}

function written(score: number, { atMs, nanos }: Time): Written {
  return nanos === 0 ? [score, atMs] : [score, atMs, nanos];
}

/** `undefined` for what no node writes. */
export function standingOf(value: Value | undefined): Standing | undefined {
  if (!Array.isArray(value)) return undefined;
  const [score, atMs, nanos = 0] = value as readonly Json[];
  const isTime = Number.isSafeInteger(atMs) && Number.isSafeInteger(nanos);
  return isTime && Number.isSafeInteger(score) ? ({ score, atMs, nanos } as Standing) : undefined;
}
