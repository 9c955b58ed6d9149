/**
 * The complete list of mutants.
 *
 * @module
 */
import { BITSET, BITSET_ON_THE_WIRE } from "./bitset.ts";
import { ANTI_ENTROPY, ROBOT } from "./engine.ts";
import { ENGINE_PARTS } from "./engine_parts.ts";
import type { Mutant } from "./mutant.ts";
import { PROTOCOL_MUTANTS } from "./protocols.ts";
import { REPLICA_MUTANTS } from "./replica.ts";
import { RUN_MUTANTS } from "./run.ts";
import { TIMER_MUTANTS } from "./timers.ts";
import { WIRE_MUTANTS } from "./wire.ts";

export const MUTANTS: readonly Mutant[] = [
  ...BITSET,
  ...BITSET_ON_THE_WIRE,
  ...REPLICA_MUTANTS,
  ...ROBOT,
  ...ANTI_ENTROPY,
  ...ENGINE_PARTS,
  ...WIRE_MUTANTS,
  ...RUN_MUTANTS,
  ...PROTOCOL_MUTANTS,
  ...TIMER_MUTANTS,
];
