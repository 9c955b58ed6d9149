/**
 * Counts the successes of each kind of operation, like Jepsen's `stats`: a kind without any success
 * was not tested, so it counts as a failure.
 *
 * @module
 */
import type { Completion, HistoryEvent, Verdict } from "./history.ts";

/** Completed operations. What never ended is not counted. */
export interface OutcomeCounts {
  readonly count: number;
  readonly okCount: number;
  readonly failCount: number;
  readonly infoCount: number;
  readonly valid: Verdict;
}

export interface Stats extends OutcomeCounts {
  /** By function, sorted by name. Includes those that are not judged. */
  readonly byF: ReadonlyMap<string, OutcomeCounts>;
}

/**
 * Counts completions.
 *
 * @param unjudged Kinds that need not succeed, as Jepsen's kafka test leaves out `crash`.
 */
export function stats(history: readonly HistoryEvent[], unjudged: readonly string[] = []): Stats {
  const tallies = new Map<string, Tally>();
  for (const { f, type } of history) {
    if (type === "invoke") continue;
    const tally = tallies.get(f) ?? { ok: 0, fail: 0, info: 0 };
    tallies.set(f, tally);
    tally[type] += 1;
  }
  const all: Tally = { ok: 0, fail: 0, info: 0 };
  for (const { ok, fail, info } of tallies.values()) {
    all.ok += ok;
    all.fail += fail;
    all.info += info;
  }
  const names = [...tallies.keys()].toSorted();
  const byF = new Map(names.map((f) => [f, countsOf(tallies.get(f)!)]));
  const valid = names.every((f) => unjudged.includes(f) || byF.get(f)!.okCount > 0);
  return { ...countsOf(all), valid, byF };
}

type Tally = Record<Completion, number>;

function countsOf({ ok, fail, info }: Tally): OutcomeCounts {
  return {
    count: ok + fail + info,
    okCount: ok,
    failCount: fail,
    infoCount: info,
    valid: ok > 0,
  };
}
