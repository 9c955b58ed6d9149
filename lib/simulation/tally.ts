/**
 * Aggregate statistics over simulated runs. Merging is associative, so a sweep's result does not
 * depend on the number of workers.
 *
 * @module
 */
import { describeObservedAnswer } from "../gossip/answer.ts";
import { type DeliveryMeasurements, P50_INDEX, P99_INDEX } from "../gossip/deliveries.ts";
import { type GossipMeasurements, MOMENTS, type Reading } from "../gossip/measurements.ts";
import { type FaultPlan, NO_FAULTS } from "../faults/plan.ts";
import { hash32 } from "../random.ts";
import { PROTOCOL_ERROR } from "./exceptions.ts";
import type { Scenario } from "./scenario.ts";
import type { Violation, Evidence, SimulationOutcome } from "./outcome.ts";
import type { GossipResult, GossipTotals, RunEnding } from "../gossip/result.ts";
import type { RunObservation } from "../gossip/observation.ts";
import {
  addObservedSums,
  observedMeansOf,
  type ObservedRange,
  type ObservedSums,
  observedSumsOf,
} from "./observed_sums.ts";

/** An observer's names and notes could differ in every run, so a sweep keeps only the first ones. */
const OBSERVED_NAMES_MAX = 100;
const OBSERVED_NOTES_MAX = 5;

/** Maximum number of violations stored. Further violations are only counted. */
export const VIOLATIONS_KEPT_MAX = 20;

/** Resolution of the histogram of rounds, which is that of the summary. */
const BUCKETS_PER_ROUND = 100;

/** Measurements are added as whole numbers of these parts, so that their order does not matter. */
const READING_PARTS = 1000;
const RESIDUE_PARTS = 1e9;

/** The sums of the readings at each moment, of the `runs` that reached it, and of the coverage. */
type MeasurementSums = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** The means of several runs. Each reading covers only the `runs` that reached its milestone. */
export type MeanMeasurements = GossipMeasurements &
  Record<(typeof MOMENTS)[number], (Reading & { readonly runs: number }) | null>;

/**
 * The deliveries of several runs. `expected`, `count` and `undeliveredWords` are sums, and the other figures are means. A
 * figure that any run lacks is null, because leaving that run out would improve it.
 */
export interface MeanDeliveries extends DeliveryMeasurements {
  /** Number of runs that delivered enough to have each percentile. */
  readonly runsWith: Readonly<Record<"p50Ms" | "p99Ms", number>>;
}

/** A failing seed and its first violation. */
export interface SeedFailure {
  readonly seed: string;
  readonly violation: Violation;
}

/** Totals for one kind of fault rule across all runs. */
export interface RuleCount {
  /** Number of runs whose plan included this kind of rule. */
  readonly runs: number;
  readonly fired: number;
}

/** The sums of the results of robots. `knownParts` is in `RESIDUE_PARTS`. */
interface ResultSums extends Omit<GossipTotals, "measurements" | "diedOut" | "hasStopped"> {
  /** The totals of observed runs in `READING_PARTS`, their `survivors`, and the number of `runs`. */
  readonly observed?: Readonly<Record<string, number>>;
  readonly deliveries?: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly runsStopped?: number;
  readonly disconnected?: Readonly<Record<"runs" | "components", number>>;
  readonly endings: Partial<Record<RunEnding["kind"], number>>;
  readonly measurements?: MeasurementSums;
  readonly diedOut?: Readonly<Record<"runs" | "robotsComplete" | "knownParts", number>>;
}

/** The results of several runs of robots, in the shape of one result. It has the parts that they had. */
export interface SweepTotals extends GossipTotals {
  /** Null unless there is exactly one run. */
  readonly ending: RunEnding | null;
  /** Number of runs with each kind of ending. */
  readonly endings: ResultSums["endings"];
  readonly measurements?: MeanMeasurements;
  readonly deliveries?: MeanDeliveries;
  /** The means of observed runs. Only a single run has a curve and an answer. */
  readonly observation?: RunObservation & { readonly ranges: Record<string, ObservedRange> };
}

/**
 * Statistics on the number of gossip rounds needed to converge. Runs that did not converge are
 * excluded.
 */
