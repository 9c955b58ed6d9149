/**
 * The means of the results of several runs.
 *
 * @module
 */
import { type DeliveryMeasurements, P50_INDEX, P99_INDEX } from "../lib/gossip/deliveries.ts";
import {
  type DieOut,
  type GossipMeasurements,
  MOMENTS,
  type Reading,
} from "../lib/gossip/measurements.ts";
import type { RunObservation } from "../lib/gossip/observation.ts";
import type { GossipResult, GossipTotals, RunEnding } from "../lib/gossip/result.ts";

/** An observer's names and notes could differ in every run, so only the first are kept. */
const NAMES_MAX = 100;
const NOTES_MAX = 5;

const FRACTION_DECIMALS = 9;

/** The means of several runs. Each reading covers only the `runs` that reached its milestone. */
export type MeanMeasurements = GossipMeasurements &
  Record<(typeof MOMENTS)[number], (Reading & { readonly runs: number }) | null>;

/**
 * The deliveries of several runs. `expected`, `count` and `undeliveredWords` are sums, and the other
 * figures are means. A figure that any run lacks is null, because leaving that run out would improve it.
 */
export interface MeanDeliveries extends DeliveryMeasurements {
  /** Number of runs that delivered enough to have each percentile. */
  readonly runsWith: Readonly<Record<"p50Ms" | "p99Ms", number>>;
}

/** The results of several runs of robots, in the shape of one result. It has the parts that they had. */
export interface SweepTotals extends GossipTotals {
  /** Null unless there is exactly one run. */
  readonly ending: RunEnding | null;
  /** Number of runs with each kind of ending. */
  readonly endings: Partial<Record<RunEnding["kind"], number>>;
  readonly measurements?: MeanMeasurements;
  readonly deliveries?: MeanDeliveries;
  /** The means of observed runs. Only a single run has a curve and an answer. */
  readonly observation?: RunObservation & { readonly ranges: Means["ranges"] };
}

/** The means of each part of some results. */
export class ResultMeans {
  readonly #parts = new Map<string, Means>();
  #observed: Pick<RunObservation, "names" | "notes" | "curve"> | undefined;

  add({ measurements, deliveries, observation, diedOut, hasStopped }: GossipResult): this {
    const parts = {
      ...measurements,
      run: { hasStopped },
      measurements,
      deliveries,
      diedOut,
      observation,
      ages: deliveries?.coverageMs,
      values: observation?.values,
      totals: (deliveries ?? observation)?.totals,
    };
    for (const [name, part] of Object.entries(parts))
      if (part && typeof part === "object") this.#of(name).add(part);
    if (observation === undefined) return this;
    const earlier = this.#observed;
    const union = (key: "names" | "notes", max: number): string[] =>
      [...new Set([...earlier![key], ...observation[key]])].slice(0, max);
    this.#observed = earlier
      ? { names: union("names", NAMES_MAX), notes: union("notes", NOTES_MAX), curve: [] }
      : observation;
    return this;
  }

