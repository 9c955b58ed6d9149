/**
 * Validation of the `ttlMs` option, and its conversion to the expiry of a write.
 *
 * @module
 */
import type { Expiry } from "../dots/delta.ts";
import { InvalidValueError } from "../../lib/errors.ts";

/** Maximum TTL, about 4,000 years. It ensures that every deadline is a safe integer. */
const TTL_MS_MAX = 2 ** 47;

/**
 * Time for which an entry is still stored after its deadline. Clocks differ slightly, so a peer may
 * still show an entry that has expired on this node. A new write can replace the peer's copy only
 * while this node still stores the entry.
 */
export const GRACE_MS = 1000;

/**
 * Returns the expiry of a write that is made at mesh time `nowMs`.
 *
 * @throws InvalidValueError if `ttlMs` is out of range.
 */
export function expiryAfter(ttlMs: number, nowMs: number): Expiry {
  if (!(ttlMs > 0 && ttlMs <= TTL_MS_MAX))
    throw new InvalidValueError(`ttlMs must be greater than 0 and at most 2^47, got ${ttlMs}`);
  return { deadlineMs: Math.max(0, Math.ceil(nowMs + ttlMs)), retentionMs: ttlMs + GRACE_MS };
}
