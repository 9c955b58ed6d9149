/**
 * Aggregate statistics over the runs of any simulator.
 *
 * @module
 */
import { type FaultPlan, NO_FAULTS } from "../faults/plan.ts";
import { hash32 } from "../random.ts";
import { PROTOCOL_ERROR } from "./exceptions.ts";
import type { Scenario } from "./scenario.ts";
import type { Violation, Evidence, SimulationOutcome } from "./outcome.ts";
import { describeRule } from "../faults/describe.ts";

/** Maximum number of violations stored. Further violations are only counted. */
export const VIOLATIONS_KEPT_MAX = 20;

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

export class Tally {
  runs = 0;
  events = 0;
  /** Number of runs with a violation. */
  failures = 0;
  /** The evidence of all runs, if they tested a program. */
  evidence: Evidence | undefined;
  /** The first run that ended with a `ProtocolError`. */
  protocolError: SeedFailure | undefined;
  /** The totals for each kind of fault rule, in order of first appearance. */
  readonly rules = new Map<string, RuleCount>();
  /** Number of times each rule fired. Meaningful only if all runs have the same fault plan. */
  readonly firedByIndex: number[] = [];
  /** The first {@linkcode VIOLATIONS_KEPT_MAX} failing seeds, in insertion order. */
  readonly found: SeedFailure[] = [];
  readonly #counterSums = new Map<string, number>();
  readonly #hashSum = new Uint32Array(2);
  #lastTraceHash = "";

  /** Totals of the counters that the runs reported, sorted by name. */
  get counters(): [name: string, total: number][] {
    return [...this.#counterSums].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /**
   * Order-independent hash of all seeds and traces, as 16 hex digits. If there is only one run,
   * this is the trace hash of that run.
   */
  get traceHash(): string {
    if (this.runs === 1) return this.#lastTraceHash;
    return Array.from(this.#hashSum, (half) => half.toString(16).padStart(8, "0")).join("");
  }

  /** Adds the outcome of one run. */
  add({ seed, plan }: Pick<Scenario, "seed" | "plan">, outcome: SimulationOutcome): void {
    this.runs += 1;
    this.events += outcome.events;
    this.#lastTraceHash = outcome.traceHash;
    for (const half of [0, 1])
      this.#hashSum[half]! += hash32(`${seed}:${outcome.traceHash}`, half + 1);
    this.#addRules(outcome.injected?.plan ?? plan ?? NO_FAULTS, outcome.fired);
    this.evidence = mergeEvidence(this.evidence, outcome.evidence);
    for (const [name, count] of Object.entries(outcome.counters ?? {}))
      this.#counterSums.set(name, (this.#counterSums.get(name) ?? 0) + count);
    const [violation] = outcome.violations;
    if (violation === undefined) return;
    this.failures += 1;
    if (violation.checker === PROTOCOL_ERROR) this.protocolError ??= { seed, violation };
    if (this.found.length < VIOLATIONS_KEPT_MAX) this.found.push({ seed, violation });
  }

  /** Describes the rules of `plan` that fired in no run. The plan of each run must start with them. */
  idleRules({ rules }: FaultPlan): string[] {
    return this.runs === 0 ? [] : rules.filter((_, i) => !this.firedByIndex[i]).map(describeRule);
  }

  #addRules({ rules }: FaultPlan, fired: readonly number[]): void {
    for (const [index, { kind }] of rules.entries()) {
      const count = fired[index] ?? 0;
      const isFirst = rules.findIndex((rule) => rule.kind === kind) === index;
      const sum = this.rules.get(kind) ?? { runs: 0, fired: 0 };
      this.rules.set(kind, { runs: sum.runs + Number(isFirst), fired: sum.fired + count });
      this.firedByIndex[index] = (this.firedByIndex[index] ?? 0) + count;
    }
  }
}

/** Adds two nested records of numbers. */
export function sumOf<T>(a: T, b: T): T {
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
