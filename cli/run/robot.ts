/**
 * `hearsay robot RUN`: joins a run from any machine, running one robot in this process.
 *
 * @module
 */
import { type Command, Option } from "commander";
import type { RobotId } from "../../lib/ids.ts";
import { type LogLevel, makeLogger } from "../../lib/platform/logger.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import type { FoundRedis } from "../../coordinator/redis_server/find.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { Leases, newHolder } from "../../coordinator/host/leases.ts";
import { checkRequirements, CONNECTIONS } from "../../coordinator/redis_server/requirements.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { EXIT_PANIC } from "../../robots/process/host_protocol.ts";
import type { GroupEnd } from "../../robots/process/robot_group.ts";
import { hasEnded } from "../../robots/redis/run_config.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { StandaloneRobot } from "../../coordinator/host/standalone_robot.ts";
import { checkRobotOrGroup } from "../../coordinator/nemesis/change_faults.ts";
import { commandOnRun, type OpenRun, type RunFlags, unknownRun, withStore } from "./open_run.ts";
import { hostNameOption, logLevelOption, booleanFromEnv } from "../shared/shared_options.ts";
import {
  type Slot,
  type SlotClaimant,
  claimAnySlot,
  claimSlot,
} from "../../coordinator/host/claim_slot.ts";
import { robotId, integerInRange } from "../shared/values.ts";
import { onSignals } from "../shared/signals.ts";
import { RetryUntil } from "./retry_until.ts";
import { checkGroupSize, robotsPerProcessOption } from "./group_options.ts";
import { groupOf } from "../../robots/redis/robot_groups.ts";

interface Flags extends RunFlags {
  readonly robot?: RobotId;
  readonly robotsPerProcess?: number;
  readonly hostName: string;
  readonly waitMs: number;
  readonly again?: boolean;
  readonly logLevel: LogLevel;
}

const DAY_MS = 86_400_000;

