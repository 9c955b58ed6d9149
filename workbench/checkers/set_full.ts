/**
 * Set checker for the broadcast and g-set workloads, modeled on Jepsen's set-full.
 *
 * An element becomes *known* when its `add` is acknowledged or a read returns it. It is *stable* if
 * the last read contains it. It is *lost* if the last read omits it even though the element was
 * already known. Otherwise, it is classified as *never read*. A stable element is also *stale* if
 * an earlier read omitted it at least 1 ms after it became known.
 *
 * @module
 */
import { type FinalReadGap, findFinalReadGap } from "./final_reads.ts";
import { operationsOf } from "./history.ts";
import type { HistoryEvent, Json, CheckMode, Verdict } from "./history.ts";
import { NANOSECONDS_PER_MS, quantiles } from "./latency.ts";
import type { Quantiles } from "./latency.ts";
import { elementsOf, scanReads, parseRead } from "./set_full_elements.ts";
import type { SetElement, SetRead } from "./set_full_elements.ts";
import { findSetViolations } from "./set_full_strict.ts";
import type { SetViolation } from "./set_full_strict.ts";
import { compareJson, identityOf } from "./json_values.ts";

/** Maximum number of element timelines in the report. The highest-latency elements are shown. */
const ELEMENTS_SHOWN_MAX = 8;

/** The points in the history at which a set element was added, observed and found missing. */
export interface ElementTimeline {
  readonly element: Json;
  /** History index at which the element's `add` operation was invoked. */
  readonly addedAt: number;
  /** History index at which the element was first acknowledged or read. */
  readonly knownAt: number | undefined;
  /** Invocation index of the last read that returned the element. */
  readonly lastPresentAt: number | undefined;
  /** Invocation index of the last read that omitted the element. */
  readonly lastAbsentAt: number | undefined;
  /**
   * Time until the element became permanently visible or, for a lost element, until it disappeared.
   * Measured from the element's first acknowledgment or read, and never negative.
   */
  readonly latencyMs: number;
}

export interface SetFullResult {
  readonly valid: Verdict;
  readonly attemptCount: number;
  readonly stableCount: number;
  readonly lostCount: number;
  readonly lost: readonly Json[];
  readonly neverReadCount: number;
  readonly neverRead: readonly Json[];
  readonly staleCount: number;
  readonly stale: readonly Json[];
  readonly worstStale: readonly ElementTimeline[];
  readonly worstLost: readonly ElementTimeline[];
  readonly stableLatencies: Quantiles | undefined;
  readonly lostLatencies: Quantiles | undefined;
  /** Number of elements that appeared more than once in a read. Not a failure in compat mode. */
  readonly duplicatedCount: number;
  readonly duplicated: readonly { readonly element: Json; readonly count: number }[];
  /** Violations found in strict mode. Always empty in compat mode. */
  readonly breaches: readonly SetViolation[];
  /**
   * In strict mode, the elements that the last read omits and that were acknowledged or first read
   * after it began. The history does not show whether they were kept.
   */
  readonly unconfirmed: readonly ElementTimeline[];
  /** In strict mode, the reason why the reads marked as final do not establish convergence. */
  readonly gap: FinalReadGap | undefined;
}

/**
 * Checks a history of `broadcast` or `add` operations and reads. Returns `unknown` if there are no
 * errors but also no stable elements or, in strict mode, if the last reads prove too little.
 *
 * @throws RangeError if the history is malformed or a successful read does not return an array.
 *
 * @example
 * ```ts
 * import { setFull } from "./set_full.ts";
 * const { valid, lost } = setFull(
 *   [
 *     { process: 0, type: "invoke", f: "broadcast", value: 7 },
 *     { process: 0, type: "ok", f: "broadcast", value: 7 },
 *     { process: 0, type: "invoke", f: "read", value: null },
 *     { process: 0, type: "ok", f: "read", value: [] },
 *   ],
 *   "compat",
 * );
 * console.log(valid, lost); // false [ 7 ]
 * ```
 */
