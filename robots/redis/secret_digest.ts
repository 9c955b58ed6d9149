/**
 * Computes the digest of a run's secret.
 *
 * @module
 */
import { createHmac } from "node:crypto";
import { sha256 } from "../../lib/storage/write_atomically.ts";
import type { RunConfig } from "./run_config.ts";

/**
 * Returns the digest by which robots and a replacement coordinator recognize the secret. That of a
 * hidden secret is salted, and must never appear in an output.
 */
export function secretDigestOf({ isSecretHidden, seed }: RunConfig, secret: Uint8Array): string {
  return isSecretHidden ? createHmac("sha256", seed).update(secret).digest("hex") : sha256(secret);
}
