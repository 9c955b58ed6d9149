/**
 * Validation of scenarios read from files.
 *
 * @module
 */
import { z } from "zod";
import { isObject } from "../../lib/json.ts";
import { type GeneratedTopology, TOPOLOGY_DEFAULTS } from "../../lib/gossip/topology.ts";
import { CHUNK_BYTES_MAX, WORDS_MAX } from "../../robots/secret/split.ts";
import {
  ROBOTS_MAX,
  listSettings,
  requirementOf,
  SETTINGS,
  type PlainSettings,
} from "../../robots/settings.ts";
import { planSchema } from "../../lib/simulation/replay_file.ts";
import { VIRTUAL_MS_MAX } from "../../lib/simulation/scenario.ts";
import { timeMs, COMMON_FIELDS } from "../../lib/simulation/scenario_replay.ts";
import {
  type Bandwidth,
  BANDWIDTH_RANGE,
  isBandwidth,
  LATENCY_MS_MAX,
  REGIONS_MAX,
} from "../../lib/gossip/network.ts";

/** Upper bound for counts; larger values make no practical difference. */
const COUNT_MAX = 1_000_000;

/**
 * Returns a schema for a bounded integer. Like all messages in this file, its error message
 * completes the sentence "<field> must be ...".
 */
function integer(min: number, max: number): z.ZodNumber {
  const required = `an integer from ${min} to ${max}`;
  return z.number(required).int(required).min(min, required).max(max, required);
}

const skippedTick = z
  .strictObject({ robot: integer(0, ROBOTS_MAX), tick: integer(0, COUNT_MAX) }, "an object")
  .readonly();

const protocol = z.strictObject(
  {
    name: z.string(),
    parameters: z.record(z.string(), z.union([z.number(), z.boolean(), z.string()]), "an object"),
    promisesConvergence: z.boolean("true or false"),
    isObserved: z.literal(true).exactOptional(),
    spreadsWords: z.literal(true).exactOptional(),
    isOverlay: z.literal(true).exactOptional(),
    sha256: z.string().exactOptional(),
    wraps: z.string().exactOptional(),
    inherited: z.array(z.string()).readonly().exactOptional(),
  },
  "an object",
);

const GENERATED_NAMES = Object.keys(TOPOLOGY_DEFAULTS) as GeneratedTopology["name"][];

const latencyMs = z.number().min(0).max(LATENCY_MS_MAX);

const topology = z.discriminatedUnion(
  "name",
  [
    z.strictObject({
      name: z.enum(GENERATED_NAMES),
      parameters: z.record(z.string(), z.number(), "an object"),
    }),
    z.strictObject({
      name: z.literal("file"),
      file: z.string(),
      edges: z.array(integer(0, ROBOTS_MAX)).readonly(),
      latenciesMs: z.array(latencyMs).readonly().optional(),
      hasUnusedWeights: z.literal(true).optional(),
      isContracted: z.literal(true).optional(),
    }),
  ],
  {
    error: ({ input }) =>
      isObject(input) ? `one of ${GENERATED_NAMES.join(", ")}, file` : "an object",
  },
);

const latencyRange = z
  .strictObject({
    minMs: latencyMs,
    maxMs: latencyMs,
    sampleMs: z.array(latencyMs).min(1).readonly().exactOptional(),
  })
  .refine(({ minMs, maxMs }) => minMs <= maxMs, "a range whose minMs does not exceed its maxMs");

const latencyMatrix = z
  .strictObject({
    file: z.string(),
    regions: z.array(z.string()).min(1).max(REGIONS_MAX).readonly(),
    rowsMs: z.array(z.array(latencyMs).readonly()).readonly(),
  })
  .refine(
    ({ regions, rowsMs }) => [rowsMs, ...rowsMs].every(({ length }) => length === regions.length),
    "a matrix with a row and a column for each region",
  );

const BANDWIDTH = `a number from ${BANDWIDTH_RANGE.join(" to ")}, or a list of them`;

const network = z.strictObject(
  {
    latency: z.union([latencyRange, latencyMatrix], "a range or a matrix").optional(),
    mbitPerSec: z.custom<Bandwidth>(isBandwidth, BANDWIDTH).optional(),
  },
  "an object",
);

type Plain = PlainSettings<"simulated">;

const plainFields = Object.fromEntries<unknown>(
  listSettings("simulated").flatMap((setting) => {
    if (setting.partOf !== undefined) return [];
    const [requirement, isMet] = requirementOf(setting);
    const schema = z.custom(isMet, requirement);
    return [[setting.name, setting.default === undefined ? schema.optional() : schema]];
  }),
) as {
  [Name in keyof Plain]-?: undefined extends Plain[Name]
    ? z.ZodOptional<z.ZodType<Plain[Name]>>
    : z.ZodType<Plain[Name]>;
};

export const robotScenario = z
  .strictObject(
    {
      system: z.literal("secret"),
      ...COMMON_FIELDS,
      ...plainFields,
      words: integer(...SETTINGS.words.range),
      isLong: z.literal(true).exactOptional(),
      hasFixedLimit: z.boolean("true or false").exactOptional(),
      fileBytes: integer(1, WORDS_MAX * CHUNK_BYTES_MAX).exactOptional(),
      wordBytes: integer(1, CHUNK_BYTES_MAX).exactOptional(),
      protocol,
      topology: topology.exactOptional(),
      network: network.optional(),
      stream: z
        .strictObject(
          {
            everyMs: integer(...SETTINGS.publishEveryMs.range),
            warmUpMs: integer(...SETTINGS.warmUpMs.range),
            coolDownMs: integer(...SETTINGS.coolDownMs.range),
          },
          "an object",
        )
        .exactOptional(),
      plan: planSchema,
      faultsMs: timeMs(0, VIRTUAL_MS_MAX),
      convergenceRoundsMax: integer(0, Number.MAX_SAFE_INTEGER),
      heal: z.boolean("true or false").exactOptional(),
      skippedTicks: z.array(skippedTick, "an array").readonly().exactOptional(),
      skippedFaults: z.array(integer(0, COUNT_MAX), "an array").readonly().exactOptional(),
      erasesDurableState: z.literal(true).exactOptional(),
    },
    "an object",
  )
  .refine(({ copies, robots }) => copies <= robots, {
    path: ["copies"],
    error: "at most the number of robots",
  })
  .refine(
    ({ network: { latency = {} } = {}, topology: list }) =>
      !("sampleMs" in latency) ||
      (list?.name === "file" && list.latenciesMs?.length === list.edges.length / 2),
    { path: ["topology"], error: "an edge list with a latency for each edge" },
  )
  .readonly();
