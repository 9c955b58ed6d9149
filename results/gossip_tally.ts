/**
 * Adds up the runs of a sweep of the robots, and gives the verdict on all of them. The runs must be
 * added in the order of their seeds, because the last digit of a mean depends on that order.
 *
 * @module
 */
import {
  type AimedFaultCounts,
  countAimedFaults,
  describeIdleOrders,
  type FaultOrder,
} from "../lib/gossip/aimed_faults.ts";
import { describeReading } from "../lib/gossip/measurements.ts";
import { formatObserved } from "../lib/gossip/observation.ts";
import type { RunVerdict } from "../lib/gossip/result.ts";
import type { SimulationOutcome } from "../lib/simulation/outcome.ts";
import type { Scenario } from "../lib/simulation/scenario.ts";
import { sumOf, Tally } from "../lib/simulation/tally.ts";
import { countRobots, describeStreamAnswer } from "./answer.ts";
import type { Spelling } from "../robots/settings.ts";
import type { RunFacts, RunSetup } from "./facts.ts";
import { type JudgedTally, NO_RUN } from "./judged_tally.ts";
import { ResultMeans, type SweepTotals } from "./means.ts";
import { CaveatCounts, caveatsOf, verdictOf } from "./verdict.ts";
import { formatThousands, percent, pluralize } from "../lib/format.ts";

/** An observer's answer could differ in every run, so only the first ones are counted. */
const ANSWERS_MAX = 100;

/** Number of an observer's means that fit in the first line of a sweep. */
const ANSWER_MEANS_MAX = 3;

/** Resolution of the histogram of rounds, which is that of the summary. */
const BUCKETS_PER_ROUND = 100;

export interface GossipTallyOptions extends Pick<RunFacts, "purpose"> {
  readonly spell?: Spelling;
  /** Whether each seed draws faults of its own. @default false */
  readonly isSwarm?: boolean;
  /** Whether the run repeats a saved failure. @default false */
  readonly isReplay?: boolean;
}

export class GossipTally extends Tally implements JudgedTally {
  readonly setup: RunSetup;
  generations = 0;
  /** Number of times a robot reported that it was done, and did so before all had the secret. */
  readonly quiescence = { done: 0, early: 0 };
  /** Number of runs that ended while a robot lacked words. */
  unconverged = 0;
  /** Number of runs whose gossip stopped while a robot lacked words. */
  runsDiedOut = 0;
  /** Number of those runs in which permanent crashes had cut such robots off. */
  runsDisconnected = 0;
  /** Number of runs whose gossip was still active when their time ran out. */
  runsStillActive = 0;
  /** The longest time from the end of a fault phase to convergence. */
  recoveryMsMax: number | undefined;
  aimedFaults: AimedFaultCounts = {};
  /** Number of runs that ended with each answer of the observer. */
  readonly answers = new Map<string, number>();
  readonly #options: GossipTallyOptions;
  readonly #orderedKinds = new Set<FaultOrder["kind"]>();
  readonly #caveats = new CaveatCounts();
  #counts = { endings: {}, messages: { sent: 0 }, payloadMessages: 0 };
  /** The means of the runs without a violation, which would have cut them short. */
  readonly #means = new ResultMeans();
  #first: SimulationOutcome | undefined;
  /** Number of runs by their time to converge, in hundredths of a gossip round. */
  readonly #histogram = new Map<number, number>();

  /** @param setup The settings that the user has given, before a swarm adds to them. */
  constructor(setup: RunSetup, options: GossipTallyOptions = {}) {
    super();
    this.setup = setup;
    this.#options = options;
  }

