/**
 * How a row stands after its tests: the verdict on all seeds together, and its figures, the worst of
 * all seeds. Pure.
 *
 * @module
 */
import { type Verdict, worst } from "../checkers/history.ts";
import { metricsOf } from "../report/metrics.ts";
import type { TestOutcome } from "../record/record.ts";
import { workloadOf } from "../workloads/registry.ts";
import type { Challenge } from "./challenge.ts";

/** A figure is `undefined` when the workload does not have it. */
export interface Figures {
  /** Between servers. */
  readonly msgsPerOp: number | undefined;
  /** Until an element is everywhere, of workloads that have elements; else of an operation. */
  readonly medianMs: number | undefined;
  readonly maxMs: number | undefined;
  readonly availability: number | undefined;
}

export interface SeedResult {
  readonly seed: string;
  readonly valid: Verdict;
  /** What was complained about first: a name, and in words. */
  readonly complaint: { readonly anomaly: string; readonly what: string } | undefined;
  readonly figures: Figures;
  /** Where everything lies; undefined when nothing was kept. */
  readonly directory: string | undefined;
}

export interface ChallengeResult {
  readonly row: Challenge;
  /** Empty when there are none. */
  readonly faults: string;
  /** Why there is no program to test; undefined when there is one. */
  readonly missing: string | undefined;
  /** Requested tests. */
  readonly seeds: number;
  /** Completed tests. */
  readonly done: readonly SeedResult[];
}

export function seedResult(outcome: TestOutcome, directory: string | undefined): SeedResult {
  const [first] = outcome.complaints;
  return {
    seed: outcome.record.plan.seed,
    valid: outcome.valid,
    complaint: first === undefined ? undefined : { anomaly: first.anomaly, what: first.what },
    figures: figuresOf(outcome),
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
    unjudged: workloadOf(record.plan).unjudged ?? [],
  });
  return {
    msgsPerOp: metric("servers.msgs-per-op"),
    medianMs: metric("p50") ?? metric("latency.p50"),
    maxMs: metric("max") ?? metric("latency.max"),
    availability: metric("availability"),
  };
}

/** A row that was not run to its end may still turn out either way, unless it failed already. */
export function verdictOf({ missing, seeds, done }: ChallengeResult): Verdict {
  if (missing !== undefined) return false;
  const verdicts = done.map(({ valid }) => valid);
  return worst(done.length < seeds ? [...verdicts, "unknown"] : verdicts);
}

export function verdictOfAll(results: readonly ChallengeResult[]): Verdict {
  return results.length === 0 ? "unknown" : worst(results.map(verdictOf));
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
