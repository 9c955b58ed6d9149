/**
 * Replay file format for failing scenarios.
 *
 * @module
 */
import { z } from "zod";
import { replayFormat } from "./replay_file.ts";
import { scenarioSchema } from "../../lab/replay/scenario_schema.ts";

/** Returns the format of the replay files whose scenarios match the given schema. */
export function scenarioReplayFormat<S>(scenario: z.ZodType<S>) {
  return replayFormat("scenario", {
    /** Version of Node.js, on which the trace of a program depends. */
    node: z.string().optional(),
    /** Product and version of the server behind `sim.redis`, on which the trace depends too. */
    redis: z.string().optional(),
    scenario,
    violation: z.strictObject({
      checker: z.string(),
      atMs: z.number(),
      robot: z.number(),
      what: z.string(),
      origin: z.string().exactOptional(),
    }),
  });
}

export const SCENARIO_REPLAY = scenarioReplayFormat(scenarioSchema);

/** The content of a replay file with a scenario of type `S`. */
export type ScenarioReplay<S = unknown> = Omit<
  z.infer<typeof SCENARIO_REPLAY.schema>,
  "scenario"
> & { readonly scenario: S };
