/**
 * What a host sends to a robot process: settings in an environment variable, later messages.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";
import type { LogLevel } from "../platform/logger.ts";
import type { RunName } from "../redis/keys.ts";

/** Carries {@linkcode ChildSettings} as JSON: unlike arguments, other users cannot read it. */
export const SETTINGS_VARIABLE = "HEARSAY_ROBOT_SETTINGS";

export interface ChildSettings {
  readonly redisUrl: string;
  readonly run: RunName;
  readonly robot: RobotId;
  readonly generation: number;
  /** It was dealt a share: if Redis has lost it, the robot waits until it is restored. */
  readonly hasShare: boolean;
  readonly host: string;
  readonly dir: string;
  /** Absolute path that it writes besides, as a winner. */
  readonly out?: string | undefined;
  readonly logLevel: LogLevel;
}

export type ChildOrder = { readonly order: "tick" } | { readonly order: "stop" };

/** Exit codes of a robot process. */
export const EXIT_STOPPED = 0;
/** Ended by SIGTERM, which hosts never send: 128 + 15, as in shells. */
export const EXIT_TERMINATED = 143;
/** A later life of the robot has begun elsewhere (sysexits.h: EX_TEMPFAIL). */
export const EXIT_OUSTED = 75;
/** A broken invariant (sysexits.h: EX_SOFTWARE). */
export const EXIT_PANIC = 70;
/** The medium failed, or the run is unknown (sysexits.h: EX_UNAVAILABLE). */
export const EXIT_FAILED = 69;