  get totals(): SweepTotals {
    const only = this.runs === 1 ? this.#first?.result : undefined;
    // A single run shows how far it got, even if it has a violation.
    const means = only ? new ResultMeans().add(only) : this.#means;
    return { ending: only?.ending ?? null, ...this.#counts, ...means.totals };
  }

  /** The rounds that the runs needed to converge, or `undefined` if none did. */
  get rounds(): Record<"median" | "p99" | "max", number> | undefined {
    const sorted = [...this.#histogram].sort(([a], [b]) => a - b);
    const total = sorted.reduce((sum, [, count]) => sum + count, 0);
    const quantile = (fraction: number): number => {
      let seen = 0;
      return (
        sorted.find(([, count]) => (seen += count) >= fraction * total)![0] / BUCKETS_PER_ROUND
      );
    };
    return total > 0 ? { median: quantile(0.5), p99: quantile(0.99), max: quantile(1) } : undefined;
  }

  /** The kinds of faults that fired in no run. */
  get idleKinds(): string[] {
    return [...this.rules].flatMap(([kind, { fired }]) => (fired ? [] : kind)).sort();
  }

  override add(scenario: Pick<Scenario, "seed" | "plan">, simulated: SimulationOutcome): void {
    super.add(scenario, simulated);
    const { result, recoveryMs } = simulated;
    const { purpose, spell } = this.#options;
    this.#first ??= simulated;
    this.#caveats.add(caveatsOf({ setup: this.setup, purpose, simulated, result }, spell, true));
    this.generations += simulated.generations ?? 0;
    this.quiescence.done += simulated.done ?? 0;
    this.quiescence.early += simulated.earlyDone ?? 0;
    if (simulated.rounds === undefined) this.unconverged += 1;
    if (simulated.isStillActive) this.runsStillActive += 1;
    if (recoveryMs !== undefined)
      this.recoveryMsMax = Math.max(this.recoveryMsMax ?? 0, recoveryMs);
    if (result === undefined) return;
    const { ending, measurements, diedOut, observation, ...rest } = result;
    const { hasStopped: _, violations: __, deliveries: ___, ...counts } = rest;
    this.#counts = sumOf(this.#counts, { ...counts, endings: { [ending.kind]: 1 } });
    if (observation?.faults)
      this.aimedFaults = sumOf(this.aimedFaults, countAimedFaults(observation.faults));
    for (const { kind } of observation?.faults ?? []) this.#orderedKinds.add(kind);
    if (diedOut) this.runsDiedOut += 1;
    if (diedOut?.components) this.runsDisconnected += 1;
    if (simulated.violations.length > 0) return;
    this.#means.add(result);
    // The median must cover the same runs as the mean, which includes runs in which all robots had
    // the secret before a crash made one of them lose it.
    const rounds = simulated.rounds ?? measurements?.all?.rounds;
    if (rounds !== undefined) increase(this.#histogram, Math.round(rounds * BUCKETS_PER_ROUND));
    const answer = observation?.answer;
    if (answer && (this.answers.has(answer) || this.answers.size < ANSWERS_MAX))
      increase(this.answers, answer);
  }

  /** The facts of the only run, or else those that all runs share. */
  get facts(): RunFacts & { readonly setup: RunSetup } {
    const { setup, runs, failures } = this;
    const { purpose, isSwarm, isReplay } = this.#options;
    const simulated = runs === 1 ? this.#first : undefined;
    const sweep = {
      untested: runs === 0 ? NO_RUN : undefined,
      runsLeftOut: runs > 1 ? failures : 0,
      idleKinds: isSwarm ? this.idleKinds : [],
    };
    const neverFired = isReplay
      ? []
      : [
          ...this.idleRules(setup.plan),
          ...describeIdleOrders(this.#orderedKinds, this.aimedFaults),
        ];
    return { setup, purpose, sweep, neverFired, simulated, result: simulated?.result };
  }

  verdict(crash?: string): RunVerdict {
    const { spell, isSwarm = false } = this.#options;
    const facts = { ...this.facts, crash };
    const isSweep = this.runs > 1;
    const finding = isSweep && crash === undefined ? describeSweepAnswer(this, isSwarm) : undefined;
    const verdict = verdictOf(facts, { spell, finding, ...(isSweep && { counts: this.#caveats }) });
    // A swarm is asked whether there is a bug, and its faults make even good figures look like one.
    return isSwarm && verdict.status === "passed"
      ? { ...verdict, answer: `Passed with no violation. ${verdict.answer}` }
      : verdict;
  }
}

/** Says what a sweep has found in all of its runs. Only a swarm's seeds differ in their survivors. */
function describeSweepAnswer(tally: GossipTally, isSwarm: boolean): string {
  const { totals, runs, failures, answers, setup, runsDisconnected } = tally;
  const { measurements, deliveries, observation } = totals;
  const share = (count: number): string => `${formatThousands(count)} of ${pluralize(runs, "run")}`;
  if (failures > 0) return `${share(failures)} failed`;
  const { survivors = setup.robots } = deliveries ?? measurements ?? {};
  const isCountVarying = survivors < setup.robots && (isSwarm || !Number.isInteger(survivors));
  const who = isCountVarying ? "survivors" : countRobots(survivors, setup.robots);
  if (deliveries) return `${describeStreamAnswer(deliveries, who)} on average`;
  if (observation || !measurements) {
    const [usual, count = 0] = answers.entries().find(([, each]) => each > runs / 2) ?? [];
    if (usual !== undefined) return `In ${share(count)}: ${usual}`;
    const means = Object.entries(observation?.values ?? {})
      .filter(([name]) => observation!.ranges[name]!.runs === runs)
      .slice(0, ANSWER_MEANS_MAX)
      .map(([name, mean]) => `${name} ${formatObserved(mean)}`);
    return means.length > 0
      ? `${pluralize(runs, "run")} ended with ${means.join(", ")} on average`
      : `Results of ${pluralize(runs, "run")}`;
  }
  const { all, residue } = measurements;
  const cause = runsDisconnected
    ? `; crashes split the graph in ${pluralize(runsDisconnected, "run")}`
    : "";
  return all?.runs === runs
    ? `${survivors > 1 ? "All " : ""}${who} reconstructed the secret ${describeReading(all, measurements)} on average`
    : `${percent(1 - residue)} of ${who} got the secret on average, and all in ${share(all?.runs ?? 0)}${cause}`;
}

function increase<K>(counts: Map<K, number>, key: K): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
