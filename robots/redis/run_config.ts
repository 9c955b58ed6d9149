/**
 * The configuration that all processes of a run share. It is kept in Redis, so that a robot needs
 * only the address of Redis and the name of the run.
 *
 * @module
 */
import type { Exchange } from "../engine/robot.ts";

/** Where ticks come from: BullMQ jobs, or a timer in each process for very short periods. */
export type TickSource = "bullmq" | "timer";

export interface RunConfig {
  /** The command that made it: its version, for processes of other machines. */
  readonly version: string;
  readonly seed: string;
  /** Places dealt. More robots may join, with an empty share. */
  readonly robots: number;
  readonly copies: number;
  readonly gossipMs: number;
  readonly quietMs: number;
  readonly timeoutMs: number;
  readonly inboxMax: number;
  readonly exchange: Exchange;
  readonly fanout: number;
  readonly ticks: TickSource;
  /** Name of the folder for results, on each machine. @default the run's name */
  readonly directory?: string | undefined;
  readonly secret: SecretManifest;
}

/** What the result is checked against; it does not reveal the secret. */
export interface SecretManifest {
  readonly wordCount: number;
  readonly bytes: number;
  readonly sha256: string;
}

/** `dealing` until every share is there, then `running`, then how it ended. */
export type RunState = "dealing" | "running" | "won" | "stopped" | "failed";

/** Whether robots and hosts have nothing left to do. */
export function hasEnded(state: RunState | undefined): boolean {
  return state === "won" || state === "stopped" || state === "failed";
}

export interface RosterEntry {
  readonly host: string;
  readonly pid: number;
  readonly generation: number;
  /** `failed`: its restart budget is spent. */
  readonly state: "running" | "restarting" | "stopped" | "failed";
}
