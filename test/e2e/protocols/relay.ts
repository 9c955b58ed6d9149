/** A user's protocol, which floods each new word `repeats` times. */
import type { Protocol } from "../../../robots/protocols/mod.ts";

const relay: Protocol<{ repeats: number }> = {
  promisesConvergence: false,
  parameters: { repeats: 1 },
  start(robot, { repeats }) {
    function forwardNewWords(words: readonly number[], sender?: number): void {
      if (words.length === 0) return;
      for (const peer of robot.neighbors.filter((neighbor) => neighbor !== sender))
        for (let copy = 0; copy < repeats; copy++) robot.send(peer, "relay", { words, data: copy });
    }

    forwardNewWords(robot.known);
    return { onMessage: ({ from, learned }) => forwardNewWords(learned, from) };
  },
};

export default relay;
