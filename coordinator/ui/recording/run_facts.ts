/**
 * What the player in coordinator/ui/web knows of a run besides its events: who is there, who is cut off when, and
 * what theory expects.
 *
 * @module
 */
import { robotName } from "../../../robots/engine/ids.ts";
import type { Exchange } from "../../../robots/engine/robot.ts";
import { describeRule } from "../../../robots/faults/describe.ts";
import { type FaultPlan, isPartitionRule, type Rule } from "../../../robots/faults/plan.ts";
import { PAYLOAD } from "./event_recording.ts";
import type { CutInForce, PlanHistory } from "./plan_history.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import type { FaultFacts, RunFacts } from "../web/client/run.ts";
import {
  EXPECTED_PERIODS_MAX,
  EXPECTED_STEP,
  type Expectation,
  expectedShares,
} from "./expected_course.ts";
import { everyMessageChances } from "./theory.ts";

/** Settings of a real or simulated run. The simulator's `Scenario` satisfies this interface. */
export interface RunParameters {
  readonly system: string;
  readonly robots: number;
  readonly words: number;
  readonly copies: number;
  readonly exchange: Exchange;
  readonly strategy?: string | undefined;
  readonly fanout: number;
  readonly gossipMs: number;
  readonly latencyMs: number;
  readonly latencyJitterMs: number;
  readonly plan: FaultPlan;
  readonly faultsMs: number;
}

const SECRET_SYSTEM = "secret";

/** Real runs have no configured latency, so their expected curve assumes 1 to 10 ms. */
const ASSUMED_LATENCY = { latencyMs: 1, latencyJitterMs: 9 };

/** The facts of a run of real robots. */
export function factsOfRun(
  { robots, copies, exchange, fanout, gossipMs, secret }: RunConfig,
  plans: PlanHistory,
  endMs: number,
  beganMs: number,
): RunFacts {
  const words = secret.wordCount;
  const same = { robots, words, copies, exchange, fanout, gossipMs, faultsMs: endMs };
  const parameters = { system: SECRET_SYSTEM, ...ASSUMED_LATENCY, ...same, plan: plans.first };
  const facts = factsOf(parameters, endMs, beganMs);
  return { ...facts, faults: plans.cuts.map((each) => cut(each, endMs)) };
}

/**
 * What is known of a run besides its events.
 *
 * @param endMs When it ended.
 * @param beganMs When robots began to gossip.
 */
export function factsOf(parameters: RunParameters, endMs: number, beganMs = 0): RunFacts {
  const { system, robots, words, strategy, gossipMs, plan, faultsMs } = parameters;
  const periods = Math.min(EXPECTED_PERIODS_MAX, Math.ceil(endMs / gossipMs));
  const shares = expectedShares(expectationOf(parameters), periods);
  const names = Array.from({ length: robots }, (_, robot) => robotName(robot));
  return {
    endS: endMs / 1000,
    nodes: names,
    services: [],
    faults: plan.rules.filter(isPartitionRule).map((rule) => {
      const { afterMs = 0, untilMs = faultsMs } = rule;
      return cut({ rule, fromMs: afterMs, toMs: untilMs }, faultsMs);
    }),
    roundS: gossipMs / 1000,
    ...(system === SECRET_SYSTEM && {
      gossip: {
        words,
        payload: PAYLOAD,
        // Theory is about robots that tell what they know.
        ...(strategy === undefined && {
          expected: { fromS: beganMs / 1000, stepS: (EXPECTED_STEP * gossipMs) / 1000, shares },
        }),
      },
    }),
  };
}

function cut({ rule, fromMs, toMs }: CutInForce, endMs: number): FaultFacts {
  return {
    kind: "cut",
    fromS: fromMs / 1000,
    toS: Math.min(toMs, endMs) / 1000,
    what: describeRule(rule),
    nodes: [],
    ...(rule.kind === "partition" && { groups: rule.groups }),
  };
}

/** What theory needs to know of a scenario. Cuts and kills are not expected. */
export function expectationOf(parameters: Omit<RunParameters, "faultsMs">): Expectation {
  const { robots, copies, exchange, fanout, gossipMs, latencyMs, latencyJitterMs } = parameters;
  const { rules } = parameters.plan;
  return {
    robots,
    copies,
    fanout,
    latency: (latencyMs + latencyJitterMs / 2 + delayMs(rules)) / gossipMs,
    chances: everyMessageChances(exchange, lossRate(rules)),
  };
}

function lossRate(rules: readonly Rule[]): number {
  return rules.reduce(
    (rate, rule) => (rule.kind === "loss" ? 1 - (1 - rate) * (1 - rule.rate) : rate),
    0,
  );
}

/** On average. */
function delayMs(rules: readonly Rule[]): number {
  return rules.reduce(
    (sum, rule) => (rule.kind === "delay" ? sum + rule.delayMs + (rule.jitterMs ?? 0) / 2 : sum),
    0,
  );
}
