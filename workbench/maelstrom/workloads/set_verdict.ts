/**
 * Builds results and problem descriptions for the broadcast and g-set workloads.
 *
 * @module
 */
import {
  type HistoryEvent,
  type Json,
  type CheckMode,
  type Operation,
  operationsOf,
} from "../../checkers/history.ts";
import { compareJson, identityOf, isList, same } from "../../checkers/json_values.ts";
import { type ElementTimeline, setFull, type SetFullResult } from "../../checkers/set_full.ts";
import type { SetViolation, SetViolationKind } from "../../checkers/set_full_strict.ts";
import type { Anomaly, WorkloadResult } from "../workload.ts";
import {
  PROBLEMS_MAX,
  eventOf,
  eventsOf,
  gapProblem,
  runChecker,
  keyOf,
  limitProblems,
} from "./verdicts.ts";
import { formatProcesses, formatProcessAt } from "./format.ts";
import { quote } from "../../../lib/format.ts";

/** Checks a history of `read` operations and `broadcast` or `add` operations. */
export function checkSet(history: readonly HistoryEvent[], checkMode: CheckMode): WorkloadResult {
  return runChecker(() => {
    const result = setFull(history, checkMode);
    return {
      valid: result.valid,
      results: resultsOf(history, result, checkMode),
      problems: [
        ...lostOf(history, result),
        ...result.breaches.flatMap((violation) => violationProblems(history, violation)),
        ...(result.valid === "unknown" ? reasonsForUnknown(history, result) : []),
      ],
    };
  });
}

/**
 * Checks a history as Jepsen's `set` checker does: the read that completes last must contain every
 * acknowledged element, and only elements that some client tried to add.
 */
export function checkLastRead(
  history: readonly HistoryEvent[],
): Pick<WorkloadResult, "valid" | "problems"> {
  const at = history.findLastIndex(({ f, type }) => f === "read" && type === "ok");
  if (at === -1) return { valid: "unknown", problems: [nothingStable(history)] };
  const added = (outcome: string) =>
    byIdentity(
      history.filter(({ f, type }) => f === "add" && type === outcome).map(({ value }) => value),
    );
  const read = byIdentity(history[at]!.value as readonly Json[]);
  const problems = (
    [
      ["lost", added("ok"), read, "lacks it, although it was acknowledged"],
      ["phantom", read, added("invoke"), DESCRIPTIONS.phantom],
    ] as const
  ).flatMap(([anomaly, elements, allowed, description]) => {
    const wrong = [...elements].filter(([identity]) => !allowed.has(identity));
    const shown = wrong.slice(0, PROBLEMS_MAX).map(([, value]) => ({
      anomaly,
      what: `${quote(value)}: the last read, by ${formatProcessAt(history, at)}, ${description}`,
      events: eventsOf(history, at),
      value,
    }));
    return limitProblems(anomaly, wrong.length, shown);
  });
  return { valid: problems.length === 0, problems };
}

function resultsOf(
  history: readonly HistoryEvent[],
  result: SetFullResult,
  checkMode: CheckMode,
): Json {
  const { stableLatencies, lostLatencies, breaches } = result;
  // Report duplicates only in strict mode. Compat mode matches Jepsen, which never reports them
  // because of a bug (it tests `count < 1` instead of `count > 1`).
  const duplicated = checkMode === "strict" ? result.duplicated : [];
  return {
    "valid?": result.valid,
    "attempt-count": result.attemptCount,
    "stable-count": result.stableCount,
    "lost-count": result.lostCount,
    lost: result.lost,
    "never-read-count": result.neverReadCount,
    "never-read": result.neverRead,
    "stale-count": result.staleCount,
    stale: result.stale,
    "worst-stale": result.worstStale.map((timeline) => staleOf(history, timeline)),
    ...(stableLatencies === undefined ? {} : { "stable-latencies": stableLatencies }),
    ...(lostLatencies === undefined ? {} : { "lost-latencies": lostLatencies }),
    "duplicated-count": duplicated.length,
    duplicated: Object.fromEntries(duplicated.map(({ element, count }) => [keyOf(element), count])),
    ...(breaches.length === 0 ? {} : { breaches: violationsToJson(breaches) }),
  };
}

function staleOf(history: readonly HistoryEvent[], timeline: ElementTimeline): Json {
  const { element, knownAt, lastAbsentAt, latencyMs } = timeline;
  return {
    element,
    outcome: "stable",
    "stable-latency": latencyMs,
    "lost-latency": null,
    known: knownAt === undefined ? null : asAddEvent(eventOf(history, knownAt)),
    "last-absent": lastAbsentAt === undefined ? null : eventOf(history, lastAbsentAt),
  };
}

/** Renames `broadcast` to `add`, as Maelstrom does in its checker input and results. */
function asAddEvent(event: { [key: string]: Json }): Json {
  return event["f"] === "broadcast" ? { ...event, f: "add" } : event;
}

