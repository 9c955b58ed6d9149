/**
 * Checks committed offsets, which Jepsen ignores. Needs two extra operations in the history:
 * `commit_offsets`, which takes `{key: offset}`, and `list_committed_offsets`, which takes keys and
 * returns `{key: offset}`.
 *
 * @module
 */
import type { JsonNumber } from "../../../lib/json.ts";
import type { ProcessId } from "../history.ts";
import type { LogFindings } from "./findings.ts";
import type { LogOperation } from "./operations.ts";

const NOTHING_COMMITTED = -1;

/** An offset that later listings must not fall below, unless a lower commit has replaced it. */
interface Floor {
  readonly offset: JsonNumber;
  /** History index of the commit or listing that established the offset. */
  readonly at: number;
  /** A commit that completed before this history index cannot be the latest. */
  readonly since: number;
}

/** The state of one key at a point in the history. */
interface KeyCommits {
  /**
   * For each offset, the first invocation and the last completion of its commits. An indeterminate
   * commit may take effect at any later time, so it never completes.
   */
  readonly spans: Map<JsonNumber, { readonly invokedAt: number; readonly doneAt: number }>;
  acknowledged: Floor | undefined;
  readonly lastListed: Map<ProcessId, Floor>;
}

/**
 * Reports these anomalies:
 * - `committed-backwards`: a listing shows a lower offset than one that was acknowledged, or than
 *   the same process listed last. A server may keep either the highest or the latest offset, so the
 *   lower offset is accepted if it could be the latest commit.
 * - `committed-unsent`: a listing shows an offset that no commit carried, or only failed ones.
 *   Many servers list 0 for a key without commits, so 0 needs none.
 */
export function checkCommits(operations: readonly LogOperation[], findings: LogFindings): void {
  const keys = new Map<string, KeyCommits>();
  const stateOf = (key: string): KeyCommits =>
    keys.getOrInsertComputed(key, () => ({
      spans: new Map(),
      acknowledged: undefined,
      lastListed: new Map(),
    }));
  const floorsAtInvocation = new Map<LogOperation, Map<string, Floor | undefined>>();
  const events = operations
    .filter(({ type, committed, listed }) => type !== "fail" && (committed ?? listed) !== undefined)
    .flatMap((operation) => [
      { operation, at: operation.invokedAt },
      ...(operation.type === "ok" ? [{ operation, at: operation.completedAt }] : []),
    ])
    .toSorted((a, b) => a.at - b.at);
  for (const { operation, at } of events) {
    const { committed = [], listed, listedKeys, invokedAt } = operation;
    for (const [key, offset] of committed) recordCommit(stateOf(key), operation, offset, at);
    if (listed === undefined) continue;
    if (at === invokedAt) {
      const all = [...listedKeys, ...listed.keys()];
      floorsAtInvocation.set(
        operation,
        new Map(all.map((key) => [key, stateOf(key).acknowledged])),
      );
      continue;
    }
    for (const [key, acknowledged] of floorsAtInvocation.get(operation)!) {
      const { spans, lastListed } = stateOf(key);
      const offset = listed.get(key) ?? NOTHING_COMMITTED;
      const span = spans.get(offset);
      const floor = [acknowledged, lastListed.get(operation.process)].find(
        (each) => each !== undefined && offset < each.offset && (span?.doneAt ?? -1) < each.since,
      );
      if (floor !== undefined)
        findings.add("committed-backwards", () => ({
          key,
          operations: [floor.at, at],
          offsets: [floor.offset, offset],
        }));
      else if (span === undefined && offset !== 0 && offset !== NOTHING_COMMITTED)
        findings.add("committed-unsent", () => ({ key, operations: [at], offsets: [offset] }));
      if (span === undefined || offset <= 0) lastListed.delete(operation.process);
      else lastListed.set(operation.process, { offset, at, since: span.invokedAt });
    }
  }
}

/** Applies the invocation or the acknowledgment of a commit, whichever is at history index `at`. */
function recordCommit(
  state: KeyCommits,
  { type, invokedAt, completedAt }: LogOperation,
  offset: JsonNumber,
  at: number,
): void {
  if (at === invokedAt) {
    const span = state.spans.get(offset);
    state.spans.set(offset, {
      invokedAt: span?.invokedAt ?? invokedAt,
      doneAt: Math.max(span?.doneAt ?? -1, type === "ok" ? completedAt : Infinity),
    });
    return;
  }
  const before = state.acknowledged;
  const highest = before !== undefined && before.offset >= offset ? before : { offset, at };
  state.acknowledged = { ...highest, since: Math.max(before?.since ?? -1, invokedAt) };
}
