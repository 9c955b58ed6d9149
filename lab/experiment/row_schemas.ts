/**
 * Validates rows that come from a file or from another process. A new experiment has none, and so
 * does not load zod.
 *
 * @module
 */
import { z } from "zod";
import { replaceControls } from "../../lib/json.ts";
import { ROW_STATUSES } from "../charts/summary.ts";
import { countRepeats } from "./curve_changes.ts";
import type { ExperimentRow } from "./rows.ts";

/** Far more rounds than a run can have. An edited count could otherwise exhaust the memory. */
const REPEATS_MAX = 1_000_000;

const count = z.int().nonnegative();
// The names become keys of plain objects.
const valueName = z.string().refine((name) => !(name in Object.prototype));
const numbersByName = z.record(z.string(), z.number());

/** Validates the row of a simulated run that comes from another process. */
export const simulatedRowSchema = z.strictObject({
  status: z.enum(ROW_STATUSES),
  survivors: count.exactOptional(),
  values: numbersByName,
  valuesCutOff: z.array(z.string()).exactOptional(),
  coverageMs: z.array(z.number()),
  names: z.array(valueName).exactOptional(),
  booleans: z.array(z.string()).exactOptional(),
  missingReports: count.exactOptional(),
  curve: z
    .array(
      z.strictObject({
        round: count,
        timeMs: z.number(),
        robotsUp: count,
        missingReports: count,
        values: numbersByName,
      }),
    )
    .exactOptional(),
  arrays: z.record(valueName, z.array(z.tuple([z.number(), z.int().positive()]))).exactOptional(),
  verdict: z
    .strictObject({
      status: z.enum(["passed", "failed", "inconclusive"]),
      answer: z.string(),
      caveats: z.array(
        z.strictObject({ code: z.string(), fact: z.string(), advice: z.string().nullable() }),
      ),
    })
    .exactOptional(),
  notes: z.array(z.string()),
  uploads: z.strictObject({ dropped: count, backlog: count, saturated: count }).optional(),
  declaredSizes: z.enum(["all", "some"]).optional(),
  repeatTimeoutMs: count.exactOptional(),
}) satisfies z.ZodType<ExperimentRow>;

/** A journal may come from someone else, and its values end up in a table and in commands. */
export const journalLine = z.object({
  ...simulatedRowSchema.shape,
  id: z.string(),
  questions: z.array(z.string()).optional(),
  changes: z
    .strictObject({
      names: z.array(valueName),
      step: z.int().positive(),
      roundMs: z.number(),
      rows: z.array(z.tuple([count, count, z.number(), count, count], z.number().nullable())),
    })
    .refine((changes) => countRepeats(changes) <= REPEATS_MAX)
    .exactOptional(),
  overload: z.string().optional(),
  directory: z.string().optional(),
});

/**
 * The first line of a journal, which keeps an experiment from overwriting unrelated files. Another one
 * is appended whenever the code has changed within a release, as it does in a clone.
 */
export const journalHeader = z.strictObject({
  format: z.literal("hearsay-experiment"),
  hearsay: z.string().regex(/^[\w.+-]{1,64}$/),
  codeHash: z.string(),
});

export function parseLine<T>(schema: z.ZodType<T>, text = ""): T | undefined {
  try {
    return schema.safeParse(JSON.parse(replaceControls(text))).data;
  } catch {
    return undefined;
  }
}
