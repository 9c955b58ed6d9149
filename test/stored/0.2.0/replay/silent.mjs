/** Promises convergence, but tells only its first neighbor, and only once. */
export default {
  promisesConvergence: true,
  start(robot) {
    if (robot.known.length > 0) robot.send(robot.neighbors[0], "push", { words: robot.known });
    return { onMessage() {} };
  },
};
