/**
 * Replay file format for failing scenarios.
 *
 * @module
 */
import { z } from "zod";
import { replayFormat } from "./replay_file.ts";
import { scenarioSchema } from "./scenario_schema.ts";

export const SCENARIO_REPLAY = replayFormat("scenario", {
  /** Version of Node.js, on which the trace of a program depends. */
  node: z.string().optional(),
  scenario: scenarioSchema,
  violation: z.strictObject({
    checker: z.string(),
    atMs: z.number(),
    robot: z.number(),
    what: z.string(),
    origin: z.string().exactOptional(),
  }),
});

export type ScenarioReplay = z.infer<typeof SCENARIO_REPLAY.schema>;
