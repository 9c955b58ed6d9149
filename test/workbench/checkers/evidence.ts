/**
 * Lets tests compare `checkHistory` with an oracle that knows nothing about evidence.
 *
 * @module
 */
import { operationsOf } from "../../../workbench/checkers/history.ts";
import type { HistoryEvent, HistoryVerdict, Verdict } from "../../../workbench/testing/mod.ts";

const KINDS = [
  /"(read|r|get|dequeue)"/,
  /"(write|w|cas|put|append|enqueue|add|transfer)"/,
  /"acquire"/,
  /"release"/,
];

/**
 * Returns the oracle's verdict, or `unknown` if `checkHistory` rightly says that some kind of
 * operation was attempted and never succeeded, or that no update was tested.
 * test/workbench/testing/evidence_slow_test.ts checks when it must.
 */
export function allowingNoEvidence(
  expected: Verdict,
  { anomalies }: HistoryVerdict,
  history: readonly HistoryEvent[],
): Verdict {
  if (expected === true && anomalies[0]?.anomaly === "untested")
    return hasReadAfterUpdate(history) ? true : "unknown";
  if (expected !== true || anomalies[0]?.anomaly !== "never-ok") return expected;
  const has = (type: string, kind: RegExp): boolean =>
    history.some(
      (event) => event.type === type && kind.test(JSON.stringify([event.f, event.value])),
    );
  return KINDS.some((kind) => has("invoke", kind) && !has("ok", kind)) ? "unknown" : true;
}

/** Recognizes the plainest evidence: a read after a write, an enqueue or an add of the same key. */
function hasReadAfterUpdate(history: readonly HistoryEvent[]): boolean {
  const succeeded = operationsOf(history).filter(({ type }) => type === "ok");
  return succeeded.some(
    ({ f, key, argument, invokedAt }) =>
      ["write", "enqueue", "add"].includes(f) &&
      typeof argument === "number" &&
      argument > 0 &&
      succeeded.some(
        (read) =>
          ["read", "dequeue"].includes(read.f) && read.key === key && read.completedAt > invokedAt,
      ),
  );
}
