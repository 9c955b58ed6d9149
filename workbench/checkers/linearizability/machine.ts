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
  /** The fraction of its memory limit that the machine uses. At 1, the search must stop. */
  readonly load: number;
  /** Applies legal actions to the initial state, and returns the last `count` of all the states. */
  replay(actions: readonly number[], count: number): Json[];
  effectOf(action: number): Effect;
  /** Returns the state after `action`, or {@linkcode IMPOSSIBLE}. */
  step(state: number, action: number): number;
}
