/**
 * Schema of case.json. Together with the node module, this file is enough to replay a failure.
 *
 * @module
 */
import { z } from "zod";
import type { Json } from "../../checkers/history.ts";
import { MODELS } from "../../checkers/transactions/models.ts";
import { planSchema, replayFormat } from "../../../lib/simulation/replay_file.ts";
import {
  DELIVERIES,
  FAULT_KINDS,
  LATENCY_DISTRIBUTIONS,
  type TestPlan,
  TOPOLOGIES,
  WORKLOADS,
} from "../plan.ts";
import type { Script } from "./execute.ts";

/** The input was parsed from JSON, so any defined value is valid. */
const json = z.custom<Json>((value) => value !== undefined, "a value");
const positive = z.number().positive();
const fraction = z.number().min(0).max(1);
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
  delivery: z.enum(DELIVERIES),
  faults: planSchema,
  nemesis: z.strictObject({ faults: z.array(z.enum(FAULT_KINDS)), intervalMs: positive }),
  topology: z.enum(TOPOLOGIES),
  availability: z.union([fraction, z.literal("total")]).optional(),
  consistencyModels: z.array(z.enum(MODELS)),
  keyCount: count.optional(),
  maxTxnLength: count,
  maxWritesPerKey: count,
  checkMode: z.enum(["compat", "strict"]),
  expectations: z.array(
    z.strictObject({
      metric: z.string(),
      comparison: z.enum(["<", "<=", ">", ">=", "="]),
      bound: z.number(),
    }),
  ),
});

/**
 * Schema of a test plan. It restores the fields that JSON serialization dropped because they were
 * `undefined`.
 */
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
      isOneWay: z.literal(true).exactOptional(),
      nodes: z.array(z.string()).exactOptional(),
    }),
  ),
});

export const TEST_REPLAY = replayFormat("test", {
  /** Module path, relative to the replay file. */
  module: z.string(),
  anomaly: z.string(),
  plan,
  script,
});

export type TestReplay = z.infer<typeof TEST_REPLAY.schema>;
