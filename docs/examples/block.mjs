export default {
  promisesConvergence: false,
  parameters: { sizeBytes: 1_000_000 },
  start(robot, { sizeBytes }) {
    function forward(words, sender) {
      for (const word of words) {
        for (const peer of robot.neighbors) {
          if (peer !== sender) robot.send(peer, "block", { words: [word], sizeBytes });
        }
      }
    }
    forward(robot.known);
    return { onMessage: ({ from, learned }) => forward(learned, from) };
  },
};
