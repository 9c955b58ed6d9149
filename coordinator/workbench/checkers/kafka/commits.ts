/**
 * Checks committed offsets, which Jepsen ignores. Needs two extra operations in the history:
 * `commit_offsets`, which takes `{key: offset}`, and `list_committed_offsets`, which takes keys and
 * returns `{key: offset}`.
 *
 * @module
 */
import { greater, type JsonNumber } from "../../../../robots/engine/json.ts";
import type { LogFindings } from "./findings.ts";
import { isTransaction } from "./operations.ts";
import type { LogOperation } from "./operations.ts";

interface Commit {
  readonly offset: JsonNumber;
  readonly invokedAt: number;
  /**
   * Completion index, or Infinity for an indeterminate commit, which may take effect at any later
   * time.
   */
  readonly doneAt: number;
  readonly at: number;
}

/**
 * Reports these anomalies:
 * - `committed-backwards`: a listed offset is below one acknowledged before the listing was
 *   invoked, and no commit of that exact offset explains it. A server may keep either the highest
 *   or the latest offset.
 * - `committed-unsent`: a listed offset exceeds every attempted commit and every observed offset.
 *   Skipped if an indeterminate poll may have read an indeterminate send.
 */
export function checkCommits(operations: readonly LogOperation[], findings: LogFindings): void {
  const listings = operations.filter(({ listed }) => listed !== undefined);
  if (listings.length === 0) return;
  const commits = commitsOf(operations);
  const { observed, uncertain } = highestObservedOffsets(operations);
  for (const { listed, listedKeys, invokedAt, completedAt, at } of listings)
    for (const key of new Set([...listedKeys, ...listed!.keys()])) {
      const offset = listed!.get(key) ?? NOTHING_COMMITTED;
      const keyCommits = commits.get(key);
      const before = keyCommits?.before(invokedAt);
      if (before !== undefined && offset < before.greatest.offset) {
        // A commit is superseded if a later commit completed before the offsets were listed.
        const explained = keyCommits!
          .of(offset)
          .some(
            (commit) => commit.invokedAt < completedAt && commit.doneAt >= before.lastInvokedAt,
          );
        if (!explained)
          findings.add("committed-backwards", () => ({
            key,
            operations: [before.greatest.at, at],
            offsets: [before.greatest.offset, offset],
          }));
      }
      const known = greater(keyCommits?.highestAttempted ?? 0, observed.get(key) ?? 0);
      if (offset > known && !uncertain.has(key))
        findings.add("committed-unsent", () => ({
          key,
          operations: [at],
          offsets: [offset, known],
        }));
    }
}

const NOTHING_COMMITTED = -1;

class Commits {
  readonly #done: Commit[] = [];
  readonly #byOffset = new Map<JsonNumber, Commit[]>();
  /**
   * For each prefix of `#done`, the commit with the highest offset and the latest invocation index.
   */
  readonly #runningMax: { greatest: Commit; lastInvokedAt: number }[] = [];
  highestAttempted: JsonNumber = 0;

  /** Adds a commit. Must be called in completion order. */
  add(commit: Commit): void {
    const { offset, invokedAt, doneAt } = commit;
    this.highestAttempted = greater(this.highestAttempted, offset);
    this.#byOffset.set(offset, [...(this.#byOffset.get(offset) ?? []), commit]);
    if (doneAt === Infinity) return;
    const { greatest = commit, lastInvokedAt = invokedAt } = this.#runningMax.at(-1) ?? {};
    this.#done.push(commit);
    this.#runningMax.push({
      greatest: greatest.offset >= offset ? greatest : commit,
      lastInvokedAt: Math.max(lastInvokedAt, invokedAt),
    });
  }

  of(offset: JsonNumber): readonly Commit[] {
    return this.#byOffset.get(offset) ?? [];
  }

  /**
   * Returns the highest commit and the latest invocation among commits acknowledged before `at`.
   */
  before(at: number): { greatest: Commit; lastInvokedAt: number } | undefined {
    let [low, high] = [0, this.#done.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#done[middle]!.doneAt < at) low = middle + 1;
      else high = middle;
    }
    return this.#runningMax[low - 1];
  }
}

function commitsOf(operations: readonly LogOperation[]): Map<string, Commits> {
  const commits = new Map<string, Commits>();
  for (const { committed, type, invokedAt, completedAt, at } of operations) {
    if (type === "fail") continue;
    for (const [key, offset] of committed ?? []) {
      const keyCommits = commits.get(key) ?? new Commits();
      keyCommits.add({ offset, invokedAt, doneAt: type === "ok" ? completedAt : Infinity, at });
      commits.set(key, keyCommits);
    }
  }
  return commits;
}

/**
 * Returns the highest observed offset per key, and the keys that may have higher, unobserved
 * offsets.
 */
function highestObservedOffsets(operations: readonly LogOperation[]): {
  observed: ReadonlyMap<string, JsonNumber>;
  uncertain: ReadonlySet<string>;
} {
  const observed = new Map<string, JsonNumber>();
  const indeterminateKeys = new Set<string>();
  let hasIndeterminatePoll = false;
  for (const operation of operations) {
    const { type, sent, polled } = operation;
    for (const [key, messages] of [...sent, ...polled])
      for (const { offset = 0 } of messages)
        observed.set(key, greater(observed.get(key) ?? 0, offset));
    if (type !== "info") continue;
    for (const key of sent.keys()) indeterminateKeys.add(key);
    hasIndeterminatePoll ||= isTransaction(operation) && sent.size === 0;
  }
  return { observed, uncertain: hasIndeterminatePoll ? indeterminateKeys : new Set() };
}
