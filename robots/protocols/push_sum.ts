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

/** A robot that receives nothing stops halving here, before its weight is rounded to zero. */
const WEIGHT_MIN = 1e-300;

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
        if (peer === undefined || weight < WEIGHT_MIN) return;
        sum /= 2;
        weight /= 2;
        robot.send(peer, "half", { data: [sum, weight] });
      },
      onMessage({ data }) {
        sum += data[0];
        weight += data[1];
      },
      report: () => sum / weight,
    };
  },
  observe(_robotCount, { epsilon }) {
    // A robot that never starts adds nothing to the totals, so it is not part of the true mean.
    const started = new Set<number>();
    let total = 0;
    let totalMagnitude = 0;
    return (estimates) => {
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
      return { error, spread, done: spread < epsilon };
    };
  },
};

export default pushSum;
