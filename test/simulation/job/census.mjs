// A protocol whose numbers show whether the reports were collected correctly; see observed.ts.

/** Reports that were taken later than this must be marked. */
const LATE_MS_MAX = 1000;

export default {
  start(robot) {
    const startMs = robot.nowMs;
    let inputs = 0;
    return {
      onTick() {
        inputs += 1;
        robot.send(robot.randomNeighbors(1)[0], "hello");
      },
      onMessage: () => void (inputs += 1),
      report: () => ({ startMs, inputs, nowMs: robot.nowMs }),
    };
  },
  observe() {
    const lastSeen = new Map();
    let calls = 0;
    return (reports, round, timeMs) => {
      let stale = 0;
      let returned = 0;
      let inputs = 0;
      for (const [id, report] of reports) {
        const last = lastSeen.get(id);
        if (Math.abs(report.nowMs - timeMs) > LATE_MS_MAX + 1) stale += 1;
        // The robot seemed to be down, but has not restarted.
        if (last?.startMs === report.startMs && last.round < round - 1) returned += 1;
        lastSeen.set(id, { round, startMs: report.startMs });
        inputs += report.inputs;
      }
      calls += 1;
      return { calls, stale, returned, inputs, lowest: Math.min(...reports.keys()) };
    };
  },
};
