/**
 * Decides whether a robot that has claimed the winner key has won. It performs no I/O, so real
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
  /** Hex-encoded SHA-256 hash of the secret that the robot reconstructed. Empty if it is hidden. */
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
 * Determines the outcome of SETNX from the value that it has left. A robot has also won if an earlier
 * claim succeeded, but its reply was lost.
 *
 * @param stored Current value of the winner key, or `undefined` if the key does not exist.
 */
export function resolveClaim(stored: Claim | undefined, claim: Claim): ClaimOutcome {
  if (stored?.claimant !== claim.claimant) return "lost";
  return stored.generation === claim.generation ? "won" : "resumed";
}
