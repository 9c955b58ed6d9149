/**
 * Reduces an observer's curve to the detail that a display can show, so that drawing it takes the
 * same time however long the run is. It keeps the extremes of each stretch of rounds, because
 * sampling would lose a spike or a round with missing reports.
 *
 * @module
 */
import type { ObservedRound, RunObservation } from "../lib/gossip/observation.ts";

/** Gives a chart about one stretch per pixel. It must be even, because stretches merge in pairs. */
const STRETCHES_MAX = 256;

export type CurvePoint = readonly [round: number, value: number];

/** Consecutive rows of a curve. */
export interface CurveStretch {
  readonly firstRound: number;
  readonly lastRound: number;
  readonly hasMissingReports: boolean;
  /** The lowest and the highest point of each name that has a value, in order of time. */
  readonly extremes: ReadonlyMap<string, readonly CurvePoint[]>;
}

export class CurveSketch {
  /** The observer's names, in order of appearance. */
  readonly names: Set<string>;
  #stretches: CurveStretch[] = [];
  #rowsPerStretch = 1;
  #rowCount = 0;
  #markedCount = 0;
  #last: ObservedRound | undefined;

  constructor({ names, curve = [] }: Partial<Pick<RunObservation, "names" | "curve">> = {}) {
    this.names = new Set(names);
    for (const row of curve) this.add(row);
  }

  get stretches(): readonly CurveStretch[] {
    return this.#stretches;
  }

  get last(): ObservedRound | undefined {
    return this.#last;
  }

  /** Number of rows in which reports were missing. */
  get markedCount(): number {
    return this.#markedCount;
  }

  add(row: ObservedRound): void {
    const { round, values, missingReports } = row;
    const extremes = new Map<string, CurvePoint[]>();
    for (const [name, value] of Object.entries(values)) {
      this.names.add(name);
      extremes.set(name, [[round, value]]);
    }
    const hasMissingReports = missingReports > 0;
    const added = { firstRound: round, lastRound: round, hasMissingReports, extremes };
    if (this.#rowCount === STRETCHES_MAX * this.#rowsPerStretch) {
      this.#stretches = this.coarsen(STRETCHES_MAX / 2);
      this.#rowsPerStretch *= 2;
    }
    const startsStretch = this.#rowCount++ % this.#rowsPerStretch === 0;
    this.#stretches.push(startsStretch ? added : merge(this.#stretches.pop()!, added));
    this.#markedCount += Number(hasMissingReports);
    this.#last = row;
  }

  /** Returns the curve as at most `countMax` stretches. */
  coarsen(countMax: number): CurveStretch[] {
    const { length } = this.#stretches;
    const groups = Map.groupBy(this.#stretches, (_, i) => Math.floor((i * countMax) / length));
    return Array.from(groups.values(), (group) => group.reduce(merge));
  }

  /** Returns the values of a name that were kept, which include its lowest and its highest. */
  keptValues(name: string): number[] {
    const points = this.#stretches.flatMap(({ extremes }) => extremes.get(name) ?? []);
    return points.map(([, value]) => value);
  }
}

function merge(earlier: CurveStretch, later: CurveStretch): CurveStretch {
  const extremes = new Map(earlier.extremes);
  for (const [name, added] of later.extremes) {
    const points = [...(extremes.get(name) ?? []), ...added];
    const lowest = points.reduce((a, b) => (b[1] < a[1] ? b : a));
    const highest = points.reduce((a, b) => (b[1] >= a[1] ? b : a));
    extremes.set(name, lowest[0] < highest[0] ? [lowest, highest] : [highest, lowest]);
  }
  const hasMissingReports = earlier.hasMissingReports || later.hasMissingReports;
  return { ...later, firstRound: earlier.firstRound, hasMissingReports, extremes };
}
