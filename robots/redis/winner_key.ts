/**
 * The winner key: the first claim stands, and no claim ever blocks.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { isRobotId } from "../engine/ids.ts";
import { type Claim, type ClaimOutcome, refusedClaim } from "../secret/winner_protocol.ts";
import type { RunKeys } from "./keys.ts";
import { UserError } from "../platform/user_error.ts";

/** Characters shown of a winner key that holds no claim: enough to know it again. */
const SHOWN_MAX = 40;

export async function claimWinner(
  redis: Redis,
  keys: RunKeys,
  claim: Claim,
): Promise<ClaimOutcome> {
  const value = JSON.stringify(claim);
  if ((await redis.set(keys.winner, value, "NX")) === "OK") return "won";
  return refusedClaim(await readWinner(redis, keys), claim);
}

/**
 * The claim that stands; `undefined` while there is none.
 *
 * @throws UserError when it holds no claim, because it was edited by hand.
 */
export async function readWinner(redis: Redis, keys: RunKeys): Promise<Claim | undefined> {
  const held = await redis.get(keys.winner);
  if (held === null) return undefined;
  const claim = claimOf(held);
  if (claim !== undefined) return claim;
  const got = JSON.stringify(held.slice(0, SHOWN_MAX));
  throw new UserError(
    `${keys.winner} must hold JSON of claimant, generation and digest: got ${got}`,
  );
}

function claimOf(json: string): Claim | undefined {
  try {
    const { claimant, generation, digest } = JSON.parse(json) as Partial<Claim>;
    if (typeof claimant !== "string" || !isRobotId(claimant)) return undefined;
    if (typeof generation !== "number" || typeof digest !== "string") return undefined;
    return { claimant, generation, digest };
  } catch {
    return undefined;
  }
}
