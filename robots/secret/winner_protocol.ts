/**
 * State machine for claiming the winner key and publishing the result. It performs no I/O, so real
 * and simulated robots share it.
 *
 * ```text
 * claim -> won, or resumed after a crash -> write the file -> announce -> rest
 *       -> lost ------------------------------------------------------^
 * ```
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";

/** The value stored in the winner key. */
export interface Claim {
  readonly claimant: RobotId;
  /** Generation number (start count) of the robot when it claimed the key. */
  readonly generation: number;
  /** Hex-encoded SHA-256 of the claimant's result. */
  readonly digest: string;
}

/** Result of an attempt to claim the winner key. */
export type ClaimOutcome =
  /** This robot claimed the key first. */
  | "won"
  /** This robot claimed the key before it restarted, so it resumes publishing the result. */
  | "resumed"
  /** Another robot claimed the key first. */
  | "lost";

/**
 * Interprets a failed SET NX. The robot may still be the winner if the reply to an earlier attempt
 * was lost.
 *
 * @param stored Current value of the winner key; `undefined` if the key has since disappeared.
 */
export function resolveRejectedClaim(stored: Claim | undefined, claim: Claim): ClaimOutcome {
  if (stored?.claimant !== claim.claimant) return "lost";
  return stored.generation === claim.generation ? "won" : "resumed";
}

/** The next action of a robot that is publishing its result. */
export type PublishingStep = "claim" | "write" | "announce" | "rest";

/** Tracks a robot process's progress in publishing its result. */
export class PublishingSteps {
  #step: PublishingStep = "claim";
  #holds = false;
  #written = false;

  get step(): PublishingStep {
    return this.#step;
  }

  /** Whether the robot's most recent attempt to claim the winner key succeeded. */
  get holds(): boolean {
    return this.#holds;
  }

  /** Records the result of an attempt to claim or reclaim the winner key. */
  claimed(outcome: ClaimOutcome): void {
    this.#holds = outcome !== "lost";
    if (!this.#holds) this.#step = "rest";
    else this.#step = this.#written ? "announce" : "write";
  }

  /**
   * Records that the result file was written. A robot that lost the winner key while writing does
   * not announce the result.
   */
  wrote(): void {
    this.#written = this.#holds;
    this.#step = this.#holds ? "announce" : "rest";
  }

  announced(): void {
    this.#step = "rest";
  }
}
