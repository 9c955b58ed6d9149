/**
 * Definition of a challenge row: its program, test flags, targets and tolerated faults.
 *
 * @module
 */
import { FAULT_KINDS, type NemesisKind } from "../plan.ts";

/** A node or network fault that a program may tolerate. */
export type SurvivedFault = NemesisKind | "loss" | "duplicate";

export const ALL_FAULT_KINDS: readonly SurvivedFault[] = [...FAULT_KINDS, "loss", "duplicate"];

export interface Challenge {
  /** Short identifier without spaces, such as `3d`, for use with `--only`. */
  readonly id: string;
  readonly title: string;
  /** Program name for `hearsay node`. */
  readonly program: string;
  /** Arguments of the program. */
  readonly args?: readonly string[];
  /** Replaces `args` with `--delivery exact`. */
  readonly exactArgs?: readonly string[];
  /** Flags passed verbatim to `maelstrom test` or `hearsay test`. */
  readonly flags: string;
  /** Performance targets in `hearsay test --expect` syntax. Maelstrom does not check them. */
  readonly target?: string;
  /** Faults under which the program stays correct. @default all */
  readonly survives?: readonly SurvivedFault[];
}