export function robotCommand(): Command {
  return commandOnRun(
    "robot",
    "Start a single robot in this process and add it to an existing run.",
  )
    .addOption(
      new Option("--robot <name>", "name of the robot to run")
        .argParser(robotId)
        .env("HEARSAY_ROBOT"),
    )
    .addOption(
      new Option(
        "--wait-ms <n>",
        "how long to retry at startup, in milliseconds, if Redis is unreachable, the run does not exist, or the robot name is in use",
      )
        .argParser(integerInRange(0, DAY_MS))
        .default(0)
        .env("HEARSAY_WAIT_MS"),
    )
    .addOption(
      new Option(
        "--again",
        "wait until the run is active, and rejoin whenever a new run starts under the same name",
      ),
    )
    .addOption(robotsPerProcessOption())
    .addOption(hostNameOption())
    .addOption(logLevelOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay run --run demo --redis redis://10.0.0.5 --hosted 0
  hearsay robot demo --redis redis://10.0.0.5                  add a robot from any machine
  hearsay robot demo --redis redis://10.0.0.5 --wait-ms 60000  wait for the run to start
  hearsay robot demo --robot r3                                run as the robot named r3
  hearsay robot demo --again                                   join every run with this name

The process takes over a robot that is not running, along with its part of the secret. If all robots
are running, it joins as a new robot that starts with no words. If the run was started with
--robots-per-process, the process runs a whole group of robots.
Exit codes: 0 (run ended or robot stopped), 70 (invariant violation), 1 (other failure),
2 (usage error). With --again, the exit code for an invalid Redis URL is 0, to avoid a restart loop.`,
    )
    .action(perform);
}

async function perform(run: RunName, flags: Flags): Promise<void> {
  const logger = makeLogger(flags.logLevel, { run, host: flags.hostName });
  const again = flags.again === true || booleanFromEnv("HEARSAY_AGAIN");
  const createRetry = (): RetryUntil =>
    new RetryUntil(again ? Infinity : flags.waitMs, (reason) =>
      logger.info({ event: "robot-waiting", reason }),
    );
  let retry = createRetry();
  const release = onSignals(() => retry.stop());
  try {
    for (;;) {
      const end = await retry.untilDone(() =>
        withStore(run, flags, async (store, redis) => {
          for (const warning of redis.warnings) logger.warn({ event: "redis-warning", warning });
          const open = await findRun(store, redis, again ? retry : undefined);
          return open && runRobot(open, flags, retry, logger);
        }),
      );
      if (end?.kind === "panic") process.exitCode = EXIT_PANIC;
      if (end?.kind === "failed") throw failure(run, end.error);
      if (!again || retry.isStopped || end?.kind === "panic") {
        logger.info({ event: "robot-ended", reason: end?.kind ?? "stopped" });
        return;
      }
      retry = createRetry();
    }
  } catch (error) {
    const userError = error instanceof UserError ? error : failure(run, error);
    if (!again || userError.exitCode !== 2) throw userError;
    process.stderr.write(`hearsay: ${userError.message}\n`);
  } finally {
    release();
  }
}

/**
 * Looks up the run to join. Returns `undefined` if the run has ended.
 *
 * @param retry If provided, the lookup is retried until the run is active.
 * @throws UserError if the run does not exist and `retry` is not provided.
 */
async function findRun(
  { redis: client, run }: RunStore,
  redis: FoundRedis,
  retry: RetryUntil | undefined,
): Promise<OpenRun | undefined> {
  for (;;) {
    // Create a new `RunStore` for each attempt. A store is bound to the first run that it reads,
    // and that run may since have been replaced.
    const store = new RunStore(client, run);
    // Wait until the coordinator has stored every robot's part of the secret. Until then, the list
    // of robots is incomplete.
    const description = await store.describeOpen();
    if (description === undefined && retry === undefined) throw unknownRun(run, redis);
    if (description !== undefined && !hasEnded(description.state)) {
      return { store, description, redis };
    }
    if (retry === undefined || retry.isStopped) return undefined;
    await retry.pause(
      description === undefined ? "the run does not exist yet" : "the run has ended",
    );
  }
}

async function runRobot(
  { store, redis, description }: OpenRun,
  flags: Flags,
  retry: RetryUntil,
  logger: ReturnType<typeof makeLogger>,
): Promise<GroupEnd> {
  const { hostName, dir } = flags;
  checkGroupSize(description.config, flags.robotsPerProcess);
  const ticks = description.config.ticks === "bullmq" ? CONNECTIONS.ticks : 0;
  // Check that Redis has enough free connections, not counting the one this process already has
  // open.
  await checkRequirements(redis.url, {
    run: store.run,
    connections: CONNECTIONS.robot - 1 + ticks,
  });
  const holder = newHolder(hostName);
  const leases = new Leases(store.redis, store.keys);
  const blocking = connect(redis.url, { role: "blocking", name: "hearsay-inbox" });
  try {
    await whenReady(blocking);
    const slot = await findSlot({ store, leases, holder }, flags.robot);
    retry.disableRetries();
    const robot = new StandaloneRobot({
      redisUrl: redis.url,
      store,
      leases,
      description,
      blocking,
      slot,
      holder,
      hostName,
      dir,
      logger,
    });
    retry.onStop(() => robot.stop());
    const end = await robot.run();
    if (end.kind === "superseded") {
      // Exit immediately so that two processes never run under the same robot name.
      process.stderr.write(
        `hearsay: robot ${slot.robot} in run ${store.run} was taken over by ${end.by}\n`,
      );
      process.exit(1);
    }
    return end;
  } finally {
    await close(blocking);
  }
}

async function findSlot(claimant: SlotClaimant, requested: RobotId | undefined): Promise<Slot> {
  if (requested === undefined) return claimAnySlot(claimant);
  const { store, leases } = claimant;
  await checkRobotOrGroup(store, requested, `cannot run ${requested}`);
  const group = groupOf(await store.layout(), requested);
  const slot = await claimSlot(claimant, group);
  if (slot !== undefined) return slot;
  const holder = (await leases.holders([group])).get(group) ?? "another process";
  throw new UserError(
    `cannot start robot ${requested} in run ${store.run}: the robot name is already in use by ${holder}`,
  );
}

function failure(run: RunName, error: unknown): UserError {
  const reason = error instanceof Error ? error.message : String(error);
  return new UserError(`robot failed in run ${run}: ${reason}`);
}
