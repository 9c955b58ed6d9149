/**
 * The fault plans that a mesh accepts. Each node applies its plan to its own outgoing traffic, and
 * shares neither a start time nor a list of nodes with the others. That rules out random partitions,
 * as well as faults of processes and stores.
 *
 * The types are written out, because types derived from the rule definitions would add all of those
 * to the published declarations. test/mesh/faults_test.ts checks that the two agree.
 *
 * @module
 */
import { MESSAGE_RULES } from "./message_rules.ts";
import { parsePlan } from "./parse_plan.ts";
import type { RuleKind } from "./plan.ts";

/** Faults that a node injects into its outgoing traffic. The guide "Faults" lists the rules. */
export interface MeshFaultPlan {
  /** Seed that determines which messages are affected. @default a new one on each start */
  readonly seed?: string;
  /** At most 256 rules, in the order in which they are applied. */
  readonly rules: readonly MeshFaultRule[];
}

/** A network fault, discriminated by `kind`. Rates are from 0 to 1 and times are in milliseconds. */
export type MeshFaultRule = {
  /** IDs of the nodes that apply the rule, so that several nodes can share a plan. @default all */
  readonly from?: readonly string[];
  /** IDs of the receivers whose messages are affected. @default all */
  readonly to?: readonly string[];
  /** Start time, inclusive, counted from when this node was opened. @default 0 */
  readonly afterMs?: number;
  /** End time, exclusive. @default none */
  readonly untilMs?: number;
} & Readonly<
  | { kind: "loss" | "saturate" | "echo" | "truncate" | "garbage"; rate: number }
  | {
      kind: "burst-loss";
      enterRate: number;
      leaveRate: number;
      lossRate?: number;
      calmLossRate?: number;
    }
  | { kind: "periodic-loss"; every: number }
  | { kind: "oversize-loss"; bytesMax: number }
  | { kind: "duplicate"; rate: number; copies: number }
  | { kind: "replay" | "reorder"; rate: number; delayMs: number }
  | { kind: "delay"; delayMs: number; jitterMs?: number; rate?: number }
  | { kind: "exponential-delay"; meanMs: number; rate?: number }
  | { kind: "pareto-delay"; minMs: number; shape: number; rate?: number }
  | { kind: "clog"; everyMs: number; forMs: number }
  | { kind: "throttle"; messagesPerSec: number }
  | { kind: "corrupt" | "blank"; rate: number; bytes?: number }
  | { kind: "pad"; rate: number; bytes: number }
  | { kind: "partition"; groups: readonly (readonly string[])[] }
  | { kind: "cut"; from: readonly string[]; to: readonly string[] }
>;

const KINDS = [...Object.keys(MESSAGE_RULES), "partition", "cut"] as readonly RuleKind[];

/**
 * Validates `input` as the fault plan of a mesh and returns a copy of it.
 *
 * @param name The option that holds the plan. Paths in error messages start with it.
 * @throws InvalidValueError if the plan is invalid, or has a rule or field that a mesh does not apply.
 */
export function parseMeshPlan(input: unknown, name?: string): MeshFaultPlan {
  // Faults apply to datagrams, which do not show what they carry.
  return parsePlan(input, name, KINDS, ["carrying"]) as MeshFaultPlan;
}
