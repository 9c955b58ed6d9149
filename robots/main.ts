/**
 * The program of a robot process that a host spawned. It ends when the channel to its host closes.
 *
 * @module
 */
import { makeLogger } from "./platform/logger.ts";
import { retryFor } from "./platform/deadline.ts";
import { close, connect, whenReady } from "./redis/connect.ts";
import { RunStore } from "./redis/run_store.ts";
import { RobotInstance } from "./process/robot_instance.ts";
import {
  type ChildOrder,
  type ChildSettings,
  EXIT_FAILED,
  EXIT_OUSTED,
  EXIT_PANIC,
  EXIT_STOPPED,
  EXIT_TERMINATED,
  SETTINGS_VARIABLE,
} from "./process/host_protocol.ts";

/** How long a robot that starts waits for Redis: a short outage must not end it. */
const READY_MS_MAX = 30_000;

async function main(): Promise<number> {
  const settings = JSON.parse(process.env[SETTINGS_VARIABLE] ?? "{}") as ChildSettings;
  const { redisUrl, run, robot, generation, host, dir } = settings;
  const logger = makeLogger(settings.logLevel, { run, robot, generation });
  const commands = connect(redisUrl, { role: "commands", name: `hearsay-${robot}` });
  const blocking = connect(redisUrl, { role: "blocking", name: `hearsay-${robot}-inbox` });
  try {
    await Promise.all([whenReady(commands, READY_MS_MAX), whenReady(blocking, READY_MS_MAX)]);
    const { hasShare, out } = settings;
    const options = { robot, generation, hasShare, host, dir, out, blocking, logger };
    const instance = await retryFor(READY_MS_MAX, () =>
      RobotInstance.load({ ...options, store: new RunStore(commands, run) }),
    );
    process.on("message", ({ order }: ChildOrder) =>
      order === "tick" ? instance.tick() : instance.stop(),
    );
    let terminated = false;
    process.on("SIGTERM", () => {
      terminated = true;
      instance.stop();
    });
    await instance.start();
    const end = await instance.ended;
    await instance.close();
    if (end.kind === "panic") return EXIT_PANIC;
    if (end.kind === "ousted") return EXIT_OUSTED;
    if (end.kind === "stopped") return terminated ? EXIT_TERMINATED : EXIT_STOPPED;
    throw end.error;
  } catch (error) {
    logger.error({ event: "robot-failed", error: error instanceof Error ? error.message : error });
    return EXIT_FAILED;
  } finally {
    await Promise.all([close(commands), close(blocking)]);
  }
}

process.on("disconnect", () => process.exit(EXIT_FAILED));
// The host may have died while this program was loaded.
if (!process.connected) process.exit(EXIT_FAILED);
// Ctrl-C reaches the whole process group: the host decides what it means.
process.on("SIGINT", () => {});

process.exit(await main());
