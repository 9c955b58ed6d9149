/**
 * Replay files of failed tests: everything that is needed to see one again with the same module.
 *
 * @module
 */
import { z } from "zod";
import { isObject } from "../../../robots/engine/json.ts";
import { planSchema } from "../../../robots/faults/plan_schema.ts";
import type { Json } from "../checkers/history.ts";
import { MODELS } from "../checkers/transactions/models.ts";
import { replayFormat } from "../../simulator/experiment/replay_file.ts";
import {
  badLinks,
  DELIVERIES,
  FAULT_KINDS,
  LATENCY_DISTRIBUTIONS,
  type TestPlan,
  TOPOLOGIES,
  WORKLOADS,
} from "../plan.ts";
import type { Script } from "./conduct.ts";

/** The text was JSON, so whatever there is is a value of it. */
const json = z.custom<Json>((value) => value !== undefined, "a value");
const positive = z.number().positive();
const share = z.number().min(0).max(1);
const count = z.int().positive();

const planFields = z.strictObject({
  workload: z.enum(WORKLOADS),
  nodes: z.array(z.string()).min(1),
  args: z.array(z.string()),
  seed: z.string(),
  timeLimitMs: z.number().min(0),
  rate: z.number().min(0),
  concurrency: count,
  latency: z.strictObject({
    meanMs: z.number().min(0),
    distribution: z.enum(LATENCY_DISTRIBUTIONS),
  }),
  // Cases of earlier versions were delivered so.
  delivery: z.enum(DELIVERIES).default("exact"),
  faults: planSchema,
  nemesis: z.strictObject({ faults: z.array(z.enum(FAULT_KINDS)), intervalMs: positive }),
  topology: z.enum(TOPOLOGIES),
  availability: z.union([share, z.literal("total")]).optional(),
  consistencyModels: z.array(z.enum(MODELS)),
  keyCount: count.optional(),
  maxTxnLength: count,
  maxWritesPerKey: count,
  judgement: z.enum(["compat", "strict"]),
  expectations: z.array(
    z.strictObject({
      metric: z.string(),
      comparison: z.enum(["<", "<=", ">", ">=", "="]),
      bound: z.number(),
    }),
  ),
});

/** In a file what is not set is left out. */
const plan: z.ZodType<TestPlan> = planFields.transform((given) => ({
  ...given,
  availability: given.availability,
  keyCount: given.keyCount,
}));

const script: z.ZodType<Script> = z.strictObject({
  operations: z.array(
    z.strictObject({
      atNs: z.number().min(0),
      thread: z.int().min(0),
      ask: z.strictObject({
        f: z.string(),
        value: json,
        final: z.boolean().exactOptional(),
        hint: json.exactOptional(),
      }),
    }),
  ),
  faultEvents: z.array(
    z.strictObject({
      atNs: z.number().min(0),
      f: z.enum(["cut", "heal", "kill", "restart", "pause", "resume"]),
      what: z.string(),
      cuts: z.array(z.tuple([z.string(), z.string()])).exactOptional(),
      nodes: z.array(z.string()).exactOptional(),
    }),
  ),
});

export const TEST_REPLAY = replayFormat("test", {
  /** Relative to the file. */
  module: z.string(),
  anomaly: z.string(),
  plan: z.preprocess(withFaults, plan),
  script: z.preprocess(withFaultEvents, script),
});

export type TestReplay = z.infer<typeof TEST_REPLAY.schema>;

/** Plans of the first version had two numbers for faults. */
function withFaults(given: unknown): unknown {
  if (!isObject(given) || "faults" in given) return given;
  const { loss, duplicate, ...rest } = given;
  return { ...rest, faults: badLinks(Number(loss), Number(duplicate)) };
}

/** Scripts of the first version called them so. */
function withFaultEvents(given: unknown): unknown {
  if (!isObject(given) || !("strikes" in given)) return given;
  const { strikes, ...rest } = given;
  return { ...rest, faultEvents: strikes };
}
