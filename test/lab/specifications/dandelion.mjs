// Dandelion++ (Fanti et al. 2018, algorithm 5) for one transaction of r1. The stem follows the robots'
// numbers. A black hole swallows it, and then the first embargo timer that expires starts the diffusion.
export default {
  parameters: { rounds: 600, observeEvery: 600, q: 0.1, holes: 0.2, embargoMs: 2000, relayMs: 200 },
  start(robot, { q, holes, embargoMs, relayMs }) {
    const isHole = robot.id > 1 && robot.random() < holes;
    const isDiffuser = robot.id > 1 && robot.random() < q;
    const exponential = (meanMs) => -meanMs * Math.log(1 - robot.random());
    const state = { atMs: null, expired: 0 };
    let cancelEmbargo;
    function fluff() {
      if (state.atMs !== null) return;
      state.atMs = robot.nowMs;
      cancelEmbargo?.();
      for (const peer of robot.neighbors)
        robot.after(exponential(relayMs), () => robot.send(peer, "fluff"));
    }
    function stem() {
      if (isHole || state.atMs !== null) return;
      if (isDiffuser || cancelEmbargo) return fluff();
      robot.send((robot.id % robot.robotCount) + 1, "stem");
      cancelEmbargo = robot.after(exponential(embargoMs), () => {
        state.expired = 1;
        fluff();
      });
    }
    if (robot.id === 1) stem();
    return { onMessage: ({ name }) => (name === "stem" ? stem() : fluff()), report: () => state };
  },
  observe: () => (reports) => {
    const states = [...reports.values()];
    const times = states.map(({ atMs }) => atMs);
    return {
      spread_ms: times.includes(null) ? undefined : Math.max(...times),
      expired: states.reduce((sum, { expired }) => sum + expired, 0),
    };
  },
};