export interface RoundStats {
  readonly median: number;
  readonly p99: number;
  readonly max: number;
}

/** The fields of a {@linkcode Tally}, which are all that remains of it in another thread. */
export class TallyData {
  runs = 0;
  events = 0;
  generations = 0;
  /** Number of times a robot reported that it was done. */
  done = 0;
  /** Number of times a robot reported "done" before all robots had the whole secret. */
  earlyDone = 0;
  /** Number of runs that ended while a robot lacked words. */
  unconverged = 0;
  /** Number of runs with a violation. */
  failures = 0;
  /** The evidence of all runs, if they tested a program. */
  evidence: Evidence | undefined;
  /** The longest time from the end of a fault phase to convergence. */
  recoveryMsMax: number | undefined;
  /** Number of runs whose gossip was still active when their time ran out. */
  runsStillActive = 0;
  /** The first run that ended with a `ProtocolError`. */
  protocolError: SeedFailure | undefined;
  resultSums: ResultSums = { endings: {}, messages: { sent: 0 }, payloadMessages: 0 };
  lastEnding: RunEnding | undefined;
  /** The observer's answer in the first run, as an example for a sweep. */
  first: { readonly seed: string; readonly answer: string | undefined } | undefined;
  /** The names and notes of all observed runs, and the curve and the answer if there is only one. */
  observed: Pick<RunObservation, "names" | "notes" | "curve" | "answer"> | undefined;
  readonly observedSums: ObservedSums = new Map();
  lastTraceHash = "";
  readonly hashSum: [high: number, low: number] = [0, 0];
  /** Number of runs by their time to converge, in hundredths of a gossip round. */
  readonly roundsHistogram = new Map<number, number>();
  /** The totals for each kind of fault rule, in order of first appearance. */
  readonly rules = new Map<string, RuleCount>();
  /** Number of times each rule fired. Meaningful only if all runs have the same fault plan. */
  readonly firedByIndex: number[] = [];
  /** The first {@linkcode VIOLATIONS_KEPT_MAX} failing seeds, in insertion order. */
  readonly found: SeedFailure[] = [];
  readonly counterSums = new Map<string, number>();
}

export class Tally extends TallyData {
  /** Number of runs whose gossip stopped while a robot lacked words. */
  get runsDiedOut(): number {
    return this.resultSums.diedOut?.runs ?? 0;
  }

  /** Number of those runs in which permanent crashes had cut such robots off. */
  get runsDisconnected(): number {
    return this.resultSums.disconnected?.runs ?? 0;
  }

