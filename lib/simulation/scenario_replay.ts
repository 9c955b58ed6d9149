/**
 * The parts of a replay file that all simulators share. Each adds the schema of its own scenario.
 *
 * @module
 */
import { z } from "zod";
import { programPlanSchema, replayFormat } from "./replay_file.ts";
import { HORIZON_MS } from "./scenario.ts";

/** One microsecond, the simulator's time resolution. */
const LATENCY_MS_MIN = 0.001;

/** Schemas of the fields that all scenarios share, apart from `system` and `plan`. */
export const COMMON_FIELDS = {
  seed: z.string("a string"),
  latencyMs: timeMs(LATENCY_MS_MIN),
  latencyJitterMs: timeMs(0),
};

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

/** The content of a replay file with a scenario of type `S`. */
export type ScenarioReplay<S = unknown> = Omit<
  z.infer<ReturnType<typeof scenarioReplayFormat>["schema"]>,
  "scenario"
> & { readonly scenario: S };

/** The schema of the workbench's `ProgramScenario`. `hearsay sim` reads it without loading the workbench. */
export const programScenario = z.strictObject({
  system: z.literal("program", '"program" to replay a test'),
  ...COMMON_FIELDS,
  plan: programPlanSchema.optional(),
  timeLimitMs: z.number().positive().optional(),
  file: z.string().optional(),
});

/** The format that `simulate()` and `hearsay sim FILE` write. */
export const PROGRAM_REPLAY = scenarioReplayFormat(programScenario);

/** Returns a schema for a virtual time in milliseconds. */
export function timeMs(min: number, max = HORIZON_MS): z.ZodNumber {
  const required = `a number from ${min} to ${max}`;
  return z.number(required).min(min, required).max(max, required);
}
