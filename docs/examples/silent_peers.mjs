// Gossipsub in which the first robots are silent: they join the mesh and publish, but forward nothing.
import { gossipsub } from "hearsay/protocol";

export default {
  ...gossipsub,
  parameters: { ...gossipsub.parameters, silent: 0.33 },
  start(robot, parameters) {
    const isSilent = robot.id <= parameters.silent * robot.robotCount;
    const own = new Set();
    function send(to, name, payload) {
      const isForwarding = name === "ihave" || payload?.words?.some((word) => !own.has(word));
      if (!(isSilent && isForwarding)) robot.send(to, name, payload);
    }
    const handlers = gossipsub.start({ ...robot, send }, parameters);
    function onMessage(message) {
      if (message.name === "publish") own.add(message.words[0]);
      handlers.onMessage(message);
    }
    const counts = () => ({ got: robot.known.length - own.size, due: robot.wordCount - own.size });
    const startMs = robot.nowMs;
    return { ...handlers, onMessage, report: () => (isSilent ? null : { ...counts(), startMs }) };
  },
  observe: () => (reports) => {
    const sum = (key) =>
      [...reports.values()].reduce((total, each) => total + (each?.[key] ?? 0), 0);
    if (sum("due") === 0) return { note: "no honest robot is up; silent must be below 1" };
    const note = sum("startMs") > 0 && "honest_delivered omits the words that restarts have erased";
    return { honest_delivered: sum("got") / sum("due"), note };
  },
};