export function setFull(history: readonly HistoryEvent[], mode: CheckMode): SetFullResult {
  const operations = operationsOf(history);
  const adds = operations.filter(({ f }) => f === "broadcast" || f === "add");
  const reads = operations.filter(({ f, type }) => f === "read" && type === "ok").map(parseRead);
  const elements = elementsOf(adds, mode);
  const duplicated = scanReads(elements, reads);
  const sorted = [...elements.values()].toSorted((a, b) => compareJson(a.value, b.value));
  const stable: ElementTimeline[] = [];
  const lost: ElementTimeline[] = [];
  const neverRead: Json[] = [];
  for (const element of sorted) {
    const outcome = classify(element);
    if (outcome === "stable") stable.push(timelineOf(element, element.lastAbsent));
    else if (outcome === "lost") lost.push(timelineOf(element, element.lastPresent));
    else neverRead.push(element.value);
  }
  const stale = stable.filter(({ latencyMs }) => latencyMs > 0);
  const breaches =
    mode === "strict" ? findSetViolations({ adds, reads, elements, duplicated }) : [];
  const unconfirmed = mode === "strict" ? findUnconfirmed(sorted, reads.at(-1)) : [];
  const hasFinalReads = operations.some(({ final }) => final);
  const gap = mode === "strict" && hasFinalReads ? findFinalReadGap(operations) : undefined;
  const isConclusive = stable.length > 0 && unconfirmed.length === 0 && gap === undefined;
  return {
    valid: lost.length > 0 || breaches.length > 0 ? false : isConclusive ? true : "unknown",
    attemptCount: elements.size,
    stableCount: stable.length,
    lostCount: lost.length,
    lost: lost.map(({ element }) => element),
    neverReadCount: neverRead.length,
    neverRead,
    staleCount: stale.length,
    stale: stale.map(({ element }) => element),
    worstStale: worstOf(stale),
    worstLost: worstOf(lost),
    stableLatencies: quantiles(stable.map(({ latencyMs }) => latencyMs)),
    lostLatencies: quantiles(lost.map(({ latencyMs }) => latencyMs)),
    duplicatedCount: duplicated.length,
    duplicated: duplicated.map(({ element, count }) => ({ element, count })),
    breaches,
    unconfirmed,
    gap,
  };
}

function findUnconfirmed(
  elements: readonly SetElement[],
  last: SetRead | undefined,
): ElementTimeline[] {
  const present = new Set(last?.values.map(identityOf));
  const lastReadAt = last?.operation.invokedAt ?? -1;
  return elements
    .filter(({ knownAt }) => knownAt > lastReadAt && knownAt < Infinity)
    .filter(({ value }) => !present.has(identityOf(value)))
    .map((element) => timelineOf(element, undefined));
}

function classify({ knownAt, lastPresent, lastAbsent }: SetElement): "stable" | "lost" | "never" {
  const presentAt = lastPresent?.operation.invokedAt ?? -1;
  const absentAt = lastAbsent?.operation.invokedAt ?? -1;
  if (presentAt > absentAt) return "stable";
  // A read proves that the element was lost only if it started after the element was acknowledged
  // or seen. An earlier read may simply have run before the element was added.
  return absentAt > presentAt && absentAt > knownAt ? "lost" : "never";
}

function timelineOf(element: SetElement, until: SetRead | undefined): ElementTimeline {
  const { value, addedAt, knownAt, knownNs, lastPresent, lastAbsent } = element;
  const waitedNs = until === undefined ? 0 : until.operation.invokedNs + 1 - knownNs;
  return {
    element: value,
    addedAt,
    knownAt: knownAt === Infinity ? undefined : knownAt,
    lastPresentAt: lastPresent?.operation.invokedAt,
    lastAbsentAt: lastAbsent?.operation.invokedAt,
    latencyMs: Math.floor(Math.max(0, waitedNs) / NANOSECONDS_PER_MS),
  };
}

/**
 * Returns the timelines with the highest latency. Ties are listed in reverse input order, as in
 * Jepsen.
 */
function worstOf(timelines: readonly ElementTimeline[]): ElementTimeline[] {
  const ascending = timelines.toSorted((a, b) => a.latencyMs - b.latencyMs);
  return ascending.toReversed().slice(0, ELEMENTS_SHOWN_MAX);
}
