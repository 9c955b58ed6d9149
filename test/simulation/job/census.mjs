// A protocol whose numbers show whether the reports were collected correctly; see observed.ts.

/** Reports that were taken later than this must be marked. */
const LATE_MS_MAX = 1000;

export default {
  parameters: { doneRound: 0 },
  start(robot) {
    const startMs = robot.nowMs;
    let inputs = 0;
    let learned = 0;
    return {
      onTick() {
        inputs += 1;
        robot.send(robot.randomNeighbors(1)[0], "hello", {
          words: robot.wordCount > 1 ? robot.known : [],
        });
      },
      onMessage(message) {
        inputs += 1;
        if (message.from !== robot.id) learned += message.learned.length;
      },
      report: () => ({ startMs, inputs, learned, known: robot.known.length, nowMs: robot.nowMs }),
    };
  },
  observe(_, { doneRound }) {
    const lastSeen = new Map();
    let calls = 0;
    return (reports, round, timeMs) => {
      let stale = 0;
      let returned = 0;
      for (const [id, report] of reports) {
        const last = lastSeen.get(id);
        if (Math.abs(report.nowMs - timeMs) > LATE_MS_MAX + 1) stale += 1;
        // The robot seemed to be down, but has not restarted.
        if (last?.startMs === report.startMs && last.round < round - 1) returned += 1;
        lastSeen.set(id, { round, startMs: report.startMs });
      }
      calls += 1;
      const sum = (key) => [...reports.values()].reduce((total, report) => total + report[key], 0);
      return {
        calls,
        stale,
        returned,
        inputs: sum("inputs"),
        learned: sum("learned"),
        known: sum("known"),
        lowest: Math.min(...reports.keys()),
        // A `false` would make the run time out if no robot is up in its last round.
        done: (doneRound > 0 && round >= doneRound) || undefined,
      };
    };
  },
};
