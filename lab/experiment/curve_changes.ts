/**
 * The form in which a journal stores a curve. Rounds that only repeat the one before are counted, so
 * its size depends on how often the values change. Nothing is lost.
 *
 * @module
 */
import { namesOf, type ObservedRound } from "../../lib/gossip/observation.ts";

export interface CurveChanges {
  readonly names: readonly string[];
  /** The rounds between the repeats of a row. */
  readonly step: number;
  /** The length of a round, from which the time of a repeat follows. */
  readonly roundMs: number;
  readonly rows: readonly ChangeRow[];
}

/** A round, the number of its repeats, and a value or null for each name. */
type ChangeRow = readonly [
  round: number,
  repeats: number,
  timeMs: number,
  robotsUp: number,
  missingReports: number,
  ...values: (number | null)[],
];

export function changesOf(curve: readonly ObservedRound[]): CurveChanges {
  const names = namesOf(curve);
  const step = curve[1]?.round || 1;
  const roundMs = (curve[1]?.timeMs ?? 0) / step;
  const rows: [...ChangeRow][] = [];
  for (const [i, { round, timeMs, robotsUp, missingReports, values }] of curve.entries()) {
    const before = curve[i - 1];
    const isRepeat =
      before?.round === round - step &&
      timeMs === round * roundMs &&
      before.robotsUp === robotsUp &&
      before.missingReports === missingReports &&
      names.every((name) => before.values[name] === values[name]);
    if (isRepeat) rows.at(-1)![1] += 1;
    else
      rows.push([
        round,
        0,
        timeMs,
        robotsUp,
        missingReports,
        ...names.map((name) => values[name] ?? null),
      ]);
  }
  return { names, step, roundMs, rows };
}

/** Restores every round of a curve. */
export function roundsOf({ names, step, roundMs, rows }: CurveChanges): ObservedRound[] {
  const curve: ObservedRound[] = [];
  for (const [first, repeats, timeMs, robotsUp, missingReports, ...cells] of rows) {
    const values: Record<string, number> = {};
    for (const [i, name] of names.entries())
      if (typeof cells[i] === "number") values[name] = cells[i];
    curve.push({ round: first, timeMs, robotsUp, missingReports, values });
    for (let round = first + step; round <= first + repeats * step; round += step)
      curve.push({ round, timeMs: round * roundMs, robotsUp, missingReports, values });
  }
  return curve;
}

export function countRepeats({ rows }: Pick<CurveChanges, "rows">): number {
  return rows.reduce((sum, [, repeats]) => sum + repeats, 0);
}