  get totals(): SweepTotals {
    const { measurements, diedOut, disconnected, runsStopped, observed, deliveries, ...counts } =
      this.resultSums;
    return {
      ending: (this.runs === 1 && this.lastEnding) || null,
      ...counts,
      ...(measurements && { measurements: meansOf(measurements) }),
      ...(observed && { observation: this.#meanObservation(observed) }),
      ...(deliveries && { deliveries: meanDeliveriesOf(deliveries) }),
      hasStopped: runsStopped === this.runs,
      diedOut: diedOut
        ? {
            robotsComplete: diedOut.robotsComplete / diedOut.runs,
            knownFraction: Math.round(diedOut.knownParts / diedOut.runs) / RESIDUE_PARTS,
            ...(disconnected?.runs === diedOut.runs && {
              components: disconnected.components / diedOut.runs,
            }),
          }
        : null,
    };
  }

  /** Totals of the counters that the runs reported, sorted by name. */
  get counters(): [name: string, total: number][] {
    return [...this.counterSums].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /**
   * Order-independent hash of all seeds and traces, as 16 hex digits. If there is only one run,
   * this is the trace hash of that run.
   */
  get traceHash(): string {
    if (this.runs === 1) return this.lastTraceHash;
    return this.hashSum.map((half) => half.toString(16).padStart(8, "0")).join("");
  }

  /** Convergence statistics, or `undefined` if no run converged. */
  get rounds(): RoundStats | undefined {
    if (this.roundsHistogram.size === 0) return undefined;
    const sorted = [...this.roundsHistogram].sort(([a], [b]) => a - b);
    const total = sorted.reduce((sum, [, count]) => sum + count, 0);
    return {
      median: quantile(sorted, total, 0.5),
      p99: quantile(sorted, total, 0.99),
      max: sorted.at(-1)![0] / BUCKETS_PER_ROUND,
    };
  }

  /** Adds the outcome of one run. */
  add(scenario: Scenario, outcome: SimulationOutcome): void {
    this.runs += 1;
    this.events += outcome.events;
    this.generations += outcome.generations ?? 0;
    this.done += outcome.done ?? 0;
    this.earlyDone += outcome.earlyDone ?? 0;
    this.lastTraceHash = outcome.traceHash;
    this.#addHash(scenario.seed, outcome.traceHash);
    if (outcome.rounds === undefined) this.unconverged += 1;
    // The median must cover the same runs as the mean, which includes runs in which all robots had
    // the secret before a crash made one of them lose it.
    const rounds = outcome.rounds ?? outcome.result?.measurements?.all?.rounds;
    if (rounds !== undefined)
      increase(this.roundsHistogram, Math.round(rounds * BUCKETS_PER_ROUND), 1);
    this.#addRecovery(outcome.recoveryMs);
    this.#addRules(outcome.injected?.plan ?? scenario.plan ?? NO_FAULTS, outcome.fired);
    this.evidence = mergeEvidence(this.evidence, outcome.evidence);
    if (outcome.isStillActive) this.runsStillActive += 1;
    if (outcome.result) this.resultSums = sumOf(this.resultSums, resultSumsOf(outcome.result));
    this.lastEnding = outcome.result?.ending;
    const { observation } = outcome.result ?? {};
    if (observation) this.#addObserved(observation, observedSumsOf(observation.values));
    this.first ??= {
      seed: scenario.seed,
      answer: observation?.answer && describeObservedAnswer(this.lastEnding!, observation),
    };
    for (const [name, count] of Object.entries(outcome.counters ?? {}))
      increase(this.counterSums, name, count);
    const [violation] = outcome.violations;
    if (violation === undefined) return;
    this.failures += 1;
    if (violation.checker === PROTOCOL_ERROR)
      this.protocolError ??= { seed: scenario.seed, violation };
    this.#recordFailure({ seed: scenario.seed, violation });
  }

  /** Merges another tally into this one, appending its violations. */
  merge(other: TallyData): void {
    this.runs += other.runs;
    this.events += other.events;
    this.generations += other.generations;
    this.done += other.done;
    this.earlyDone += other.earlyDone;
    this.unconverged += other.unconverged;
    this.failures += other.failures;
    this.evidence = mergeEvidence(this.evidence, other.evidence);
    this.protocolError ??= other.protocolError;
    this.runsStillActive += other.runsStillActive;
    this.resultSums = sumOf(this.resultSums, other.resultSums);
    this.lastEnding = other.lastEnding ?? this.lastEnding;
    this.first ??= other.first;
    if (other.observed) this.#addObserved(other.observed, other.observedSums);
    if (other.runs > 0) this.lastTraceHash = other.lastTraceHash;
    this.#sumHash(...other.hashSum);
    this.#addRecovery(other.recoveryMsMax);
    for (const [rounds, count] of other.roundsHistogram)
      increase(this.roundsHistogram, rounds, count);
    for (const [kind, { runs, fired }] of other.rules) this.#addRule(kind, runs, fired);
    for (const [index, fired] of other.firedByIndex.entries()) this.#addFired(index, fired);
    for (const [name, count] of other.counterSums) increase(this.counterSums, name, count);
    for (const found of other.found) this.#recordFailure(found);
  }

  #addRecovery(recoveryMs: number | undefined): void {
    if (recoveryMs !== undefined)
      this.recoveryMsMax = Math.max(this.recoveryMsMax ?? 0, recoveryMs);
  }

  #recordFailure(found: SeedFailure): void {
    if (this.found.length < VIOLATIONS_KEPT_MAX) this.found.push(found);
  }

  /**
   * Adds a run to the combined hash. Hashes are summed so that the order of runs does not matter.
   */
  #addHash(seed: string, traceHash: string): void {
    const text = `${seed}:${traceHash}`;
    this.#sumHash(hash32(text, 1), hash32(text, 2));
  }

