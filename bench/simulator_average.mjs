/**
 * Push-pull averaging (Jelasity, Montresor and Babaoglu 2005), written as a user's protocol file.
 *
 * @module
 */
export default {
  parameters: { rounds: 30 },
  start(robot) {
    let value = robot.random();
    return {
      onTick: () => robot.send(robot.randomNeighbors(1)[0], "offer", { data: value }),
      onMessage({ from, name, data }) {
        const change = name === "offer" ? (data - value) / 2 : data;
        value += change;
        if (name === "offer") robot.send(from, "reply", { data: -change });
      },
      report: () => value,
    };
  },
  observe: () => (reports) => {
    const meanOf = (f) => reports.values().reduce((sum, x) => sum + f(x), 0) / reports.size;
    const mean = meanOf((x) => x);
    return { variance: meanOf((x) => (x - mean) ** 2) };
  },
};
