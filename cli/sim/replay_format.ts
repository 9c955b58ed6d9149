/**
 * The replay files that `hearsay sim` reads.
 *
 * @module
 */
import { z } from "zod";
import { robotScenario } from "../../lab/replay/scenario_schema.ts";
import { isObject } from "../../lib/json.ts";
import { programScenario, scenarioReplayFormat } from "../../lib/simulation/scenario_replay.ts";

/** Only a clone can run these systems. They are recognized so that the error can say so. */
const cloneScenario = z.object({ system: z.enum(["mesh", "chat"]) });

const scenarioSchema = z.discriminatedUnion(
  "system",
  [robotScenario, programScenario, cloneScenario],
  {
    error: ({ input }) => (isObject(input) ? "secret or program" : "an object"),
  },
);

/** The format that accepts the scenario of any simulator. */
export const SCENARIO_REPLAY = scenarioReplayFormat(scenarioSchema);