  #sumHash(high: number, low: number): void {
    this.hashSum[0] = (this.hashSum[0] + high) >>> 0;
    this.hashSum[1] = (this.hashSum[1] + low) >>> 0;
  }

  #addObserved(other: NonNullable<TallyData["observed"]>, sums: ObservedSums): void {
    const union = (key: "names" | "notes", max: number): string[] =>
      [...new Set([...(this.observed?.[key] ?? []), ...other[key]])].slice(0, max);
    this.observed = {
      names: union("names", OBSERVED_NAMES_MAX),
      notes: union("notes", OBSERVED_NOTES_MAX),
      curve: this.runs === 1 ? other.curve : [],
      answer: this.runs === 1 ? other.answer : undefined,
    };
    addObservedSums(this.observedSums, sums);
  }

  #meanObservation({
    runs,
    survivors,
    ...sums
  }: Record<string, number>): NonNullable<SweepTotals["observation"]> {
    const totals = mapValues(sums, (sum) => Math.round(sum / runs!) / READING_PARTS);
    return {
      ...this.observed!,
      ...observedMeansOf(this.observedSums),
      survivors: survivors! / runs!,
      totals: totals as Record<keyof Reading, number>,
    };
  }

  #addRules({ rules }: FaultPlan, fired: readonly number[]): void {
    for (const [index, { kind }] of rules.entries()) {
      const count = fired[index] ?? 0;
      const first = rules.findIndex((rule) => rule.kind === kind) === index;
      this.#addRule(kind, first ? 1 : 0, count);
      this.#addFired(index, count);
    }
  }

  #addRule(kind: string, runs: number, fired: number): void {
    const sum = this.rules.get(kind) ?? { runs: 0, fired: 0 };
    this.rules.set(kind, { runs: sum.runs + runs, fired: sum.fired + fired });
  }

  #addFired(index: number, fired: number): void {
    this.firedByIndex[index] = (this.firedByIndex[index] ?? 0) + fired;
  }
}

function resultSumsOf(result: GossipResult): ResultSums {
  const {
    ending,
    measurements,
    diedOut,
    hasStopped,
    violations: _,
    observation,
    deliveries,
    ...counts
  } = result;
  return {
    ...counts,
    endings: { [ending.kind]: 1 },
    ...(measurements && { measurements: sumsOf(measurements) }),
    ...(observation && {
      observed: { ...readingSumsOf(observation.totals!), survivors: observation.survivors },
    }),
    ...(deliveries && { deliveries: deliverySumsOf(deliveries) }),
    runsStopped: Number(hasStopped),
    ...(diedOut?.components && { disconnected: { runs: 1, components: diedOut.components } }),
    ...(diedOut && {
      diedOut: {
        runs: 1,
        robotsComplete: diedOut.robotsComplete,
        knownParts: Math.round(diedOut.knownFraction * RESIDUE_PARTS),
      },
    }),
  };
}

function meansOf(sums: MeasurementSums): MeanMeasurements {
  const readings = MOMENTS.map((moment) => {
    const { runs, ...reading } = sums[moment] ?? {};
    return [
      moment,
      runs
        ? { ...mapValues(reading, (sum) => Math.round(sum / runs) / READING_PARTS), runs }
        : null,
    ];
  });
  const runs = sums["end"]!["runs"]!;
  const { survivors, runsCutOff, runsWithTicks, ...fractions } = sums["coverage"]!;
  return {
    ...Object.fromEntries(readings),
    survivors: survivors! / runs,
    isCutOff: runsCutOff! > 0,
    hasTicks: runsWithTicks! > 0,
    ...mapValues(fractions, (sum) => Math.round(sum / runs) / RESIDUE_PARTS),
  } as MeanMeasurements;
}

function sumsOf(measurements: GossipMeasurements): MeasurementSums {
  const sums: Record<string, Record<string, number>> = {
    coverage: {
      survivors: measurements.survivors,
      runsCutOff: Number(measurements.isCutOff),
      runsWithTicks: Number(measurements.hasTicks),
      residue: Math.round(measurements.residue * RESIDUE_PARTS),
      // The simulator always knows it.
      delivered: Math.round(measurements.delivered! * RESIDUE_PARTS),
    },
  };
  for (const moment of MOMENTS) {
    const reading = measurements[moment];
    if (reading) sums[moment] = readingSumsOf(reading);
  }
  return sums;
}

