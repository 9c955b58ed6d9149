/**
 * Replay file format for failing scenarios.
 *
 * @module
 */
import { z } from "zod";
import { replayFormat } from "./replay_file.ts";
import { scenarioSchema } from "./scenario_schema.ts";

export const SCENARIO_REPLAY = replayFormat("scenario", {
  scenario: scenarioSchema,
  violation: z.strictObject({
    checker: z.string(),
    atMs: z.number(),
    robot: z.number(),
    what: z.string(),
  }),
});

export type ScenarioReplay = z.infer<typeof SCENARIO_REPLAY.schema>;
