/**
 * Commands from users and the nemesis to the processes of a run.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { isRobotId, type RobotId } from "../../../robots/engine/ids.ts";
import { DELAY_MS_MAX } from "../../../robots/faults/plan.ts";
import type { RunKeys } from "../../../robots/redis/keys.ts";
import { newestId } from "../../../robots/redis/scan_stream.ts";

/** Commands kept: readers poll several times a second. */
const CONTROL_MAX = 1000;

/**
 * `kill`: end this robot with SIGKILL; its supervisor restarts it. `pause`: stop it (SIGSTOP) until
 * `resume` (SIGCONT) or until its time is over. `resume` also restarts a killed one that is still
 * down.
 */
export interface ControlCommand {
  readonly command: "kill" | "pause" | "resume";
  readonly robot: RobotId;
  /**
   * How long it is paused, or down at least, milliseconds; at most {@linkcode DELAY_MS_MAX}.
   * @default 0
   */
  readonly forMs?: number;
  /** Its share is lost for good: hosts must delete their copies. @default false */
  readonly forget?: boolean;
  /** The fault rule behind it, in words; the process that executes the command reports it. */
  readonly reason?: string;
}

/** Sends a command to the process that runs the robot. */
export async function sendControl(
  redis: Redis,
  keys: RunKeys,
  { command, robot, forMs = 0, forget = false, reason = "" }: ControlCommand,
): Promise<void> {
  const bound = ["MAXLEN", "~", CONTROL_MAX] as const;
  const fields = ["command", command, "robot", robot];
  if (forMs > 0) fields.push("forMs", String(forMs));
  if (forget) fields.push("forget", "1");
  if (reason !== "") fields.push("reason", reason);
  await redis.xadd(keys.control, ...bound, "*", ...fields);
}

export class ControlReader {
  readonly #redis: Redis;
  readonly #keys: RunKeys;
  #lastId: string | undefined;

  constructor(redis: Redis, keys: RunKeys) {
    this.#redis = redis;
    this.#keys = keys;
  }

  /** The commands since the last call; none at the first call. Never blocks. */
  async read(): Promise<ControlCommand[]> {
    const newest = await newestId(this.#redis, this.#keys.control);
    const last = this.#lastId;
    this.#lastId = newest;
    if (last === undefined || last === newest) return [];
    const rows = await this.#redis.xrange(this.#keys.control, `(${last}`, "+");
    return rows.flatMap(([, fields]) => commandOf(fields) ?? []);
  }
}

function commandOf(fields: readonly string[]): ControlCommand | undefined {
  const values = new Map<string, string>();
  for (let i = 0; i + 1 < fields.length; i += 2) values.set(fields[i]!, fields[i + 1]!);
  const command = values.get("command");
  const robot = values.get("robot") ?? "";
  if (command !== "kill" && command !== "pause" && command !== "resume") return undefined;
  if (!isRobotId(robot)) return undefined;
  const forMs = Number(values.get("forMs"));
  const reason = values.get("reason");
  return {
    command,
    robot,
    // External input must not pause a robot for ever.
    ...(forMs > 0 && { forMs: Math.min(forMs, DELAY_MS_MAX) }),
    ...(values.get("forget") === "1" && { forget: true }),
    ...(reason !== undefined && { reason }),
  };
}
