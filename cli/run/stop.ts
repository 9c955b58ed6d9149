/**
 * `hearsay stop RUN`: stops a run on all machines.
 *
 * @module
 */
import type { Command } from "commander";
import { endRun } from "../../coordinator/host/erase_secret.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import { expireRunKeys } from "../../robots/redis/run_keyspace.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { hasEnded, type RunState } from "../../robots/redis/run_config.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { commandOnRun, type JsonRunFlags, waitingFor, withRun } from "./open_run.ts";
import { jsonOption } from "../shared/shared_options.ts";
import {
  describeHolders,
  heldRobots,
  LEASE_RELEASE_TIMEOUT_MS,
  waitForLeases,
} from "../../coordinator/host/wait_for_leases.ts";
import { formatDuration, formatThousands } from "../../lib/format.ts";
import { printableJson } from "../../ui/terminal/printable.ts";

interface Stopped {
  /** The run's final state if it ended before this command was issued, or `undefined` otherwise. */
  readonly before: RunState | undefined;
  readonly robots: number;
  /** Maps each robot that is still running to its lease holder. */
  readonly left: ReadonlyMap<RobotId, string>;
}

export function stopCommand(): Command {
  return commandOnRun("stop", "Stop a run, including its robots and hosts on all machines.")
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay stop demo
  hearsay stop demo --redis redis://10.0.0.5

A hidden secret is erased from Redis. The run's other data expires after
24 hours, and 'hearsay clean' deletes it sooner.`,
    )
    .action(perform);
}

async function perform(run: RunName, flags: JsonRunFlags): Promise<void> {
  const startedMs = performance.now();
  const { before, robots, left } = await withRun(run, flags, ({ store }) => stop(store));
  const tookMs = Math.round(performance.now() - startedMs);
  if (flags.json) {
    const result = { run, stopped: !hasEnded(before), state: before ?? "stopped", robots, tookMs };
    process.stdout.write(`${printableJson({ ...result, left: Object.fromEntries(left) })}\n`);
  } else if (hasEnded(before)) {
    process.stdout.write(`run ${run} has already ended: ${before}\n`);
  } else if (robots === 0) {
    process.stdout.write(`stopped ${run}: no robots were running\n`);
  } else {
    const ended = robots - countRobots(left);
    process.stdout.write(
      `stopped ${run}: ${formatThousands(ended)} of ${formatThousands(robots)} robots exited in ${formatDuration(tookMs)}\n`,
    );
  }
  if (left.size > 0) {
    throw new UserError(
      `some robots in run ${run} are still running after ${formatDuration(LEASE_RELEASE_TIMEOUT_MS)}: ${describeHolders(left)}`,
    );
  }
}

async function stop(store: RunStore): Promise<Stopped> {
  const robots = countRobots(await heldRobots(store));
  const before = await endRun(store, { cause: "stopped", reason: "stopped by hearsay stop" });
  const left = await waitingFor("the robots to exit", waitForLeases(store));
  if (
    (await store.describe())?.state === "lost" &&
    (await store.describeLatest())?.end === undefined
  )
    throw new UserError(
      `cannot confirm that run ${store.run} has stopped: Redis has just lost it, and its coordinator may start another attempt; repeat this command`,
    );
  // The coordinator normally restarts the expiry at the end, but it may have died.
  await expireRunKeys(store);
  return { before, robots, left };
}

/** Counts the robots behind a set of leases, each of which covers one group. */
function countRobots(leases: ReadonlyMap<RobotId, string>): number {
  return leases.keys().reduce((sum, group) => sum + groupSize(group), 0);
}
