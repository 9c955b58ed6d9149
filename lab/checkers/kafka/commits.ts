/**
 * Checks committed offsets, which Jepsen ignores. Needs two extra operations in the history:
 * `commit_offsets`, which takes `{key: offset}`, and `list_committed_offsets`, which takes keys and
 * returns `{key: offset}`.
 *
 * @module
 */
import { greater, type JsonNumber } from "../../../lib/json.ts";
import type { LogFindings } from "./findings.ts";
import { isTransaction } from "./operations.ts";
import type { LogOperation } from "./operations.ts";

interface Commit {
  readonly offset: JsonNumber;
  readonly invokedAt: number;
  /**
   * History index at which the commit completed. It is Infinity if the outcome is unknown, because
   * such a commit may take effect at any later time.
   */
  readonly doneAt: number;
  readonly at: number;
}

/**
 * Reports these anomalies:
 * - `committed-backwards`: `list_committed_offsets` returned a lower offset than one already
 *   committed. A server may keep either the highest or the latest offset, so the lower offset is
 *   accepted if it could be the latest commit.
 * - `committed-unsent`: `list_committed_offsets` returned a higher offset than any client observed
 *   or tried to commit. The offset is accepted if a send and a poll both have unknown outcomes,
 *   because the log may then be longer than observed.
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
        // A lower offset is valid if its commit could be the most recent. That is impossible if
        // another commit ran entirely between that commit and this request.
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
  readonly #acknowledged: Commit[] = [];
  readonly #byOffset = new Map<JsonNumber, Commit[]>();
  /** Prefix maximums of `#acknowledged`: the highest commit and the latest invocation so far. */
  readonly #runningMax: { greatest: Commit; lastInvokedAt: number }[] = [];
  highestAttempted: JsonNumber = 0;

  /** Records a commit. Commits must be added in the order in which they completed. */
  add(commit: Commit): void {
    const { offset, invokedAt, doneAt } = commit;
    this.highestAttempted = greater(this.highestAttempted, offset);
    this.#byOffset.set(offset, [...(this.#byOffset.get(offset) ?? []), commit]);
    if (doneAt === Infinity) return;
    const { greatest = commit, lastInvokedAt = invokedAt } = this.#runningMax.at(-1) ?? {};
    this.#acknowledged.push(commit);
    this.#runningMax.push({
      greatest: greatest.offset >= offset ? greatest : commit,
      lastInvokedAt: Math.max(lastInvokedAt, invokedAt),
    });
  }

  of(offset: JsonNumber): readonly Commit[] {
    return this.#byOffset.get(offset) ?? [];
  }

  /**
   * Summarizes the commits acknowledged before the given history index. Returns the commit with the
   * highest offset and the index of the latest invocation.
   */
  before(at: number): { greatest: Commit; lastInvokedAt: number } | undefined {
    let [low, high] = [0, this.#acknowledged.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#acknowledged[middle]!.doneAt < at) low = middle + 1;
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
 * Returns the highest offset that clients observed for each key. Also returns the keys whose logs
 * may extend past that offset.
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
