/**
 * Encodes and decodes the JSON values stored in Redis.
 *
 * Other processes and redis-cli users read these values, so the field names are a stable format. Two
 * differ from the names in the code: `generation` is stored as `boot`, and `directory` as `folder`.
 *
 * @module
 */
import { isNodeId } from "../../lib/ids.ts";
import type { Claim } from "../secret/winner_protocol.ts";
import type { RosterEntry, RunConfig } from "./run_config.ts";

type StoredRunConfig = Omit<RunConfig, "directory"> & { readonly folder?: string | undefined };
type StoredRosterEntry = Omit<RosterEntry, "generation"> & { readonly boot: number };

/** Converts a configuration to its stored form, which run.json also uses. */
export function toStoredRunConfig({ directory, secret, ...settings }: RunConfig): StoredRunConfig {
  return { ...settings, folder: directory, secret };
}

export function encodeRunConfig(config: RunConfig): string {
  return JSON.stringify(toStoredRunConfig(config));
}

export function decodeRunConfig(json: string): RunConfig {
  const { folder, ...config } = JSON.parse(json) as StoredRunConfig;
  return folder === undefined ? config : { ...config, directory: folder };
}

export function encodeRosterEntry({ host, pid, generation, state }: RosterEntry): string {
  return JSON.stringify({ host, pid, boot: generation, state });
}

export function decodeRosterEntry(json: string): RosterEntry {
  const { host, pid, boot, state } = JSON.parse(json) as StoredRosterEntry;
  return { host, pid, generation: boot, state };
}

export function encodeClaim({ claimant, generation, digest }: Claim): string {
  return JSON.stringify({ claimant, boot: generation, digest });
}

/** Parses the value of the winner key. Returns `undefined` if it is not a valid claim. */
export function decodeClaim(json: string): Claim | undefined {
  try {
    const { claimant, boot, digest } = JSON.parse(json) as Record<string, unknown>;
    if (typeof claimant !== "string" || !isNodeId(claimant)) return undefined;
    if (typeof boot !== "number" || typeof digest !== "string") return undefined;
    return { claimant, generation: boot, digest };
  } catch {
    return undefined;
  }
}
