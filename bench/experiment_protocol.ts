/**
 * The exchange of the built-in push-pull anti-entropy, written as a user's protocol file.
 *
 * @module
 */
import type { Protocol } from "../robots/protocols/mod.ts";

export default {
  promisesConvergence: true,
  start: (robot) => ({
    onTick() {
      for (const peer of robot.randomNeighbors(1)) {
        robot.send(peer, "summary", { indexes: robot.known });
      }
    },
    onMessage({ from, name, indexes }) {
      if (name === "update") return;
      const words = robot.known.filter((word) => !indexes.includes(word));
      if (name === "summary" && !indexes.every(robot.has)) {
        robot.send(from, "request", { words, indexes: robot.known });
      } else if (words.length > 0) {
        robot.send(from, "update", { words });
      }
    },
  }),
} satisfies Protocol;
