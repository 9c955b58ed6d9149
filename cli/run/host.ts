/**
 * `hearsay host RUN`: hosts some of a run's robots on this machine.
 *
 * @module
 */
import { Argument, Command, Option } from "commander";
import { type LogLevel, makeLogger } from "../../lib/platform/logger.ts";
import { Host } from "../../coordinator/host/host.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkRequirements, CONNECTIONS } from "../../coordinator/redis_server/requirements.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { onSignals } from "../shared/signals.ts";
import {
  dirOption,
  hostNameOption,
  logLevelOption,
  redisOfRun,
  redisOption,
} from "../shared/shared_options.ts";
import { runName, integerInRange } from "../shared/values.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import {
  checkGroupSize,
  checkMachine,
  ROBOTS_MAX,
  robotsPerProcessOption,
} from "./group_options.ts";

const PROCESSES_DEFAULT = 10;

interface Flags {
  robots?: number;
  robotsPerProcess?: number;
  hostName: string;
  redis?: string;
  dir: string;
  logLevel: LogLevel;
}

export function hostCommand(): Command {
  return new Command("host")
    .description(
      "Add this machine to an existing run as a host for robots. If another host fails, this machine can take over that host's robots.",
    )
    .addArgument(new Argument("<run>", "name of the run").argParser(runName))
    .addOption(
      new Option(
        "--robots <n>",
        `maximum number of robots to run on this machine (default: enough for ${PROCESSES_DEFAULT} processes)`,
      )
        .argParser(integerInRange(1, ROBOTS_MAX))
        .env("HEARSAY_ROBOTS"),
    )
    .addOption(robotsPerProcessOption())
    .addOption(hostNameOption())
    .addOption(redisOption())
    .addOption(dirOption())
    .addOption(logLevelOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay run --run demo --redis redis://10.0.0.5 --hosted 0
  hearsay host demo --redis redis://10.0.0.5 --robots 5

The host exits when the run ends.`,
    )
    .action((run: RunName, flags: Flags) => perform(run, flags));
}

async function perform(run: RunName, flags: Flags): Promise<void> {
  const { hostName: name, dir, logLevel } = flags;
  const redis = await redisOfRun(run, flags);
  const connections = CONNECTIONS.host + CONNECTIONS.ticks + CONNECTIONS.robot;
  await checkRequirements(redis.url, { run, connections });
  const logger = makeLogger(logLevel, { run, host: name });
  for (const warning of redis.warnings) logger.warn({ event: "redis-warning", warning });
  const capacity = (config: RunConfig): number => capacityFor(config, flags);
  const host = new Host({ redisUrl: redis.url, run, name, capacity, dir, logger, logLevel });
  onSignals(() => void host.close());
  try {
    await host.start();
  } catch (error) {
    await host.close();
    if (error instanceof UserError) throw error;
    throw new UserError(error instanceof Error ? error.message : String(error));
  }
  logger.info({ event: "host-started" });
  await host.ended;
  await host.close();
  logger.info({ event: "host-ended" });
}

/** Returns how many robots to host. @throws UserError if the flags do not suit the run. */
function capacityFor(config: RunConfig, flags: Flags): number {
  const robotsPerProcess = checkGroupSize(config, flags.robotsPerProcess);
  const { robots = PROCESSES_DEFAULT * robotsPerProcess } = flags;
  checkMachine({ robots: Math.min(robots, config.robots), robotsPerProcess });
  return robots;
}
