/**
 * Combines the runs of a challenge, one per seed, into a single verdict and worst-case metrics.
 *
 * @module
 */
import { type Verdict, worst } from "../../checkers/history.ts";
import { maelstromNotes, type SeedEvidence, seedEvidence } from "../report/coverage.ts";
import type { ExpectationResult } from "../expectation.ts";
import { type LoggedError, loggedErrors } from "../report/failure_summary.ts";
import { metricsOf } from "../report/metrics.ts";
import type { TestOutcome } from "../record/record.ts";
import { workloadOf } from "../workloads/registry.ts";
import type { Challenge } from "./challenge.ts";

/** Metrics of a run. A metric is `undefined` if the workload does not report it. */
export interface Figures {
  /** Inter-server messages per operation. */
  readonly msgsPerOp: number | undefined;
  /**
   * Median latency. For set workloads, this is the time for an element to reach all nodes. For
   * other workloads, it is the operation latency.
   */
  readonly medianMs: number | undefined;
  readonly maxMs: number | undefined;
  readonly availability: number | undefined;
}

export interface SeedResult extends SeedEvidence {
  readonly seed: string;
  /** Name and description of the first problem found. */
  readonly problem: { readonly anomaly: string; readonly what: string } | undefined;
  /** The reason why the verdict is not a plain pass, if there is one. */
  readonly warning: string | undefined;
  readonly figures: Figures;
  /** The graded targets. Empty if the run was aborted or had additional faults. */
  readonly targets: readonly ExpectationResult[];
  /** The errors that the nodes logged. Empty if the run passed. */
  readonly loggedErrors: readonly LoggedError[];
  /** Results directory, or `undefined` if nothing was stored. */
  readonly directory: string | undefined;
}

export interface ChallengeResult {
  readonly row: Challenge;
  /** Description of the injected faults; empty if there are none. */
  readonly faults: string;
  /** Requested faults that were left out because they do not apply to the challenge. */
  readonly skipped: readonly string[];
  /** Reason the program could not be loaded, if any. */
  readonly missing: string | undefined;
  /** Number of runs requested, each with a different seed. */
  readonly seeds: number;
  /** Results of the runs that have finished so far, one per seed. */
  readonly done: readonly SeedResult[];
}

export function seedResult(outcome: TestOutcome, directory: string | undefined): SeedResult {
  const [first] = outcome.problems;
  return {
    seed: outcome.record.plan.seed,
    ...seedEvidence(outcome),
    problem: first === undefined ? undefined : { anomaly: first.anomaly, what: first.what },
    warning: outcome.warning,
    figures: figuresOf(outcome),
    targets: outcome.expectations,
    loggedErrors: outcome.valid === true ? [] : loggedErrors(outcome.record),
    directory,
  };
}

function figuresOf({ record, net, stats, availability, workload }: TestOutcome): Figures {
  const metric = metricsOf({
    history: record.history,
    net,
    stats,
    availability,
    results: workload.results,
    unchecked: workloadOf(record.plan).unchecked ?? [],
  });
  return {
    msgsPerOp: metric("servers.msgs-per-op"),
    medianMs: metric("p50") ?? metric("latency.p50"),
    maxMs: metric("max") ?? metric("latency.max"),
    availability: record.history.length > 0 ? metric("availability") : undefined,
  };
}

/**
 * Returns the verdict for a challenge. An unfinished challenge is `unknown` unless one of its runs
 * has already failed.
 */
export function verdictOf({ missing, seeds, done }: ChallengeResult): Verdict {
  if (missing !== undefined) return false;
  const verdicts = done.map(({ valid }) => valid);
  return worst(done.length < seeds ? [...verdicts, "unknown"] : verdicts);
}

/** Returns the distinct reasons why a challenge that passed is not a plain pass. */
export function challengeWarnings(result: ChallengeResult): string[] {
  if (verdictOf(result) !== true) return [];
  return [...new Set(result.done.flatMap(({ warning }) => warning ?? []))];
}

/** Describes differing verdicts of Maelstrom, and the targets and faults that were left out. */
export function challengeNotes({ row, skipped, done }: ChallengeResult): string[] {
  const notes = maelstromNotes(done);
  if (
    row.target !== undefined &&
    done.some(({ valid, targets }) => valid === true && targets.length === 0)
  )
    notes.push("the targets are not graded under additional faults");
  if (skipped.length > 0)
    notes.push(`faults that do not apply were skipped (${skipped.join(", ")})`);
  return notes;
}

export function verdictOfAll(results: readonly ChallengeResult[]): Verdict {
  return results.length === 0 ? "unknown" : worst(results.map(verdictOf));
}

/** Returns the worst result of each target across the seeds. Every target is an upper bound. */
export function worstTargets(done: readonly SeedResult[]): ExpectationResult[] {
  const byMetric = Map.groupBy(
    done.flatMap(({ targets }) => targets),
    ({ expectation }) => expectation.metric,
  );
  return [...byMetric.values()].map((results) =>
    results.reduce((a, b) => ((b.actual ?? Infinity) > (a.actual ?? Infinity) ? b : a)),
  );
}

export function worstFigures(done: readonly SeedResult[]): Figures {
  const all = (figure: keyof Figures): number[] =>
    done.map(({ figures }) => figures[figure]).filter((value) => value !== undefined);
  return {
    msgsPerOp: extreme(all("msgsPerOp"), Math.max),
    medianMs: extreme(all("medianMs"), Math.max),
    maxMs: extreme(all("maxMs"), Math.max),
    availability: extreme(all("availability"), Math.min),
  };
}

function extreme(
  values: readonly number[],
  of: (a: number, b: number) => number,
): number | undefined {
  return values.length === 0 ? undefined : values.reduce((a, b) => of(a, b));
}
