// A protocol with every kind of import: flooding, under the message name in settings.json.
import { flood } from "hearsay/protocol";
import { renameMessages } from "./rename.ts";
import settings from "./settings.json" with { type: "json" };

export default {
  ...flood,
  start: (robot, parameters) => flood.start(renameMessages(robot, settings.name), parameters),
};
