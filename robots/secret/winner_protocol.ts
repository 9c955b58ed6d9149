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
  /** The claimant's generation at the time of the claim. */
  readonly generation: number;
  /** Hex-encoded SHA-256 of the claimant's result. */
  readonly digest: string;
}

/** Result of a claim. */
export type ClaimOutcome =
  /** This robot claimed the key first. */
  | "won"
  /** An earlier generation of this robot holds the key, so this generation finishes publishing. */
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

/** Tracks publishing progress for one generation of a robot. */
export class PublishingSteps {
  #step: PublishingStep = "claim";
  #holds = false;
  #written = false;

  get step(): PublishingStep {
    return this.#step;
  }

  /** Whether the robot held the winner key at its latest claim. */
  get holds(): boolean {
    return this.#holds;
  }

  /** Records the result of an initial or repeated claim. */
  claimed(outcome: ClaimOutcome): void {
    this.#holds = outcome !== "lost";
    if (!this.#holds) this.#step = "rest";
    else this.#step = this.#written ? "announce" : "write";
  }

  /**
   * Records that the write finished. A robot that lost the key while writing skips the
   * announcement.
   */
  wrote(): void {
    this.#written = this.#holds;
    this.#step = this.#holds ? "announce" : "rest";
  }

  announced(): void {
    this.#step = "rest";
  }
}
