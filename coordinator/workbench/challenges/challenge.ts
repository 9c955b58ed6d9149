/**
 * A row of the matrix of challenges: which program, how the reference runs it, and what it promises.
 *
 * @module
 */
import { FAULT_KINDS, type NemesisKind } from "../plan.ts";

/** What may be done to the nodes and to the messages between them. */
export type SurvivedFault = NemesisKind | "loss" | "duplicate";

export const HARDSHIPS: readonly SurvivedFault[] = [...FAULT_KINDS, "loss", "duplicate"];

export interface Challenge {
  /** Short and without blanks, such as `3d`: what `--only` takes. */
  readonly id: string;
  readonly title: string;
  /** As `hearsay node` knows it. */
  readonly program: string;
  /** Arguments of the program. */
  readonly args?: readonly string[];
  /** Its arguments with `--delivery exact`. */
  readonly exactArgs?: readonly string[];
  /** Flags of `maelstrom test`, and of `hearsay test`, to the letter. */
  readonly flags: string;
  /** What must be reached besides, as `hearsay test --expect` has it. Maelstrom does not know it. */
  readonly target?: string;
  /** Faults under which the program stays correct. @default all */
  readonly survives?: readonly SurvivedFault[];
}