function deliverySumsOf(deliveries: DeliveryMeasurements): MeasurementSums {
  const { survivors, expected, count, undeliveredWords, duplicates, bytes, coverageMs, totals } =
    deliveries;
  const figures = [...Object.entries(coverageMs), ...Object.entries({ duplicates, bytes })].flatMap(
    ([name, value]) => (typeof value === "number" ? [[name, value] as const] : []),
  );
  return {
    counts: {
      survivors,
      expected,
      count,
      undeliveredWords,
      runsCutOff: Number(deliveries.isCutOff),
      runsEndedEarly: Number(deliveries.hasEndedEarly ?? false),
    },
    totals: readingSumsOf(totals),
    parts: mapValues(Object.fromEntries(figures), (value) => Math.round(value * READING_PARTS)),
    runsWith: mapValues(Object.fromEntries(figures), () => 1),
  };
}

function meanDeliveriesOf({ counts, totals, parts, runsWith }: MeasurementSums): MeanDeliveries {
  const { survivors, expected, count } = counts as Record<
    "survivors" | "expected" | "count",
    number
  >;
  const { runs, ...sums } = totals!;
  const mean = (sum: number): number => Math.round(sum / runs!) / READING_PARTS;
  const meanOf = (name: string | number): number | null =>
    runsWith![name] === runs ? mean(parts![name]!) : null;
  return {
    survivors: survivors / runs!,
    expected,
    count,
    delivered: count === expected ? 1 : count / expected,
    isCutOff: counts!["runsCutOff"]! > 0,
    ...(counts!["runsEndedEarly"]! > 0 && { hasEndedEarly: true }),
    undeliveredWords: counts!["undeliveredWords"]!,
    p50Ms: meanOf(P50_INDEX),
    p99Ms: meanOf(P99_INDEX),
    duplicates: meanOf("duplicates"),
    bytes: meanOf("bytes"),
    coverageMs: Array.from({ length: 100 }, (_, index) => meanOf(index) ?? []).flat(),
    totals: mapValues(sums, mean) as Record<keyof Reading, number>,
    runsWith: { p50Ms: runsWith![P50_INDEX] ?? 0, p99Ms: runsWith![P99_INDEX] ?? 0 },
  };
}

function readingSumsOf(reading: Reading): Record<string, number> {
  return { ...mapValues({ ...reading }, (value) => Math.round(value * READING_PARTS)), runs: 1 };
}

function mapValues(
  record: Record<string, number>,
  map: (value: number) => number,
): Record<string, number> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]));
}

/** Adds two nested records of numbers. */
function sumOf<T>(a: T, b: T): T {
  if (a === undefined || b === undefined) return a ?? b;
  if (typeof a === "number") return (a + (b as number)) as T;
  const sums = new Map<string, unknown>(Object.entries(a as object));
  for (const [key, value] of Object.entries(b as object))
    sums.set(key, sumOf(sums.get(key), value));
  return Object.fromEntries(sums) as T;
}

/** Adds up the counts, and keeps the longest outage of each kind. */
function mergeEvidence(a: Evidence | undefined, b: Evidence | undefined): Evidence | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const sum = sumOf(a, b);
  const faults = Object.entries(sum.faults).map(([kind, counts]) => {
    const outageMsMax = Math.max(...[a, b].map((each) => each.faults[kind]?.outageMsMax ?? 0));
    return [kind, "outageMsMax" in counts ? { ...counts, outageMsMax } : counts] as const;
  });
  return { ...sum, faults: Object.fromEntries(faults) };
}

function increase<K>(counts: Map<K, number>, key: K, delta: number): void {
  counts.set(key, (counts.get(key) ?? 0) + delta);
}

/** Returns the nearest-rank quantile of a sorted histogram, in rounds. */
function quantile(
  sorted: readonly (readonly [number, number])[],
  total: number,
  fraction: number,
): number {
  let seen = 0;
  for (const [value, count] of sorted) {
    seen += count;
    if (seen >= fraction * total) return value / BUCKETS_PER_ROUND;
  }
  return Number.NaN;
}
