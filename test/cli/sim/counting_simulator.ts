/**
 * The robots' simulator, which appends a line to runs.log in the working directory for each run. It
 * counts in `World`, because one call of `simulate` may run a scenario twice.
 *
 * @module
 */
import { appendFileSync } from "node:fs";

import { World } from "../../../lab/simulator/world.ts";

export { scenarioOf } from "../../../lab/simulator/series.ts";
export { simulate } from "../../../lab/simulator/simulate.ts";

World.prototype.run = new Proxy(Reflect.get(World.prototype, "run"), {
  apply(run, world, args) {
    appendFileSync("runs.log", "run\n");
    return Reflect.apply(run, world, args);
  },
});
