/**
 * Counts the outcomes of each type of operation, like Jepsen's `stats` checker. The history is
 * invalid if some type of operation never succeeded, because that type was effectively not tested.
 *
 * @module
 */
import type { CompletionType, HistoryEvent, Verdict } from "./history.ts";

/** Counts of completed operations by outcome. */
export interface OutcomeCounts {
  readonly count: number;
  readonly okCount: number;
  readonly failCount: number;
  readonly infoCount: number;
  readonly valid: Verdict;
}

export interface Stats extends OutcomeCounts {
  /**
   * Outcome counts for each operation name, sorted by name. Includes operations that are not
   * required to succeed.
   */
  readonly byF: ReadonlyMap<string, OutcomeCounts>;
}

/**
 * Counts the completed operations by outcome.
 *
 * @param exempt Names of operations that are not required to succeed, such as `crash` in Jepsen's
 *   Kafka test.
 */
export function stats(history: readonly HistoryEvent[], exempt: readonly string[] = []): Stats {
  const tallies = new Map<string, Tally>();
  for (const { f, type } of history) {
    if (type === "invoke") continue;
    tallies.getOrInsert(f, { ok: 0, fail: 0, info: 0 })[type] += 1;
  }
  const all: Tally = { ok: 0, fail: 0, info: 0 };
  for (const { ok, fail, info } of tallies.values()) {
    all.ok += ok;
    all.fail += fail;
    all.info += info;
  }
  const names = [...tallies.keys()].toSorted();
  const byF = new Map(names.map((f) => [f, countsOf(tallies.get(f)!)]));
  const valid = names.every((f) => exempt.includes(f) || byF.get(f)!.okCount > 0);
  return { ...countsOf(all), valid, byF };
}

type Tally = Record<CompletionType, number>;

function countsOf({ ok, fail, info }: Tally): OutcomeCounts {
  return {
    count: ok + fail + info,
    okCount: ok,
    failCount: fail,
    infoCount: info,
    valid: ok > 0,
  };
}
