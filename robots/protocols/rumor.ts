/**
 * Rumor mongering with feedback and a counter (Demers et al. 1987, "Epidemic Algorithms for
 * Replicated Database Maintenance", section 1.4).
 *
 * A new word is a hot rumor, which the robot pushes to a random neighbor in every round. It loses
 * interest after `k` replies in a row say that the word was already known. Gossip therefore stops
 * by itself, but may miss some robots. A larger `k` misses fewer and sends more.
 *
 * @module
 */
import type { Protocol } from "./types.ts";

/** The number of needless pushes after which a robot drops a word, and its peers per round. */
export type RumorParameters = { k: number; fanout: number };

const rumor: Protocol<RumorParameters> = {
  promisesConvergence: false,
  parameters: { k: 2, fanout: 1 },
  validate({ k, fanout }) {
    for (const [name, value] of Object.entries({ k, fanout })) {
      if (!Number.isInteger(value) || value < 1) {
        throw new Error(`${name} must be a positive integer, got ${value}`);
      }
    }
  },
  start(robot, { k, fanout }) {
    // Maps each hot word to the number of redundant pushes in a row.
    const hot = new Map(robot.known.map((word) => [word, 0]));
    // The pushes of one round count as simultaneous, so several can be useful for the same word.
    const learnedThisRound = new Set<number>();

    function reply(peer: number, name: string, indexes: number[]): void {
      if (indexes.length > 0) robot.send(peer, name, { indexes });
    }

    return {
      onTick() {
        // Clearing even an empty set allocates a new table.
        if (learnedThisRound.size > 0) learnedThisRound.clear();
        if (hot.size === 0) return;
        for (const peer of robot.randomNeighbors(fanout)) {
          for (const words of robot.batches(hot.keys())) robot.send(peer, "rumor", { words });
        }
      },
      onMessage({ from, name, words, learned, indexes }) {
        for (const word of learned) hot.set(word, 0);
        if (name === "rumor") {
          for (const word of learned) learnedThisRound.add(word);
          const useful = words.filter((word) => learnedThisRound.has(word));
          const redundant = words.filter((word) => !learnedThisRound.has(word));
          reply(from, "useful", useful);
          reply(from, "redundant", redundant);
          return;
        }
        for (const word of indexes.filter((index) => hot.has(index))) {
          const count = name === "useful" ? 0 : hot.get(word)! + 1;
          if (count < k) hot.set(word, count);
          else hot.delete(word);
        }
      },
      // On a complete graph, `neighbors` is a long list that is built only if it is read.
      isIdle: () => hot.size === 0 || (robot.robotCount === 1 && robot.neighbors.length === 0),
      // The paper names the states after those of an epidemic.
      show() {
        if (hot.size > 0) return { value: "infected" };
        return { value: robot.known.length === 0 ? "susceptible" : "removed" };
      },
    };
  },
};

export default rumor;
