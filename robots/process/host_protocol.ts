/**
 * The protocol between a host and a robot process: startup settings, IPC commands and exit codes.
 *
 * @module
 */
import type { EventOf } from "../../lib/events.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { LogLevel } from "../../lib/platform/logger.ts";
import type { RunName } from "../redis/keys.ts";
import type { ProtocolSource } from "../protocols/compile.ts";

/**
 * Environment variable that holds {@linkcode ChildSettings} as JSON. Command-line arguments are not
 * used because other users can see them.
 */
export const SETTINGS_VARIABLE = "HEARSAY_ROBOT_SETTINGS";

export interface ChildSettings {
  readonly redisUrl: string;
  readonly run: RunName;
  /** The attempt's ID, which also distinguishes runs with the same name. */
  readonly runId?: string | undefined;
  /** The robot, or group of robots, to run. */
  readonly robot: RobotId;
  readonly generation: number;
  readonly host: string;
  readonly dir: string;
  readonly logLevel: LogLevel;
  /**
   * Whether a `protocol` command follows. Windows limits a variable to 32,767 characters, so the
   * code is not one of these settings. @default false
   */
  readonly hasProtocolFile?: boolean;
}

/**
 * A command for one robot, one group, or a range of robots within a group.
 *
 * `kill` sends SIGKILL, and the supervisor later restarts the robot. `pause` sends SIGSTOP, and the
 * robot stays paused until it is resumed or `forMs` elapses. `resume` sends SIGCONT to a paused
 * robot, or restarts a killed robot immediately. A robot that shares its process gets the same
 * effects without signals.
 */
export interface ControlCommand {
  readonly command: "kill" | "pause" | "resume";
  readonly robot: RobotId;
  /**
   * How long the robot stays paused (for `pause`) or the minimum time it stays down (for `kill`),
   * in milliseconds. At most `DELAY_MS_MAX`.
   *
   * @default 0
   */
  readonly forMs?: number;
  /**
   * Whether a kill erases the robot's durable state, and the process's copy of its share.
   *
   * @default false
   */
  readonly forget?: boolean;
  /**
   * Description of the fault rule that triggered the command. It is included in the resulting
   * event.
   */
  readonly reason?: string;
  /** The number of the observer's order, from 1, if this is one. */
  readonly order?: number;
  /** When the order is due, in milliseconds since time zero. @default now */
  readonly atMs?: number;
}

/** Returns the fields of the `faulted` event with which the executor of an order confirms it. */
export function orderOutcome(
  { command, forMs = 0, reason = "", order = 0 }: ControlCommand,
  hasHit: boolean,
): Required<Pick<EventOf<"faulted">, "cause" | "reason" | "batch" | "durationMs">> {
  const durationMs = command === "pause" ? Math.max(1, forMs) : 0;
  return { cause: hasHit ? "aimed" : "missed", reason, batch: order, durationMs };
}

export type ChildCommand =
  | ControlCommand
  | { readonly command: "protocol"; readonly source: ProtocolSource }
  /** Time zero has been set, and the process should read it without waiting for its next poll. */
  | { readonly command: "poll" }
  | { readonly command: "tick" }
  | { readonly command: "stop" };

/** A message from a robot process to its host. Every message also counts as a heartbeat. */
export type ChildMessage =
  /** The process has loaded its robots, which can gossip from time zero on. */
  | { readonly kind: "joined" }
  /** `error` is the latest error since the previous heartbeat, if any. */
  | { readonly kind: "heartbeat"; readonly error?: string | undefined }
  /** The process is about to kill itself because the fault plan says so. */
  | { readonly kind: "injected-crash" }
  /** The process is about to exit because of `error`. */
  | { readonly kind: "failed"; readonly error: string };

/** Interval between heartbeats. */
export const HEARTBEAT_MS = 1000;

/**
 * File descriptor for the logs of a robot process. Its stderr goes to the host instead, because Node
 * explains there why a program could not be loaded or has crashed.
 */
export const LOG_FD = 1;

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
/** Exit code when all robots of the process have crashed for good. It follows those in sysexits.h. */
export const EXIT_CRASHED = 79;
/** Exit code when an invariant is violated (EX_SOFTWARE in sysexits.h). */
export const EXIT_PANIC = 70;
/** Exit code when the transport fails or the run does not exist (EX_UNAVAILABLE in sysexits.h). */
export const EXIT_FAILED = 69;
