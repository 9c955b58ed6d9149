export default {
  promisesConvergence: false,
  parameters: { fanout: 2 },
  start(robot, { fanout }) {
    function forward(words) {
      if (words.length === 0) return;
      for (const peer of robot.randomNeighbors(fanout)) robot.send(peer, "push", { words });
    }
    forward(robot.known);
    return { onMessage: ({ learned }) => forward(learned) };
  },
};
