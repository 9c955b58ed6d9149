// Trickle (RFC 6206, section 4.2). All robots agree until r1 gets a new version at `updateAtMs`.
export default {
  parameters: {
    rounds: 600,
    observeEvery: 600,
    k: 1,
    minMs: 100,
    doublings: 4,
    updateAtMs: 33_600,
  },
  start(robot, { k, minMs, doublings, updateAtMs }) {
    const maxMs = minMs * 2 ** doublings;
    const state = { sent: 0, updatedAtMs: null };
    let intervalMs = minMs + robot.random() * (maxMs - minMs);
    let version = 0;
    let heard = 0;
    let timers = [];
    function begin() {
      for (const cancel of timers) cancel();
      heard = 0;
      timers = [
        robot.after((intervalMs * (1 + robot.random())) / 2, transmit),
        robot.after(intervalMs, () => {
          intervalMs = Math.min(2 * intervalMs, maxMs);
          begin();
        }),
      ];
    }
    function transmit() {
      if (heard >= k) return;
      if (robot.nowMs >= 5 * maxMs && robot.nowMs < updateAtMs) state.sent += 1;
      for (const peer of robot.neighbors) robot.send(peer, "version", { data: version });
    }
    function hear(other) {
      if (other === version) return void (heard += 1);
      if (other > version) {
        version = other;
        state.updatedAtMs = robot.nowMs;
      }
      if (intervalMs === minMs) return;
      intervalMs = minMs;
      begin();
    }
    begin();
    if (robot.id === 1) robot.after(updateAtMs, () => hear(1));
    return { onMessage: ({ data }) => hear(data), report: () => state };
  },
  observe:
    (_, { minMs, doublings, updateAtMs }) =>
    (reports) => {
      const states = [...reports.values()];
      const intervals = updateAtMs / (minMs * 2 ** doublings) - 5;
      const times = states.map(({ updatedAtMs }) => updatedAtMs);
      return {
        per_interval: states.reduce((sum, { sent }) => sum + sent, 0) / intervals,
        spread_ms: times.includes(null) ? undefined : Math.max(...times) - updateAtMs,
      };
    },
};
