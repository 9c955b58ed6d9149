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
import type { RobotId } from "../../lib/ids.ts";

/** The value stored in the winner key. */
export interface Claim {
  readonly claimant: RobotId;
  /** The robot's generation (the number of times it had started) when it set the winner key. */
  readonly generation: number;
  /** Hex-encoded SHA-256 hash of the secret that the robot reconstructed. */
  readonly digest: string;
}

/** Result of a robot's attempt to become the winner by setting the winner key. */
export type ClaimOutcome =
  /** This robot was the first to set the winner key. */
  | "won"
  /** This robot set the winner key before it restarted, so it resumes publishing the result. */
  | "resumed"
  /** Another robot set the winner key first. */
  | "lost";

/**
 * Determines the outcome when `SET NX` fails because the winner key already exists. This robot may
 * still be the winner if an earlier attempt succeeded but its reply was lost.
 *
 * @param stored Current value of the winner key, or `undefined` if the key no longer exists.
 */
export function resolveRejectedClaim(stored: Claim | undefined, claim: Claim): ClaimOutcome {
  if (stored?.claimant !== claim.claimant) return "lost";
  return stored.generation === claim.generation ? "won" : "resumed";
}

/** The next action of a robot that is publishing its result. */
export type PublishingStep = "claim" | "write" | "announce" | "rest";

/** Tracks which step a robot has reached in publishing its result. */
export class PublishingSteps {
  #step: PublishingStep = "claim";
  #holds = false;
  #written = false;

  get step(): PublishingStep {
    return this.#step;
  }

  /** Whether the robot's most recent attempt to acquire the winner key succeeded. */
  get holds(): boolean {
    return this.#holds;
  }

  /** Records the outcome of an attempt to acquire or reacquire the winner key. */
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
