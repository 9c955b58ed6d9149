/**
 * Encodes and decodes the JSON values stored in Redis.
 *
 * @module
 */
import { isNodeId } from "../../lib/ids.ts";
import type { Claim } from "../secret/winner_protocol.ts";
import type { RosterEntry, RunConfig } from "./run_config.ts";

export function encodeRunConfig(config: RunConfig): string {
  return JSON.stringify(config);
}

export function decodeRunConfig(json: string): RunConfig {
  return JSON.parse(json) as RunConfig;
}

export function encodeRosterEntry({ host, pid, generation, state }: RosterEntry): string {
  return JSON.stringify({ host, pid, generation, state });
}

export function decodeRosterEntry(json: string): RosterEntry {
  return JSON.parse(json) as RosterEntry;
}

export function encodeClaim({ claimant, generation, digest }: Claim): string {
  return JSON.stringify({ claimant, generation, digest });
}

/** Parses the value of the winner key. Returns `undefined` if it is not a valid claim. */
export function decodeClaim(json: string): Claim | undefined {
  try {
    const { claimant, generation, digest } = JSON.parse(json) as Record<string, unknown>;
    if (typeof claimant !== "string" || !isNodeId(claimant)) return undefined;
    if (typeof generation !== "number" || typeof digest !== "string") return undefined;
    return { claimant, generation, digest };
  } catch {
    return undefined;
  }
}
