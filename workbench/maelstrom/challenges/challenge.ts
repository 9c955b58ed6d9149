/**
 * Defines a challenge: its program, test flags, performance targets and tolerated faults.
 *
 * @module
 */
import { FAULT_KINDS, type NemesisKind } from "../plan.ts";

/** A node or network fault that a program may be required to tolerate. */
export type SurvivedFault = NemesisKind | "loss" | "duplicate";

export const ALL_FAULT_KINDS: readonly SurvivedFault[] = [...FAULT_KINDS, "loss", "duplicate"];

export interface Challenge {
  /** Short identifier without spaces, such as `3d`, for use with `--only`. */
  readonly id: string;
  readonly title: string;
  /** Program name for `hearsay node`, or the file of a user's solution. */
  readonly program: string;
  /** Command-line arguments passed to the program. */
  readonly args?: readonly string[];
  /** Arguments to use instead of `args` when the test runs with `--delivery exact`. */
  readonly exactArgs?: readonly string[];
  /** Flags passed verbatim to `maelstrom test` or `hearsay test`. */
  readonly flags: string;
  /** Performance targets in `hearsay test --expect` syntax. Maelstrom does not check them. */
  readonly target?: string;
  /** The targets in the challenge's text, which may be looser than those of the bundled program. */
  readonly officialTarget?: string;
  /** Whether the test is our addition to the official challenges. @default false */
  readonly isExtra?: boolean;
  /** The ID of the challenge whose text gives this test as its second command. */
  readonly partOf?: string;
  /** Whether the nodes send each other messages, as opposed to using only services. @default true */
  readonly hasPeerTraffic?: boolean;
  /** Faults under which the program stays correct. @default all */
  readonly survives?: readonly SurvivedFault[];
}
