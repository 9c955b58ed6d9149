/**
 * The protocol between a host and a robot process: startup settings, IPC commands and exit codes.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";
import type { LogLevel } from "../platform/logger.ts";
import type { RunName } from "../redis/keys.ts";

/**
 * Environment variable that holds {@linkcode ChildSettings} as JSON. Unlike arguments, it is hidden
 * from other users.
 */
export const SETTINGS_VARIABLE = "HEARSAY_ROBOT_SETTINGS";

export interface ChildSettings {
  readonly redisUrl: string;
  readonly run: RunName;
  readonly robot: RobotId;
  readonly generation: number;
  /**
   * Whether the robot was assigned a share of the secret. If Redis has lost the share, the robot
   * waits until it is restored.
   */
  readonly hasShare: boolean;
  readonly host: string;
  readonly dir: string;
  /** Absolute path of an additional output file, written if this robot wins. */
  readonly out?: string | undefined;
  readonly logLevel: LogLevel;
}

export type ChildCommand = { readonly command: "tick" } | { readonly command: "stop" };

/** The robot stopped normally. */
export const EXIT_STOPPED = 0;
/** The robot received SIGTERM, which hosts never send (128 + 15, by shell convention). */
export const EXIT_TERMINATED = 143;
/** A newer instance of the robot has started in another process (sysexits.h: EX_TEMPFAIL). */
export const EXIT_SUPERSEDED = 75;
/** An invariant was violated (sysexits.h: EX_SOFTWARE). */
export const EXIT_PANIC = 70;
/** The transport failed or the run does not exist (sysexits.h: EX_UNAVAILABLE). */
export const EXIT_FAILED = 69;
