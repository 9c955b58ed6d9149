/**
 * The replay file of a program.
 *
 * @module
 */
import { z } from "zod";
import { programPlanSchema } from "../../lib/simulation/replay_file.ts";
import { COMMON_FIELDS, scenarioReplayFormat } from "../../lib/simulation/scenario_replay.ts";

/** The schema of a `ProgramScenario`. */
export const programScenario = z.strictObject({
  system: z.literal("program", '"program" to replay a test'),
  ...COMMON_FIELDS,
  plan: programPlanSchema.optional(),
  timeLimitMs: z.number().positive().optional(),
  file: z.string().optional(),
});

/** The format that `simulate()` and `hearsay sim FILE` write. */
export const PROGRAM_REPLAY = scenarioReplayFormat(programScenario);