  get totals(): Omit<SweepTotals, "ending" | "endings" | "messages" | "payloadMessages"> {
    const diedOut = this.#of("diedOut");
    const observation = this.#observed && {
      ...this.#observed,
      values: this.#of("values").means(),
      ranges: this.#of("values").ranges,
      survivors: this.#of("observation").mean("survivors")!,
      totals: this.#reading("totals"),
    };
    const dieOut = diedOut.count > 0 && {
      robotsComplete: diedOut.mean("robotsComplete")!,
      knownFraction: diedOut.mean("knownFraction", FRACTION_DECIMALS)!,
      components: diedOut.mean("components") ?? undefined,
    };
    return {
      ...(this.#of("measurements").count > 0 && { measurements: this.#measurements }),
      ...(observation && { observation }),
      ...(this.#of("deliveries").count > 0 && { deliveries: this.#deliveries }),
      hasStopped: this.#of("run").mean("hasStopped") === 1,
      diedOut: (dieOut as DieOut | false) || null,
    };
  }

  get #measurements(): MeanMeasurements {
    const means = this.#of("measurements");
    const readings = MOMENTS.map((moment) => {
      const runs = this.#of(moment).count;
      return [moment, runs > 0 ? { ...this.#reading(moment), runs } : null];
    });
    return {
      ...(Object.fromEntries(readings) as MeanMeasurements),
      survivors: means.mean("survivors")!,
      isCutOff: means.sum("isCutOff") > 0,
      hasTicks: means.sum("hasTicks") > 0,
      residue: means.mean("residue", FRACTION_DECIMALS)!,
      delivered: means.mean("delivered", FRACTION_DECIMALS),
    };
  }

  get #deliveries(): MeanDeliveries {
    const means = this.#of("deliveries");
    const ages = this.#of("ages");
    const expected = means.sum("expected");
    const count = means.sum("count");
    const runsWith = (index: number): number => ages.ranges[index]?.runs ?? 0;
    return {
      survivors: means.mean("survivors")!,
      expected,
      count,
      delivered: count === expected ? 1 : count / expected,
      isCutOff: means.sum("isCutOff") > 0,
      ...(means.sum("hasEndedEarly") > 0 && { hasEndedEarly: true }),
      undeliveredWords: means.sum("undeliveredWords"),
      p50Ms: ages.mean(`${P50_INDEX}`, 3),
      p99Ms: ages.mean(`${P99_INDEX}`, 3),
      duplicates: means.mean("duplicates", 3),
      bytes: means.mean("bytes", 3),
      coverageMs: Array.from({ length: 100 }, (_, index) => ages.mean(`${index}`, 3) ?? []).flat(),
      totals: this.#reading("totals"),
      runsWith: { p50Ms: runsWith(P50_INDEX), p99Ms: runsWith(P99_INDEX) },
    };
  }

  #reading(part: string): Reading {
    return this.#of(part).means(3) as Record<keyof Reading, number>;
  }

  #of(part: string): Means {
    return this.#parts.getOrInsertComputed(part, () => new Means());
  }
}

/** The means, sums and ranges of the numbers in a series of records. */
class Means {
  /** Number of records. */
  count = 0;
  readonly #fields = new Map<string, Record<"runs" | "sum" | "error" | "min" | "max", number>>();

  /** The lowest and highest value of each name, and the number of records in which it had one. */
  get ranges(): Record<string, Readonly<Record<"runs" | "min" | "max", number>>> {
    return Object.fromEntries(
      this.#fields.entries().map(([name, { runs, min, max }]) => [name, { runs, min, max }]),
    );
  }

  /** Adds the numbers and booleans of a record, and ignores its other fields. */
  add(record: object): void {
    this.count += 1;
    for (const [name, given] of Object.entries(record)) {
      if (typeof given !== "number" && typeof given !== "boolean") continue;
      const value = Number(given);
      const field = this.#fields.getOrInsert(name, {
        runs: 0,
        sum: 0,
        error: 0,
        min: value,
        max: value,
      });
      field.runs += 1;
      // Neumaier's summation keeps the digits that the addition loses.
      const [large, small] =
        Math.abs(field.sum) > Math.abs(value) ? [field.sum, value] : [value, field.sum];
      field.sum += value;
      if (Number.isFinite(field.sum)) field.error += large - field.sum + small;
      field.min = Math.min(field.min, value);
      field.max = Math.max(field.max, value);
    }
  }

  sum(name: string): number {
    return this.#fields.get(name)?.sum ?? 0;
  }

  /** Returns the mean of a name, or null unless every record had a value for it. */
  mean(name: string, decimals?: number): number | null {
    return this.#fields.get(name)?.runs === this.count ? this.#meanOf(name, decimals) : null;
  }

  /** Returns the mean of each name, over the records in which it had a value. */
  means(decimals?: number): Record<string, number> {
    return Object.fromEntries(
      this.#fields.keys().map((name) => [name, this.#meanOf(name, decimals)]),
    );
  }

  #meanOf(name: string, decimals: number | undefined): number {
    const { runs, sum, error, min, max } = this.#fields.get(name)!;
    // The limits keep the rounding errors of the sum from changing a constant.
    const mean = Math.min(max, Math.max(min, (sum + error) / runs));
    return decimals === undefined ? mean : Math.round(mean * 10 ** decimals) / 10 ** decimals;
  }
}
