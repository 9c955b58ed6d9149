/**
 * The replay files that `hearsay sim` reads.
 *
 * @module
 */
import { z } from "zod";
import { isObject } from "../../lib/json.ts";
import { programScenario } from "../../workbench/programs/replay_format.ts";
import { robotScenario } from "../../lab/replay/scenario_schema.ts";
import { scenarioReplayFormat } from "../../lib/simulation/scenario_replay.ts";

/** Only a clone can run these systems. They are recognized so that the error can say so. */
const cloneScenario = z.object({ system: z.enum(["mesh", "chat"]) });

export const scenarioSchema = z.discriminatedUnion(
  "system",
  [robotScenario, programScenario, cloneScenario],
  {
    error: ({ input }) => (isObject(input) ? "secret or program" : "an object"),
  },
);

export const SCENARIO_REPLAY = scenarioReplayFormat(scenarioSchema);