function violationsToJson(breaches: readonly SetViolation[]): Json {
  return Object.fromEntries(
    breaches.map(({ kind, count, shown }) => [
      kind,
      { count, elements: shown.map(({ element }) => element) },
    ]),
  );
}

function lostOf(history: readonly HistoryEvent[], result: SetFullResult): Anomaly[] {
  if (result.lostCount === 0) return [];
  const finals = operationsOf(history).filter(({ final, type }) => final && type === "ok");
  const all = result.worstLost.slice(0, PROBLEMS_MAX).map((timeline) => {
    const { element, addedAt, knownAt, lastPresentAt, lastAbsentAt } = timeline;
    // By definition, a lost element was first acknowledged or read, and was then missing from a
    // later read.
    const known = history[knownAt!]!.f === "read" ? "first read by" : "acknowledged to";
    const seen =
      lastPresentAt === undefined
        ? "never read"
        : `last read by ${formatProcessAt(history, lastPresentAt)}`;
    return {
      anomaly: "lost",
      what:
        `${quote(element)} was ${known} ${formatProcessAt(history, knownAt!)}, ${seen}, and is missing ` +
        `from the read by ${formatProcessAt(history, lastAbsentAt!)}${describeFinalReads(element, finals)}`,
      events: [addedAt, knownAt!, ...(lastPresentAt === undefined ? [] : [lastPresentAt])]
        .concat(eventsOf(history, lastAbsentAt!))
        .toSorted((a, b) => a - b),
      value: element,
    };
  });
  return limitProblems("lost", result.lostCount, all);
}

/** Describes which final reads lack an element. */
function describeFinalReads(element: Json, finals: readonly Operation[]): string {
  const missing = finals.filter(
    ({ value }) => isList(value) && !value.some((item) => same(item, element)),
  );
  if (missing.length === 0) return "";
  if (missing.length === finals.length) return `; missing from all final reads`;
  const readers = formatProcesses(missing.map((read) => read.process).toSorted(compareJson));
  return `; missing from ${missing.length} of ${finals.length} final reads: ${readers}`;
}

/** Description of the offending read for each kind of violation. */
const DESCRIPTIONS: Readonly<Record<SetViolationKind, string>> = {
  duplicated: "contains it more than once",
  phantom: "contains it, but no add had been invoked",
  "failed-yet-read": "contains it, but every attempt to add it failed",
  forgotten: "lacks it, although the same process read it earlier",
  "missing-at-the-end":
    "is a final read and lacks it, although it was already acknowledged or read",
  diverged: "is a final read and lacks it, although another final read contains it",
};

function violationProblems(history: readonly HistoryEvent[], violation: SetViolation): Anomaly[] {
  const { kind, count, shown } = violation;
  const all = shown.slice(0, PROBLEMS_MAX).map(({ element, read, evidence = -1 }) => {
    const added = history.findIndex(
      ({ type, f, value }) => type === "invoke" && f !== "read" && same(value, element),
    );
    return {
      anomaly: kind,
      what: `${quote(element)}: the read by ${formatProcessAt(history, read)} ${DESCRIPTIONS[kind]}`,
      events: [added, evidence, ...eventsOf(history, read)]
        .filter((at) => at !== -1)
        .toSorted((a, b) => a - b),
      value: element,
    };
  });
  return limitProblems(kind, count, all);
}

function reasonsForUnknown(
  history: readonly HistoryEvent[],
  { stableCount, gap, unconfirmed }: SetFullResult,
): Anomaly[] {
  if (stableCount === 0) return [nothingStable(history)];
  if (gap !== undefined) return [gapProblem(history, gap)];
  const all = unconfirmed.slice(0, PROBLEMS_MAX).map(({ element, knownAt }) => ({
    anomaly: "never-read",
    what: `${quote(element)} was confirmed to ${formatProcessAt(history, knownAt!)}, but no successful read began after that, so it was not checked`,
    events: eventsOf(history, knownAt!),
    value: element,
  }));
  return limitProblems("never-read", unconfirmed.length, all);
}

function nothingStable(history: readonly HistoryEvent[]): Anomaly {
  const count = (predicate: (event: HistoryEvent) => boolean) => history.filter(predicate).length;
  const invoked = count(({ type, f }) => type === "invoke" && f !== "read");
  const acknowledged = count(({ type, f }) => type === "ok" && f !== "read");
  const reads = count(({ type, f }) => type === "ok" && f === "read");
  return {
    anomaly: "nothing-stable",
    what: `no stable elements: ${invoked} adds invoked, ${acknowledged} acknowledged, ${reads} successful reads`,
    events: [],
  };
}

function byIdentity(values: readonly Json[]): Map<number | string, Json> {
  return new Map(values.map((value) => [identityOf(value), value]));
}
