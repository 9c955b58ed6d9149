/**
 * Flooding: a robot forwards each new word at once to every neighbor except the one that sent it
 * (Segall 1983, "Distributed Network Protocols").
 *
 * No protocol is faster, but a word from one of n robots costs 2E - n + 1 messages on a graph with E
 * edges. Nothing is sent twice, so only another path can make up for a lost message.
 *
 * @module
 */
import type { Protocol } from "./types.ts";

const flood: Protocol = {
  promisesConvergence: false,
  start(robot) {
    function forward(words: readonly number[], sender?: number): void {
      for (const batch of robot.batches(words)) {
        for (const peer of robot.neighbors) {
          if (peer !== sender) robot.send(peer, "flood", { words: batch });
        }
      }
    }

    forward(robot.known);
    return {
      onMessage: ({ from, learned }) => forward(learned, from),
      show: () => ({ value: robot.known.length < robot.wordCount ? "waiting" : "forwarded" }),
    };
  },
};

export default flood;
