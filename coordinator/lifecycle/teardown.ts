/**
 * Tears down a run: stores its final state, verifies and writes the results, and releases resources.
 *
 * @module
 */
import { pollUntil, withDeadline } from "../../lib/platform/deadline.ts";
import { close } from "../../robots/redis/connect.ts";
import { explainError } from "../../robots/redis/errors.ts";
import { expireRunKeys } from "../../robots/redis/run_keyspace.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { collectResult } from "./collect_result.ts";
import { eraseSecret, eraseWarning, expireSecret } from "../host/erase_secret.ts";
import { keepResults } from "../results/kept_results.ts";
import { isLeaving, type Termination, whileEnding } from "./termination.ts";
import { problemsOf, resultOf, type RunEnding } from "../results/run_result.ts";
import type { RunOutcome } from "../terminal/run_view.ts";
import type { RunReport } from "../results/report.ts";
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
  if (reason === undefined) {
    // Hosts fail a run that has been without a coordinator for too long.
    if (termination.state === "failed")
      termination.interruption = (await store.runFields().catch(() => undefined))?.["reason"];
    return;
  }
  termination.state = timeout === undefined && !isHopeless ? "stopped" : "failed";
  try {
    const { state } = await store.end(termination.state, { reason });
    termination.state = state;
    if (state === "won") termination.interruption = termination.timeout = undefined;
  } catch {
    // Redis is unavailable. Robots and hosts will exit when their own timeouts expire.
  }
}

/** Collects the winner's file, and writes run.json and report.html. */
export async function writeResults(
  context: RunContext,
  termination: Termination,
  report: RunReport,
  isHostedHere: (robot: string) => boolean,
  observed: Pick<RunEnding, "tally" | "endedAtMs" | "interruption" | "deletedClaims">,
): Promise<RunOutcome> {
  const { options, config, startedAtMs, rules, directory } = context;
  const { tally } = observed;
  const { written } = tally;
  // The winner may have been restarted here after it wrote its file on another host.
  const isWinnerHere = written?.host === options.hostName && isHostedHere(written.robot);
  const collected = written && (await collectResult(context, termination, written, isWinnerHere));
  const ending: RunEnding = {
    ...observed,
    run: options.run,
    seed: config.seed,
    robots: config.robots,
    secret: config.secret,
    startedAtMs,
    expectsStop: options.control === true,
    collected,
    isWinnerHere,
  };
  const result = resultOf(ending);
  const problems = problemsOf(ending);
  const fired = Object.fromEntries(rules.map((rule) => [rule, tally.fired.get(rule) ?? 0]));
  const neverFired = rules.filter((rule) => !tally.fired.has(rule));
  const warnings = [...tally.warnings.keys(), ...(collected?.warnings ?? [])];
  const warn = (error: Error): void =>
    void warnings.push(`cannot write to ${directory.path}: ${error.message}`);
  await directory
    .record({ ...runSettings(context), result, problems, fired, neverFired })
    .catch(warn);
  let isReportMissing = false;
  await directory.report(await report.page(result, problems)).catch((error: Error) => {
    isReportMissing = true;
    warn(error);
  });
  if (options.keepResults) {
    await keepResults(context.store, directory.path, result.copy, {
      attempt: (step) => whileEnding(context, termination, step),
      onProgress: (progress) => context.display.note(`storing the results in Redis: ${progress}`),
    }).catch((error: unknown) => {
      problems.push(`cannot keep the results in Redis: ${explainError(error)}`);
    });
  }
  const hasRemoteRobots = [...tally.robots].some(
    ([robot, { generation }]) => generation > 0 && !isHostedHere(robot),
  );
  return {
    result,
    problems,
    warnings,
    hasRemoteRobots,
    isReportMissing,
    directory: directory.path,
    processFaults: [...tally.fired].filter(([rule]) => tally.processFaults.has(rule)),
    neverFired,
  };
}

/**
 * Cleans up the run, unless it is left to another coordinator, and closes the files, view and
 * connections. Returns whether the run is finished.
 */
export async function closeRun(context: RunContext, termination: Termination): Promise<boolean> {
  const { config, directory, display, store, blocking, logFile, logger } = context;
  if (!isLeaving(store, termination)) await cleanUp(context, termination);
  // This is decided last, because a coordinator that is being evicted may lose its files.
  const isFinished = !isLeaving(store, termination);
  const lastStep = (): Promise<void> => (isFinished ? store.finish() : expireSecret(store));
  await whileEnding(context, termination, lastStep).catch((error: unknown) => {
    logger.warn({ event: "run-close-failed", error: String(error) });
    if (config.isSecretHidden && !isFinished) display.note(eraseWarning(store.run, error));
  });
  await (isFinished ? directory.close() : directory.closeEventLog());
  display.close();
  await Promise.all([close(store.redis), close(blocking)]);
  logFile?.close();
  return isFinished;
}

/** Erases a hidden secret and renews the keys' expiry. */
async function cleanUp(context: RunContext, termination: Termination): Promise<void> {
  const { config, display, store, logger } = context;
  if (context.options.expectedHosts) {
    // Outlast the hosts. Otherwise, the next Compose command could find their containers still
    // running and not start them again.
    const countHosts = (): Promise<number> => store.redis.hlen(store.keys.hosts).catch(() => 0);
    await pollUntil(HOSTS_EXIT_TIMEOUT_MS, countHosts, (hosts) => hosts === 0);
  }
  try {
    await whileEnding(context, termination, async () => {
      if (!config.isSecretHidden) return;
      // Redis may have been unavailable when the run ended.
      const { state, interruption: reason } = termination;
      await store.end(
        state === "won" || state === "stopped" ? state : "failed",
        reason ? { reason } : {},
      );
      // The uploaded result stays until the run is marked as finished.
      await eraseSecret(store, { isCanceled: () => true });
    }).catch((error: unknown) => {
      if (config.isSecretHidden) display.note(eraseWarning(store.run, error));
      throw error;
    });
    await withDeadline(expireRunKeys(store), EXPIRE_TIMEOUT_MS, "setting the expiry of the keys");
  } catch (error) {
    logger.warn({ event: "key-expiry-failed", error: String(error) });
  }
}
