/**
 * The predictions of epidemic theory, for the scenarios that meet its assumptions.
 * docs/results/gallery.md has experiments that print these predictions.
 *
 * @module
 */
import type { Rule } from "../../lib/faults/plan.ts";
import { latencyOf, type RobotScenario } from "../simulator/scenario.ts";
import { isAntiEntropy } from "../../robots/protocols/choice.ts";
import type { AntiEntropyParameters } from "../../robots/protocols/anti_entropy.ts";
import { latencyRangeOf } from "../../lib/gossip/network.ts";

export interface Prediction {
  readonly values: {
    readonly rounds?: number;
    readonly traffic?: number;
    readonly residue?: number;
  };
  /** A sentence that names the model. */
  readonly source: string;
}

const COMMON_SCOPE =
  "only for one word and at least 100 robots on the complete graph, without --bandwidth";

/** For each protocol that has a model, the options for which {@linkcode predict} returns something. */
export const THEORY_SCOPES: ReadonlyMap<string, string> = new Map([
  [
    "anti-entropy",
    `Anti-entropy has a theoretical curve ${COMMON_SCOPE}. It also needs --synchronous, a constant latency below a third of the interval, full coverage and no faults but loss.`,
  ],
  ["rumor", `Rumor mongering has a theoretical curve for its residue ${COMMON_SCOPE} or faults.`],
]);

/** The models replace random counts with their expectations, which is inaccurate for fewer robots. */
const ROBOTS_MIN = 100;

/** A push takes a summary, a request and an update, which must all arrive within the round. */
const EXCHANGE_MESSAGES = 3;

/** The recurrence ends when the expected number of uninformed robots falls below this value. */
const UNINFORMED_MIN = 1e-9;

/** Only a loss rate close to 1 needs more rounds. */
const ROUNDS_MAX = 100_000;

/**
 * Returns what theory predicts for a scenario, or `undefined` if no model applies to it.
 *
 * @param targetCoverage The fraction of the robots at which the runs are measured.
 * @param traffic The measured mean of the messages with words per robot.
 */
export function predict(
  scenario: RobotScenario,
  targetCoverage: number,
  traffic: number | undefined,
): Prediction | undefined {
  const { robots, words, copies, topology, protocol, plan } = scenario;
  if (words > 1 || topology !== undefined || robots < ROBOTS_MIN) return undefined;
  if (scenario.network?.mbitPerSec !== undefined) return undefined;
  if (isAntiEntropy(protocol))
    return targetCoverage === 1 && isRoundModel(scenario)
      ? predictSpread(scenario, protocol.parameters)
      : undefined;
  if (protocol.name !== "rumor" || plan.rules.length > 0 || traffic === undefined) return undefined;
  return {
    values: { residue: (1 - copies / robots) * Math.exp(-traffic) },
    source: "If rumors are pushed to random peers, the residue is about exp(-traffic).",
  };
}

function isRoundModel(scenario: RobotScenario): boolean {
  const { plan, robotsPerProcess = 1 } = scenario;
  const { minMs, maxMs } = latencyRangeOf(latencyOf(scenario));
  return (
    scenario.synchronous &&
    minMs === maxMs &&
    robotsPerProcess === 1 &&
    scenario.gossipMs > EXCHANGE_MESSAGES * maxMs &&
    plan.rules.every(isUniformLoss) &&
    (scenario.faultsMs === 0 || scenario.heal === false)
  );
}

/** Checks for a rule that drops all messages, or all updates, at the same rate at all times. */
function isUniformLoss(rule: Rule): boolean {
  return (
    rule.kind === "loss" &&
    (rule.carrying ?? "update") === "update" &&
    Object.keys(rule).every((field) => ["kind", "rate", "carrying"].includes(field))
  );
}

/**
 * Iterates the expected number of uninformed robots. Given I informed robots and the fanout f, a
 * robot stays uninformed for a round with probability
 *
 * ```text
 * (1 - pull I / (n - 1))^f (1 - push f / (n - 1))^I
 * ```
 *
 * where `pull` and `push` are the probabilities that such a transfer succeeds. The last robots learn
 * almost independently, so if U are expected to be left, all are informed with probability e^-U. The
 * model ignores the variance of the first rounds, and may therefore be about one round too fast.
 */
function predictSpread(
  { robots, copies, plan }: RobotScenario,
  parameters: AntiEntropyParameters,
): Prediction | undefined {
  const { exchange } = parameters;
  const others = robots - 1;
  const fanout = Math.min(parameters.fanout, others);
  const losses = plan.rules.filter((rule) => rule.kind === "loss");
  const updateArrives = deliveryRate(losses);
  const otherArrives = deliveryRate(losses.filter(({ carrying }) => carrying === undefined));
  // An update follows a summary in a pull, and a summary and a request in a push.
  const pullSent = exchange === "push" ? 0 : otherArrives;
  const pushSent = exchange === "pull" ? 0 : otherArrives ** 2;
  const values = { rounds: 0, traffic: 0 };
  for (let round = 0, uninformed = robots - copies; uninformed > UNINFORMED_MIN; round++) {
    if (round === ROUNDS_MAX) return undefined;
    // The expectation can be below 1, but an uninformed robot has at most n - 1 informed peers.
    const informed = Math.min(robots - uninformed, others);
    values.rounds -= Math.expm1(-uninformed);
    values.traffic += (fanout * (pullSent + pushSent) * uninformed * informed) / others / robots;
    uninformed *=
      (1 - (pullSent * updateArrives * informed) / others) ** fanout *
      (1 - (pushSent * updateArrives * fanout) / others) ** informed;
  }
  return {
    values,
    source:
      "The predicted rounds and traffic follow the expected number of informed robots from round to round.",
  };
}

function deliveryRate(losses: readonly { readonly rate: number }[]): number {
  return losses.reduce((product, { rate }) => product * (1 - rate), 1);
}
