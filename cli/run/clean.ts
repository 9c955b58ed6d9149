/**
 * `hearsay clean RUN`: deletes a run's keys from Redis.
 *
 * @module
 */
import { runHint } from "../../coordinator/progress/run_hint.ts";
import { type Command, Option } from "commander";
import { removeRunKeys } from "../../robots/redis/run_keyspace.ts";
import { pollUntil, sleep } from "../../lib/platform/deadline.ts";
import { CLEANED, COORDINATOR, type RunName } from "../../robots/redis/keys.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { RENEW_MS } from "../../coordinator/host/leases.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { commandOnRun, type JsonRunFlags, waitingFor, unknownRun, withStore } from "./open_run.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { endRun } from "../../coordinator/host/erase_secret.ts";
import {
  describeHolders,
  heldRobots,
  LEASE_RELEASE_TIMEOUT_MS,
  waitForLeases,
} from "../../coordinator/host/wait_for_leases.ts";
import { formatThousands } from "../../lib/format.ts";

interface Flags extends JsonRunFlags {
  readonly force?: boolean;
}

export function cleanCommand(): Command {
  return commandOnRun("clean", "Delete a run's keys from Redis. Result files are kept.")
    .addOption(new Option("--force", "if the run is still active, stop it before cleaning up"))
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay clean demo
  hearsay clean demo --force`,
    )
    .action(perform);
}

async function perform(run: RunName, flags: Flags): Promise<void> {
  const keys = await withStore(run, flags, async (store, redis) => {
    await ensureEnded(store, flags.force === true);
    const { beat, reported, term, createdAtMs = 0 } = await store.runFields();
    // A coordinator that has neither acknowledged the outcome nor seen its successor may wake up.
    if (beat !== undefined && (reported === undefined || term !== undefined))
      await store.redis.set(store.keys.lease(CLEANED), createdAtMs, "PX", KEY_TTL_MS);
    const removed = await removeRunKeys(store);
    if (removed === 0) throw unknownRun(run, redis);
    return removed;
  });
  if (flags.json) process.stdout.write(`${JSON.stringify({ run, keys })}\n`);
  else process.stdout.write(`removed ${formatThousands(keys)} keys of ${run}\n`);
}

/** Ends the run, and waits for the processes that could create its keys again. */
async function ensureEnded(store: RunStore, force: boolean): Promise<void> {
  const { run } = store;
  const description = await store.describe();
  const held = await heldRobots(store);
  if (description !== undefined && description.end === undefined) {
    if (held.size > 0 && !force) {
      throw new UserError(
        `cannot clean ${run}: the run is still ${description.state} and has active robots: ${describeHolders(held)}; stop the run with ${runHint("stop", run)} or pass --force`,
      );
    }
    await endRun(store, { cause: "stopped", reason: "stopped by hearsay clean" });
    // Give idle hosts time to notice that the run has ended. A fixed delay is needed because these
    // hosts have no leases to wait for.
    await sleep(RENEW_MS);
  }
  const isCoordinated = (): Promise<number> => store.redis.exists(store.keys.lease(COORDINATOR));
  await waitingFor(
    "the coordinator to exit",
    pollUntil(LEASE_RELEASE_TIMEOUT_MS, isCoordinated, (count) => count === 0),
  );
  const left = held.size > 0 ? await waitingFor("the robots to exit", waitForLeases(store)) : held;
  if (left.size > 0 && !force) {
    throw new UserError(
      `cannot clean ${run}: some robots are still running: ${describeHolders(left)}; pass --force to clean anyway`,
    );
  }
}
