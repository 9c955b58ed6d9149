/**
 * The search's view of a model. States and operations are small integers, so that millions of
 * search states fit in memory.
 *
 * @module
 */
import type { Json } from "../history.ts";

/** Whether an action is read-only, an unconditional write or a conditional update. */
export type Effect = "none" | "overwrite" | "update";

/** Returned by `Machine.step` for an action that is illegal in the given state. */
export const IMPOSSIBLE = -1;

/** A state machine whose interned operations are called "actions". State 0 is the initial state. */
export interface Machine {
  /** Whether the machine has reached its memory limit, so that the search must stop. */
  readonly isFull: boolean;
  stateAt(state: number): Json;
  effectOf(action: number): Effect;
  /** Returns the state after `action`, or {@linkcode IMPOSSIBLE}. */
  step(state: number, action: number): number;
}
