// A starting point for your own protocol. In this one, each robot
// adopts any opinion that it hears, until all have the same.
import type { Protocol } from "hearsay/protocol";

export default {
  // Each parameter gets a field. The run ends after `rounds`.
  parameters: { rounds: 100 },

  // Runs once on each robot, and again after a restart. Keep its
  // state in local variables. Robots are numbered from 1.
  // Also available: robot.neighbors, robot.robotCount,
  // robot.nowMs and robot.random().
  start(robot) {
    let opinion = robot.id % 2 === 0 ? "tea" : "coffee";
    return {
      // Runs once per round, which is 100 ms.
      onTick() {
        for (const peer of robot.randomNeighbors(1)) {
          // A message has a name, and any JSON value as its data.
          robot.send(peer, "opinion", { data: opinion });
        }
      },
      // A message also has the properties `from` and `name`.
      onMessage({ data }) {
        opinion = data;
      },
      // Says how to draw the robot. A string gets its own color and
      // a count in the legend, and a number a color from a scale.
      // To draw lines to other robots, add `links: [2, 7]`.
      show: () => ({ value: opinion }),
      // Gives the observer any JSON value.
      report: () => opinion,
    };
  },

  // The observer measures each round. `reports` maps the number of
  // each robot that is up to its report. Only a protocol that
  // spreads words, such as flood, can omit it. That one sets
  // `promisesConvergence` instead: true if every robot is sure to
  // learn every word, and false if not.
  observe: () => (reports, round) => {
    const opinions = [...reports.values()];
    const tea = opinions.filter((each) => each === "tea").length;
    return {
      // Every number gets a chart.
      tea,
      // `true` ends the run.
      done: new Set(opinions).size === 1,
      // The last round's sentence is the result of the run.
      answer: `${tea} of ${reports.size} robots prefer tea in round ${round}`,
    };
  },
} satisfies Protocol<{ rounds: number }, string, string>;
