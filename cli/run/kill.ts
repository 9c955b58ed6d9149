/**
 * `hearsay kill RUN ROBOT`: ends a robot as kill -9 does, wherever it runs.
 *
 * @module
 */
import { hostname } from "node:os";
import { Argument, type Command } from "commander";
import type { RobotId } from "../../robots/engine/ids.ts";
import { lookUntil } from "../../robots/platform/deadline.ts";
import { sendControl } from "../../coordinator/run/host/control.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { LEASE_MS, Leases } from "../../coordinator/run/host/leases.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { hasEnded, type RosterEntry } from "../../robots/redis/run_config.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { isDeadHere } from "../../coordinator/run/host/lease_holder.ts";
import { checkRobots } from "../../coordinator/run/nemesis/change_faults.ts";
import { commandOnRun, type OpenRun, type RunFlags, withRun } from "./open_run.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { robotId } from "../shared/values.ts";

/** On another machine only its lease shows the end of a robot without a host: it has to run out. */
const KILLED_MS_MAX = LEASE_MS + 1000;

/** How long its new life is waited for: a first restart takes a tenth of it. */
const RESTARTED_MS_MAX = 1500;

interface Flags extends RunFlags {
  readonly json?: boolean;
}

interface Sight {
  readonly entry: RosterEntry | undefined;
  readonly holder: string | undefined;
}

export function killCommand(): Command {
  return commandOnRun("kill", "Kill one robot, as kill -9 does; its host starts it again.")
    .addArgument(new Argument("<robot>", "name of the robot").argParser(robotId))
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay kill demo r3
  hearsay kill demo r3 --redis redis://10.0.0.5`,
    )
    .action(perform);
}

async function perform(run: RunName, robot: RobotId, flags: Flags): Promise<void> {
  const { before, after } = await withRun(run, flags, (open) => kill(open, robot));
  if (flags.json) {
    const result = { run, robot, before: before.entry ?? null, after: after.entry ?? null };
    process.stdout.write(`${JSON.stringify({ ...result, holder: after.holder ?? null })}\n`);
  } else {
    process.stdout.write(`${describe(robot, before, after)}\n`);
  }
}

async function kill(
  { store, description }: OpenRun,
  robot: RobotId,
): Promise<{ before: Sight; after: Sight }> {
  const { run } = store;
  await checkRobots(store, [robot], `cannot kill ${robot}`);
  if (hasEnded(description.state)) {
    throw new UserError(
      `cannot kill ${robot} because run ${run} must be under way: it is ${description.state}`,
    );
  }
  const before = await look(store, robot);
  if (before.holder === undefined)
    throw new UserError(`cannot kill ${robot} because no process runs it`);
  await sendControl(store.redis, store.keys, { command: "kill", robot });
  const again = (): Promise<Sight> => look(store, robot);
  const after = await lookUntil(KILLED_MS_MAX, again, (sight) => isGone(before, sight));
  if (!isGone(before, after)) {
    throw new UserError(
      `${robot} still seems to live ${KILLED_MS_MAX} ms after the kill: its holder ${before.holder} may hang`,
    );
  }
  const generations = (sight: Sight): boolean =>
    isGone(before, sight) && sight.entry?.state === "running";
  // A host restarts it; a place that lost its lease may stay empty for long.
  if (after.entry?.state !== "restarting") return { before, after };
  return { before, after: await lookUntil(RESTARTED_MS_MAX, again, generations) };
}

async function look(store: RunStore, robot: RobotId): Promise<Sight> {
  const [roster, holders] = await Promise.all([
    store.roster(),
    new Leases(store.redis, store.keys).holders([robot]),
  ]);
  return { entry: roster.get(robot), holder: holders.get(robot) };
}

/** Whether the incarnation that was seen `before` has ended. */
function isGone(before: Sight, { entry, holder }: Sight): boolean {
  if (holder === undefined || entry === undefined) return true;
  if (isDeadHere(holder, hostname())) return true;
  const { generation, pid } = before.entry ?? {};
  return entry.generation !== generation || entry.pid !== pid || entry.state !== "running";
}

function describe(robot: RobotId, before: Sight, after: Sight): string {
  const { host = "an unknown host", pid = 0, generation = 0 } = before.entry ?? {};
  const killed = `killed ${robot} (process ${pid} on ${host}, life ${generation})`;
  const { entry } = after;
  if (entry?.state === "running" && entry.generation !== generation) {
    return `${killed}; it runs again as process ${entry.pid} on ${entry.host}, life ${entry.generation}`;
  }
  if (entry?.state === "restarting") return `${killed}; it is about to be restarted`;
  if (entry?.state === "failed") return `${killed}; its restart budget is spent`;
  return `${killed}; no process runs it now`;
}
