/**
 * `hearsay robot RUN`: one robot, in this very process, joins a run from any machine.
 *
 * @module
 */
import { type Command, Option } from "commander";
import type { RobotId } from "../../robots/engine/ids.ts";
import { type LogLevel, makeLogger } from "../../robots/platform/logger.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import type { FoundRedis } from "../../coordinator/run/redis_server/find.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { Leases } from "../../coordinator/run/host/leases.ts";
import { checkNeeds, CONNECTIONS } from "../../coordinator/run/redis_server/needs.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { EXIT_PANIC } from "../../robots/process/host_protocol.ts";
import type { InstanceEnd } from "../../robots/process/robot_instance.ts";
import { hasEnded } from "../../robots/redis/run_config.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { ownHolder } from "../../coordinator/run/host/lease_holder.ts";
import { StandaloneRobot } from "../../coordinator/run/host/standalone_robot.ts";
import { checkRobots } from "../../coordinator/run/nemesis/change_faults.ts";
import { commandOnRun, type OpenRun, type RunFlags, unknownRun, withStore } from "./open_run.ts";
import { hostNameOption, logLevelOption, switchFromEnvironment } from "../shared/shared_options.ts";
import {
  type Slot,
  type SlotClaimant,
  claimAnySlot,
  claimSlot,
} from "../../coordinator/run/host/claim_slot.ts";
import { robotId, wholeNumber } from "../shared/values.ts";
import { onSignals } from "../shared/signals.ts";
import { RetryUntil } from "./retry_until.ts";

interface Flags extends RunFlags {
  readonly robot?: RobotId;
  readonly hostName: string;
  readonly waitMs: number;
  readonly again?: boolean;
  readonly logLevel: LogLevel;
}

const DAY_MS = 86_400_000;

export function robotCommand(): Command {
  return commandOnRun("robot", "Join a run with one robot: take a free place, or a new one.")
    .addOption(
      new Option("--robot <name>", "take exactly this place")
        .argParser(robotId)
        .env("HEARSAY_ROBOT"),
    )
    .addOption(
      new Option("--wait-ms <n>", "wait this long for Redis, the run and a place")
        .argParser(wholeNumber(0, DAY_MS))
        .default(0)
        .env("HEARSAY_WAIT_MS"),
    )
    .addOption(new Option("--again", "wait for a run under way, and for the next one after it"))
    .addOption(hostNameOption())
    .addOption(logLevelOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay run --run demo --redis redis://10.0.0.5 --hosted 0
  hearsay robot demo --redis redis://10.0.0.5                  on any machine, as often as you like
  hearsay robot demo --redis redis://10.0.0.5 --wait-ms 60000  may start before the run does
  hearsay robot demo --robot r3                                a certain place
  hearsay robot demo --again                                   every run of that name

It takes a place that nobody runs, with its share and a new life; when every place is taken it joins
as a new robot that knows nothing yet.
Exit code: 0 the run ended or it was told to stop, 70 an invariant was violated, 1 anything else,
2 wrong usage; with --again a wrong address is 0, too, so that nobody starts it again and again.`,
    )
    .action(perform);
}

async function perform(run: RunName, flags: Flags): Promise<void> {
  const logger = makeLogger(flags.logLevel, { run, host: flags.hostName });
  const again = flags.again === true || switchFromEnvironment("HEARSAY_AGAIN");
  const makeWish = (): RetryUntil =>
    new RetryUntil(again ? Infinity : flags.waitMs, (reason) =>
      logger.info({ event: "robot-waiting", reason }),
    );
  let wish = makeWish();
  const release = onSignals(() => wish.stop());
  try {
    for (;;) {
      const end = await wish.untilDone(() =>
        withStore(run, flags, async (store, redis) => {
          for (const warning of redis.warnings) logger.warn({ event: "redis-warning", warning });
          const open = await findRun(store, redis, again ? wish : undefined);
          return open && live(open, flags, wish, logger);
        }),
      );
      if (end?.kind === "panic") process.exitCode = EXIT_PANIC;
      if (end?.kind === "failed") throw failure(run, end.error);
      if (!again || wish.isStopped || end?.kind === "panic") {
        logger.info({ event: "robot-ended", reason: end?.kind ?? "stopped" });
        return;
      }
      wish = makeWish();
    }
  } catch (error) {
    const known = error instanceof UserError ? error : failure(run, error);
    if (!again || known.exitCode !== 2) throw known;
    process.stderr.write(`hearsay: ${known.message}\n`);
  } finally {
    release();
  }
}

/**
 * A run that can be joined; `undefined` when it has ended.
 *
 * @param patient If given, waits for a run.
 * @throws UserError when there is none.
 */
async function findRun(
  { redis: client, run }: RunStore,
  redis: FoundRedis,
  patient: RetryUntil | undefined,
): Promise<OpenRun | undefined> {
  for (;;) {
    // A store is bound to one run.
    const store = new RunStore(client, run);
    // Before the deal is complete, places would be missing.
    const description = await store.describeOpen();
    if (description === undefined && patient === undefined) throw unknownRun(run, redis);
    if (description !== undefined && !hasEnded(description.state)) {
      return { store, description, redis };
    }
    if (patient === undefined || patient.isStopped) return undefined;
    await patient.pause(description === undefined ? "there is no run yet" : "the run has ended");
  }
}

async function live(
  { store, redis, description }: OpenRun,
  flags: Flags,
  wish: RetryUntil,
  logger: ReturnType<typeof makeLogger>,
): Promise<InstanceEnd> {
  const { hostName, dir } = flags;
  const ticks = description.config.ticks === "bullmq" ? CONNECTIONS.ticks : 0;
  // One of its connections is open already.
  await checkNeeds(redis.url, { run: store.run, connections: CONNECTIONS.robot - 1 + ticks });
  const holder = ownHolder(hostName);
  const leases = new Leases(store.redis, store.keys);
  const blocking = connect(redis.url, { role: "blocking", name: "hearsay-inbox" });
  try {
    await whenReady(blocking);
    const place = await findPlace({ store, leases, holder, hostName }, flags.robot);
    wish.fulfilled();
    const robot = new StandaloneRobot({
      redisUrl: redis.url,
      store,
      leases,
      description,
      blocking,
      place,
      holder,
      hostName,
      dir,
      logger,
    });
    wish.onStop(() => robot.stop());
    const end = await robot.live();
    if (end.kind === "ousted") {
      // Every further step would be one of two robots with the same name.
      process.stderr.write(`hearsay: ${place.robot} of ${store.run} is run by ${end.by} now\n`);
      process.exit(1);
    }
    return end;
  } finally {
    await close(blocking);
  }
}

async function findPlace(seeker: SlotClaimant, wanted: RobotId | undefined): Promise<Slot> {
  if (wanted === undefined) return claimAnySlot(seeker);
  const { store, leases } = seeker;
  await checkRobots(store, [wanted], `cannot run ${wanted}`);
  const place = await claimSlot(seeker, wanted);
  if (place !== undefined) return place;
  const holder = (await leases.holders([wanted])).get(wanted) ?? "another process";
  throw new UserError(`cannot run ${wanted} of ${store.run} because it is run by ${holder}`);
}

function failure(run: RunName, error: unknown): UserError {
  const reason = error instanceof Error ? error.message : String(error);
  return new UserError(`the robot of ${run} failed: ${reason}`);
}
