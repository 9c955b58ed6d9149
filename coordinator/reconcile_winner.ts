/**
 * Reconciles the three records of a win at the end of a run: the events, the winner key and the
 * outcome in the run's hash. A failover or restart of Redis can lose any of them.
 *
 * @module
 */
import { robotId } from "../lib/ids.ts";
import { monotonicNowMs } from "../lib/platform/clock.ts";
import { retryFor } from "../lib/platform/deadline.ts";
import { FAILOVER_GRACE_MS } from "../robots/redis/replication.ts";
import type { RunStore, StoredWin } from "../robots/redis/run_store.ts";
import { claimWinner, readWinner } from "../robots/redis/winner_key.ts";
import type { RunTally, WrittenFile } from "./progress/run_tally.ts";

/**
 * Adds the winner stored in Redis to `tally`, and writes back what Redis has lost. If the records
 * name different robots, the tally counts each as a claimant, which fails the run. Call it only for
 * a run that was won. If Redis stays unavailable, the events alone decide.
 *
 * @param isReplicated Whether to wait for a failover to finish if Redis is unavailable.
 */
export async function reconcileWinner(
  store: RunStore,
  tally: RunTally,
  isReplicated: boolean,
): Promise<void> {
  await retryFor(isReplicated ? FAILOVER_GRACE_MS : 0, () => reconcile(store, tally)).catch(
    () => {},
  );
}

/**
 * Claims the winner key on behalf of the robot that wrote the file, which may have exited. Returns
 * the file if that robot now holds the key.
 */
export async function restoreClaim(
  store: RunStore,
  tally: RunTally,
): Promise<WrittenFile | undefined> {
  const { written } = tally;
  if (written === undefined) return undefined;
  const generation = tally.processOf(written.robot)?.generation ?? 0;
  const claim = { claimant: robotId(written.robot), generation, digest: written.sha256 };
  return (await claimWinner(store.redis, store.keys, claim)) === "lost" ? undefined : written;
}

/** Ends the run on behalf of the robot that wrote the file. */
export async function restoreOutcome(store: RunStore, written: WrittenFile): Promise<void> {
  const { robot, host, path, bytes, sha256 } = written;
  const fields = { winner: robot, host, file: path, bytes, sha256 };
  if (!(await store.end("won", fields)).changed) await store.correctOutcome(fields);
}

/** Adds the win in the run's hash to `tally`, unless the events have already reported it. */
export function applyWin(tally: RunTally, win: StoredWin | undefined): void {
  if (win === undefined || win.robot === tally.written?.robot) return;
  const atMs = monotonicNowMs();
  tally.apply({ kind: "winner", robot: win.robot, atMs });
  tally.apply({ kind: "written", ...win, atMs });
}

async function reconcile(store: RunStore, tally: RunTally): Promise<void> {
  const [run, claim, isReplaced] = await Promise.all([
    store.describe(),
    readWinner(store.redis, store.keys),
    store.isReplaced(),
  ]);
  // Do not re-create the keys of a run that has been cleaned, or touch those of a newer run.
  if (run === undefined || isReplaced) return;
  if (claim !== undefined)
    tally.apply({ kind: "winner", robot: claim.claimant, atMs: monotonicNowMs() });
  applyWin(tally, run.win);
  if (claim !== undefined && run.win !== undefined) return;
  const written = await restoreClaim(store, tally);
  if (written !== undefined) await restoreOutcome(store, written);
}
