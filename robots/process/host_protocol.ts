/**
 * The protocol between a host and a robot process: startup settings, IPC commands and exit codes.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";
import type { LogLevel } from "../platform/logger.ts";
import type { RunName } from "../redis/keys.ts";

/**
 * Environment variable that holds {@linkcode ChildSettings} as JSON. Command-line arguments are not
 * used because other users can see them.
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

/** Exit code when the robot stops normally. */
export const EXIT_STOPPED = 0;
/**
 * Exit code when the robot receives SIGTERM (128 + 15, by shell convention). Hosts never send this
 * signal.
 */
export const EXIT_TERMINATED = 143;
/**
 * Exit code when a newer instance of the robot has started in another process (EX_TEMPFAIL in
 * sysexits.h).
 */
export const EXIT_SUPERSEDED = 75;
/** Exit code when an invariant is violated (EX_SOFTWARE in sysexits.h). */
export const EXIT_PANIC = 70;
/** Exit code when the transport fails or the run does not exist (EX_UNAVAILABLE in sysexits.h). */
export const EXIT_FAILED = 69;
