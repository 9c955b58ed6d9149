/**
 * Encodes and decodes the values stored in Redis.
 *
 * @module
 */
import { isNodeId } from "../../lib/ids.ts";
import type { Claim } from "../secret/winner_protocol.ts";
import {
  END_STATES,
  type RosterEntry,
  type RunConfig,
  type RunEnd,
  type RunState,
} from "./run_config.ts";

export function encodeRunConfig(config: RunConfig): string {
  return JSON.stringify(config);
}

export function decodeRunConfig(json: string): RunConfig {
  return JSON.parse(json) as RunConfig;
}

/** Returns the fields in which a run's hash holds its outcome. */
export function encodeRunEnd(end: RunEnd): Record<string, string | number> & { state: RunState } {
  if (end.cause !== "won") return { state: END_STATES[end.cause], ...end };
  if (end.win === undefined) return { state: "won" };
  const { path, bytes, sha256 } = end.win.file;
  return { state: "won", winner: end.win.robot, host: end.win.host, file: path, bytes, sha256 };
}

/** Returns the outcome in a run's hash, if it has one. A user may have set only the state. */
export function decodeRunEnd(fields: Record<string, string | undefined>): RunEnd | undefined {
  const { state, winner, host = "", file: path = "", bytes, sha256 } = fields;
  if (state === "won") {
    if (!winner || sha256 === undefined) return { cause: "won" };
    return {
      cause: "won",
      win: { robot: winner, host, file: { path, bytes: Number(bytes), sha256 } },
    };
  }
  if (state !== "measured" && state !== "stopped" && state !== "failed") return undefined;
  const { cause = state === "failed" ? "error" : state, reason = state } = fields;
  const isKnown = Object.hasOwn(END_STATES, cause);
  return { cause: isKnown ? (cause as keyof typeof END_STATES) : "error", reason };
}

export function encodeRosterEntry({ host, pid, generation, state, isLoaded }: RosterEntry): string {
  return JSON.stringify({ host, pid, generation, state, isLoaded });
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
