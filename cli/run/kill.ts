/**
 * `hearsay kill RUN ROBOT`: kills a robot or a group of robots on any host.
 *
 * @module
 */
import { Argument, type Command } from "commander";
import type { RobotId } from "../../lib/ids.ts";
import { pollUntil } from "../../lib/platform/deadline.ts";
import { sendControl } from "../../coordinator/host/control.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { LEASE_MS, Leases } from "../../coordinator/host/leases.ts";
import { BACKOFF_MS_MAX } from "../../coordinator/policy/restart_policy.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { hasEnded, type RosterEntry } from "../../robots/redis/run_config.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { checkRobotOrGroup } from "../../coordinator/nemesis/change_faults.ts";
import { commandOnRun, type OpenRun, type JsonRunFlags, waitingFor, withRun } from "./open_run.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { robotId } from "../shared/values.ts";
import { groupOf, groupSize } from "../../robots/redis/robot_groups.ts";
import { formatDuration } from "../../lib/format.ts";
import { printText } from "../../ui/terminal/wrap.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";

/** How long the host has to confirm the exit. A host that is slower loses its leases. */
const KILL_TIMEOUT_MS = LEASE_MS + 1000;

/** Further time for each robot of a group, whose process may still be creating them on a busy core. */
const KILL_TIMEOUT_MS_PER_ROBOT = 0.5;

/** How long to wait for the restart: the longest backoff, and time for any host to take the job. */
const RESTART_TIMEOUT_MS = BACKOFF_MS_MAX + 2 * KILL_TIMEOUT_MS;

interface RobotSnapshot {
  readonly entry: RosterEntry | undefined;
  /** Generation of the process, which differs from that of a robot that restarted inside it. */
  readonly processGeneration: number | undefined;
  readonly holder: string | undefined;
  readonly hasRunEnded: boolean;
}

export function killCommand(): Command {
  return commandOnRun(
    "kill",
    "Kill a robot with SIGKILL. The host process that supervises the robot then restarts it.",
  )
    .addArgument(new Argument("<robot>", "name of the robot or group to kill").argParser(robotId))
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay kill demo r3
  hearsay kill demo r3 --redis redis://10.0.0.5

Kill the process that runs a group:
  hearsay kill demo r1-r500

A robot that shares its process (--robots-per-process) restarts alone, inside
that process.`,
    )
    .action(perform);
}

async function perform(run: RunName, robot: RobotId, flags: JsonRunFlags): Promise<void> {
  const { before, after } = await withRun(run, flags, (open) => kill(open, robot));
  if (flags.json) {
    const result = { run, robot, before: before.entry ?? null, after: after.entry ?? null };
    process.stdout.write(`${printableJson({ ...result, holder: after.holder ?? null })}\n`);
  } else {
    printText(`${printable(describe(robot, before, after))}\n`);
  }
}

async function kill(
  { store, description }: OpenRun,
  robot: RobotId,
): Promise<{ before: RobotSnapshot; after: RobotSnapshot }> {
  const { run } = store;
  await checkRobotOrGroup(store, robot, `cannot kill ${robot}`);
  if (hasEnded(description.state)) {
    throw new UserError(
      `cannot kill ${robot}: run ${run} is not active (state: ${description.state})`,
    );
  }
  const before = await readSnapshot(store, robot);
  if (before.entry?.state !== "running")
    throw new UserError(`cannot kill ${robot}: the robot is not running`);
  if (before.holder === undefined)
    throw new UserError(`cannot kill ${robot}: its host ${before.entry.host} is not responding`);
  await sendControl(store, { command: "kill", robot });
  const poll = (): Promise<RobotSnapshot> => readSnapshot(store, robot);
  // The kill of a robot that shares its process shows only when a tick restarts the robot.
  const { config } = description;
  const group = groupOf(config, robot);
  const memberMs = config.gossipMs + KILL_TIMEOUT_MS_PER_ROBOT * groupSize(group);
  const timeoutMs = KILL_TIMEOUT_MS + (group === robot ? 0 : memberMs);
  const exit = pollUntil(timeoutMs, poll, (now) => hasExited(before, now) || now.hasRunEnded);
  const after = await waitingFor(`${robot} to exit`, exit);
  if (!hasExited(before, after)) {
    if (after.hasRunEnded) throw new UserError(`cannot kill ${robot}: run ${run} has ended`);
    throw new UserError(
      `the host of ${robot} did not confirm the kill within ${formatDuration(timeoutMs)}; process ${before.holder} may be hung, and will kill ${robot} if it resumes`,
    );
  }
  const isSettled = (now: RobotSnapshot): boolean =>
    now.entry?.state !== "restarting" || now.hasRunEnded;
  if (isSettled(after)) return { before, after };
  const restart = pollUntil(RESTART_TIMEOUT_MS, poll, isSettled);
  return { before, after: await waitingFor(`${robot} to restart`, restart) };
}

async function readSnapshot(store: RunStore, robot: RobotId): Promise<RobotSnapshot> {
  const group = groupOf(await store.layout(), robot);
  const [entry, holders, restarts, { state }] = await Promise.all([
    store.roster.get(group),
    new Leases(store.redis, store.keys).holders([group]),
    group === robot ? 0 : store.roster.lastGeneration(robot),
    store.poll(),
  ]);
  return {
    entry: entry && { ...entry, generation: entry.generation + restarts },
    processGeneration: entry?.generation,
    holder: holders.get(group),
    hasRunEnded: hasEnded(state),
  };
}

/**
 * Returns whether a host has recorded an exit since `before`. An expired lease does not prove it,
 * because a robot keeps running while its host is frozen.
 */
function hasExited(before: RobotSnapshot, { entry }: RobotSnapshot): boolean {
  if (entry === undefined) return false;
  return entry.generation > before.entry!.generation || entry.state !== "running";
}

function describe(robot: RobotId, before: RobotSnapshot, after: RobotSnapshot): string {
  const { host = "an unknown host", pid = 0, generation = 0 } = before.entry ?? {};
  const killed = `killed ${robot} (process ${pid} on ${host}, generation ${generation})`;
  const { entry } = after;
  if (entry?.state === "running" && entry.generation !== generation) {
    const isSameProcess = after.processGeneration === before.processGeneration;
    return `${killed}; restarted ${isSameProcess ? "in" : "as"} process ${entry.pid} on ${entry.host}, generation ${entry.generation}`;
  }
  if (after.hasRunEnded) return `${killed}; the run has ended`;
  if (entry?.state === "restarting") return `${killed}; restart pending`;
  if (entry?.state === "failed") return `${killed}; restart budget exhausted`;
  return `${killed}; not restarted`;
}
