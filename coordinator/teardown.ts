/**
 * Tears down a run: stores its final state, verifies and writes the results, and releases resources.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { pollUntil, withDeadline } from "../lib/platform/deadline.ts";
import { close } from "../robots/redis/connect.ts";
import { expireRunKeys } from "../robots/redis/run_keyspace.ts";
import type { RunStore } from "../robots/redis/run_store.ts";
import { sha256 } from "../lib/storage/write_atomically.ts";
import type { Termination } from "./monitor.ts";
import { problemsOf, resultOf, type RunEnding } from "./observe/run_result.ts";
import type { RunTally } from "./observe/run_tally.ts";
import type { RunOutcome } from "./observe/run_view.ts";
import type { RunReport } from "./report.ts";
import { type RunContext, runSettings } from "./setup.ts";

/** Time limit for setting the keys' expiry, so that an unresponsive Redis cannot block the exit. */
const EXPIRE_TIMEOUT_MS = 10_000;

/** How long to wait for discovered hosts to leave. A host that was killed never does. */
const HOSTS_EXIT_TIMEOUT_MS = 3000;

/**
 * Marks an interrupted run as stopped or failed in Redis, which makes its robots exit. If a robot won
 * in the meantime, the win stands and the interruption is cleared from `termination`.
 */
export async function storeInterruption(store: RunStore, termination: Termination): Promise<void> {
  const { interruption: reason, timeout, isHopeless } = termination;
  if (reason === undefined) return;
  termination.state = timeout === undefined && !isHopeless ? "stopped" : "failed";
  try {
    const { state } = await store.end(termination.state, { reason });
    termination.state = state;
    if (state === "won") termination.interruption = termination.timeout = undefined;
  } catch {
    // Redis is unavailable. Robots and hosts will exit when their own timeouts expire.
  }
}

/** Verifies the winner's file, and writes run.json and report.html. */
export async function writeResults(
  context: RunContext,
  report: RunReport,
  isHostedHere: (robot: string) => boolean,
  observed: Pick<RunEnding, "tally" | "endedAtMs" | "interruption" | "deletedClaims">,
): Promise<RunOutcome> {
  const { options, config, startedAtMs, rules, directory } = context;
  const { tally } = observed;
  const fileSha256 = await hashWinnerFile(tally, isHostedHere);
  const ending: RunEnding = {
    ...observed,
    run: options.run,
    seed: config.seed,
    robots: config.robots,
    secret: config.secret,
    startedAtMs,
    expectsStop: options.control === true,
    ...(fileSha256 !== undefined && { fileSha256 }),
    ...(options.out !== undefined && { out: options.out }),
  };
  const result = resultOf(ending);
  const problems = problemsOf(ending);
  const fired = Object.fromEntries(rules.map((rule) => [rule, tally.fired.get(rule) ?? 0]));
  const neverFired = rules.filter((rule) => !tally.fired.has(rule));
  await directory.record({ ...runSettings(context), result, problems, fired, neverFired });
  await directory.report(await report.page(result, problems));
  const hasRemoteRobots = [...tally.robots].some(
    ([robot, { generation }]) => generation > 0 && !isHostedHere(robot),
  );
  const isFileRemote = tally.written !== undefined && fileSha256 === undefined;
  const warnings = [...tally.warnings.keys()];
  return {
    result,
    problems,
    warnings,
    hasRemoteRobots,
    isFileRemote,
    directory: directory.path,
    neverFired,
  };
}

/** Renews the expiry of the run's keys, and closes its files, view and Redis connections. */
export async function closeRun(context: RunContext): Promise<void> {
  const { directory, watcher, store, blocking, logFile, logger } = context;
  if (context.options.expectedHosts) {
    // Outlast the hosts. Otherwise, the next Compose command could find their containers still
    // running and not start them again.
    const countHosts = (): Promise<number> => store.redis.hlen(store.keys.hosts).catch(() => 0);
    await pollUntil(HOSTS_EXIT_TIMEOUT_MS, countHosts, (hosts) => hosts === 0);
  }
  try {
    await withDeadline(expireRunKeys(store), EXPIRE_TIMEOUT_MS, "setting the expiry of the keys");
  } catch (error) {
    logger.warn({ event: "key-expiry-failed", error: String(error) });
  }
  await directory.close();
  watcher.close();
  await Promise.all([close(store.redis), close(blocking)]);
  logFile?.close();
}

/**
 * Returns the SHA-256 of the winner's file. If the file cannot be read, returns "missing" when the
 * winner ran on the coordinator's host and `undefined` otherwise.
 */
async function hashWinnerFile(
  tally: RunTally,
  isHostedHere: (robot: string) => boolean,
): Promise<string | undefined> {
  const { written } = tally;
  if (written === undefined) return undefined;
  try {
    return sha256(await readFile(written.path));
  } catch {
    return isHostedHere(written.robot) ? "missing" : undefined;
  }
}
