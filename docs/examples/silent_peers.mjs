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
    return { ...handlers, onMessage, report: () => (isSilent ? { got: 0, due: 0 } : counts()) };
  },
  observe: () => (reports) => {
    const sum = (key) => [...reports.values()].reduce((total, report) => total + report[key], 0);
    return { honest_delivered: sum("got") / sum("due") };
  },
};
