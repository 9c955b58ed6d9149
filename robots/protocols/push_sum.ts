/**
 * Push-sum (Kempe, Dobra and Gehrke 2003, "Gossip-Based Computation of Aggregate Information").
 *
 * The robots compute the mean of their numbers: r7 starts with a sum of 7 and a weight of 1. In every
 * round, each robot sends half of both to a random neighbor. The totals never change, so each ratio
 * of sum to weight approaches the mean. A lost or duplicated message does change the totals, and so
 * does a crash. The robots then still agree, but on a wrong value.
 *
 * @module
 */
import type { Protocol } from "./types.ts";

/**
 * A robot that receives nothing stops halving here, before its weight is rounded to zero. It keeps
 * sending, or else all robots could fall silent for good during a long loss.
 */
const WEIGHT_MIN = 1e-300;

/** Up to this relative error, the answer says that the robots agree on the true mean. */
const ERROR_MAX = 1e-5;

/** An agreement has the time and the estimates with which it began. Any estimate is far from these. */
const NO_AGREEMENT = { sinceMs: 0, lowest: -Infinity, highest: Infinity };

/** The spread of the estimates at which the run ends, and its greatest length. */
export type PushSumParameters = { epsilon: number; rounds: number };

/** The data of a message: half of the sender's sum and weight. */
export type PushSumData = [sum: number, weight: number];

/** Returns the number that a robot contributes to the mean. The observer uses it too. */
function inputOf(id: number): number {
  return id;
}

const pushSum: Protocol<PushSumParameters, PushSumData, number> = {
  parameters: { epsilon: 1e-6, rounds: 1000 },
  validate({ epsilon }) {
    if (!(epsilon > 0)) throw new Error(`epsilon must be positive, got ${epsilon}`);
  },
  start(robot) {
    let sum = inputOf(robot.id);
    let weight = 1;
    return {
      onTick() {
        const [peer] = robot.randomNeighbors(1);
        if (peer === undefined) return;
        const parts = weight < WEIGHT_MIN ? 1 : 2;
        sum /= parts;
        weight /= parts;
        robot.send(peer, "half", { data: [sum, weight] });
      },
      onMessage({ data }) {
        sum += data[0];
        weight += data[1];
      },
      report: () => sum / weight,
      show: () => ({ value: sum / weight }),
    };
  },
  observe(robotCount, { epsilon, rounds }) {
    // A robot that never starts adds nothing to the totals, so it is not part of the true mean.
    const started = new Set<number>();
    let total = 0;
    let totalMagnitude = 0;
    let agreement = NO_AGREEMENT;
    return (estimates, round, timeMs, context) => {
      let lowest = Infinity;
      let highest = -Infinity;
      for (const [id, estimate] of estimates) {
        if (!started.has(id)) {
          started.add(id);
          total += inputOf(id);
          totalMagnitude += Math.abs(inputOf(id));
        }
        lowest = Math.min(lowest, estimate);
        highest = Math.max(highest, estimate);
      }
      const mean = total / started.size;
      // This is the true mean unless some inputs are negative, in which case that could be 0.
      const scale = totalMagnitude / started.size || 1;
      // These say how wrong the worst robot is, and how far two disagree.
      const error = Math.max(highest - mean, mean - lowest) / scale;
      const spread = (highest - lowest) / scale;
      // A robot that returns brings its input again.
      const isAwaited = (id: number) => !estimates.has(id) && context?.crashed.has(id) === false;
      const agrees = spread < epsilon && !started.values().some(isAwaited);
      const drift = Math.max(highest - agreement.lowest, agreement.highest - lowest) / scale;
      if (!agrees) agreement = NO_AGREEMENT;
      else if (drift >= epsilon) agreement = { sinceMs: timeMs, lowest, highest };
      // A wrong agreement is final only once the halves from before it have arrived or are lost.
      const done =
        agrees && (error < epsilon || (context?.inTransitSinceMs ?? timeMs) >= agreement.sinceMs);
      if (!done && round < rounds) return { error, spread, done };
      const noun = estimates.size < robotCount ? "running robot" : "robot";
      const who = pluralize(estimates.size, noun);
      const after = `after ${pluralize(round, "round")}`;
      // These digits are enough to tell a wrong estimate from the mean.
      const digits = Math.min(15, Math.max(4, 2 - Math.floor(Math.log10(error))));
      const [low, high] = [lowest, highest].map((value) => Number(value.toPrecision(digits)));
      const truth = Number(mean.toPrecision(Math.max(digits, 7)));
      const all = estimates.size > 1 ? `All ${who} agree` : `The only ${noun} settles`;
      let answer = `${who} estimate ${low} to ${high} ${after}; the true mean is ${truth}`;
      if (done && error < ERROR_MAX) answer = `${all} on ${Number(mean.toPrecision(7))} ${after}`;
      else if (done && spread < error / 10)
        answer = `${all} on ${low} ${after}, but the true mean is ${truth}`;
      return { error, spread, done, answer };
    };
  },
};

function pluralize(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

export default pushSum;
