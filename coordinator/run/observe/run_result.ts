/**
 * Computes the result of a run and checks it for problems. Performs no I/O.
 *
 * @module
 */
import type { MessageCounts, RunTally } from "./run_tally.ts";
import type { RunConfig, SecretManifest } from "../../../robots/redis/run_config.ts";

/** The output of `hearsay run --json`. Times are in milliseconds since the run started. */
export interface RunResult {
  readonly run: string;
  readonly seed: string;
  readonly robots: number;
  readonly winner: string | null;
  readonly file: string | null;
  readonly bytes: number | null;
  readonly sha256: string | null;
  readonly elapsedMs: number;
  /** Time until all of the initial robots knew the whole secret, or null if that never happened. */
  readonly convergedMs: number | null;
  readonly messages: MessageCounts;
  /** Number of sent messages that carried words of the secret. */
  readonly payloadMessages: number;
  readonly ticks: number;
  readonly restarts: number;
  readonly violations: number;
  readonly quarantined: number;
  readonly claims: number;
}

export interface RunEnding {
  readonly run: string;
  readonly seed: string;
  readonly robots: number;
  readonly secret: SecretManifest;
  readonly tally: RunTally;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  /** Why the run ended early, such as a timeout, signal or stop command. */
  readonly interruption?: string;
  /** Number of times fault injection deleted the winner key. @default 0 */
  readonly deletedClaims?: number;
  /** The `--out` path. The file is written only if the winning robot runs on this machine. */
  readonly out?: string;
  /** SHA-256 of the result file, or `undefined` if the file is on another machine. */
  readonly fileSha256?: string;
}

export function resultOf(ending: RunEnding): RunResult {
  const { run, seed, robots, tally, startedAtMs, endedAtMs } = ending;
  const { written, convergedAtMs } = tally;
  return {
    run,
    seed,
    robots,
    winner: tally.winner ?? null,
    file: written?.path ?? null,
    bytes: written?.bytes ?? null,
    sha256: ending.fileSha256 ?? written?.sha256 ?? null,
    elapsedMs: Math.round(endedAtMs - startedAtMs),
    convergedMs: convergedAtMs === undefined ? null : Math.round(convergedAtMs - startedAtMs),
    messages: { ...tally.messages },
    payloadMessages: tally.payloadMessages,
    ticks: tally.ticks,
    restarts: tally.restarts,
    violations: tally.violations,
    quarantined: tally.quarantined,
    claims: tally.claims,
  };
}

/**
 * Explains why a run timed out. If a robot won but could not finish, the explanation includes the
 * reason that the robot reported.
 */
export function explainTimeout(
  tally: RunTally,
  slots: readonly string[],
  { timeoutMs, robots }: Pick<RunConfig, "timeoutMs" | "robots">,
): string {
  const prefix = `timed out after ${timeoutMs} ms`;
  if (tally.winner !== undefined) {
    const reason = tally.robots.get(tally.winner)?.blockedReason || "did not finish";
    return `${prefix}: ${tally.winner} won but ${reason}`;
  }
  for (const [name, { blockedReason }] of tally.robots) {
    if (blockedReason) return `${prefix}: ${name} ${blockedReason}`;
  }
  const complete = tally.completeAmong(slots);
  return `no winner within ${timeoutMs} ms: ${complete} of ${robots} robots knew every word`;
}

/** Lists the problems of a finished run, most important first. An empty list means success. */
export function problemsOf(ending: RunEnding): string[] {
  const { tally, secret, interruption, fileSha256 } = ending;
  const problems: string[] = [];
  if (interruption !== undefined) problems.push(interruption);
  if (tally.claims > 1 + (ending.deletedClaims ?? 0))
    problems.push(`${tally.claims} robots claimed to be the winner`);
  const { written } = tally;
  if (written === undefined) {
    if (interruption === undefined) problems.push("no robot wrote the file");
  } else {
    const found = fileSha256 ?? written.sha256;
    if (found !== secret.sha256) {
      problems.push(`${written.path} has sha256 ${found}, expected ${secret.sha256}`);
    }
    if (ending.out !== undefined && ending.out !== written.path) {
      const host = tally.robots.get(written.robot)?.host ?? "elsewhere";
      problems.push(
        `${ending.out} was not written because the winner is not hosted by this process; the result is in ${written.path} on host ${host}`,
      );
    }
  }
  if (tally.violations > 0) {
    const last = tally.violationReasons.at(-1);
    problems.push(`${tally.violations} invariant violation(s), most recently: ${last}`);
  }
  return problems;
}
