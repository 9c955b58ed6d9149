/**
 * Control commands (kill, pause and resume) that users and the fault injector send to a run's
 * processes.
 *
 * They use a stream instead of pub/sub, so that a briefly disconnected host does not miss them.
 *
 * @module
 */
import type { RedisClient } from "../../redis/client.ts";
import { isNodeId } from "../../lib/ids.ts";
import { DELAY_MS_MAX } from "../../lib/faults/plan.ts";
import type { RunKeys } from "../../robots/redis/keys.ts";
import type { Attempt } from "../../robots/redis/attempt.ts";
import { newestId } from "../../robots/redis/scan_stream.ts";
import type { ControlCommand } from "../../robots/process/host_protocol.ts";

/**
 * Maximum number of commands kept in the Redis control stream. Readers poll it several times a
 * second.
 */
const STREAM_LENGTH_MAX = 1000;

export type { ControlCommand };

/** Sends a command to the process that runs the robot. @throws AttemptOverError */
export async function sendControl(
  attempt: Attempt,
  { command, robot, forMs = 0, forget = false, reason = "", order, atMs = 0 }: ControlCommand,
): Promise<void> {
  const bound = ["MAXLEN", "~", STREAM_LENGTH_MAX] as const;
  const fields = ["command", command, "robot", robot];
  if (forMs > 0) fields.push("forMs", String(forMs));
  if (forget) fields.push("forget", "1");
  if (reason !== "") fields.push("reason", reason);
  if (order !== undefined) fields.push("order", String(order), "atMs", String(atMs));
  await attempt.write("XADD", attempt.keys.control, ...bound, "*", ...fields);
}

export class ControlReader {
  readonly #redis: RedisClient;
  readonly #keys: RunKeys;
  #lastId: string | undefined;

  constructor(redis: RedisClient, keys: RunKeys) {
    this.#redis = redis;
    this.#keys = keys;
  }

  /**
   * Returns the commands sent since the previous call, without blocking. The first call returns
   * none.
   */
  async read(): Promise<ControlCommand[]> {
    const newest = await newestId(this.#redis, this.#keys.control);
    const last = this.#lastId;
    this.#lastId = newest;
    if (last === undefined || last === newest) return [];
    const rows = await this.#redis.xrange(this.#keys.control, `(${last}`, newest);
    return rows.flatMap(([, fields]) => parseCommand(fields) ?? []);
  }
}

function parseCommand(fields: readonly string[]): ControlCommand | undefined {
  const values = new Map<string, string>();
  for (let i = 0; i + 1 < fields.length; i += 2) values.set(fields[i]!, fields[i + 1]!);
  const command = values.get("command");
  const robot = values.get("robot") ?? "";
  if (command !== "kill" && command !== "pause" && command !== "resume") return undefined;
  if (!isNodeId(robot)) return undefined;
  const forMs = Number(values.get("forMs"));
  const reason = values.get("reason");
  const order = Number(values.get("order"));
  return {
    command,
    robot,
    // Clamp the duration, so that external input cannot pause a robot forever.
    ...(forMs > 0 && { forMs: Math.min(forMs, DELAY_MS_MAX) }),
    ...(values.get("forget") === "1" && { forget: true }),
    ...(reason !== undefined && { reason }),
    ...(order > 0 && { order, atMs: Number(values.get("atMs")) || 0 }),
  };
}
