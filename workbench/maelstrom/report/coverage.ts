/**
 * Collects the evidence of a run, and finds what it was asked to test but did not. Checkers accept
 * an empty history, so the absence of anomalies alone is not a pass.
 *
 * @module
 */
import { describeRule } from "../../../lib/faults/describe.ts";
import { MESSAGE_RULES } from "../../../lib/faults/message_rules.ts";
import {
  isClockRule,
  isMessageRule,
  isOutageRule,
  isPartitionRule,
  type Rule,
} from "../../../lib/faults/plan.ts";
import { pluralize } from "../../../lib/format.ts";
import type { Verdict } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import { NS_PER_MS } from "../../clock/clock.ts";
import { isAnswered } from "../clients/clients.ts";
import {
  findEvidenceGaps,
  type OperationEvidence,
  operationEvidence,
} from "../history/evidence.ts";
import type { FaultId } from "../network/fault_schedule.ts";
import { type FaultSpan, faultSpans } from "../record/fault_spans.ts";
import type { FaultEvidence, RunEvidence, RunRecord, TestOutcome } from "../record/record.ts";
import type { Anomaly, Workload } from "../workload.ts";
import { formatMaelstromVerdict } from "./anomaly_text.ts";

/** Anomaly name for a run that lacked its operations or faults. */
export const UNTESTED = "untested";

/** Returns the reasons why a run without anomalies is inconclusive. */
export function coverageProblems(
  record: RunRecord,
  workload: Workload,
  faults: readonly FaultEvidence[],
): Anomaly[] {
  const reasons = [
    ...operationGaps(record, workload),
    ...untestedFaults(faults).map(formatUntested),
  ];
  return reasons.map((what) => ({ anomaly: UNTESTED, what, events: [] }));
}

/** Counts the outcomes of a run's operations and the effects of its faults. */
export function runEvidence(record: RunRecord): RunEvidence {
  const { plan, history, nodeMessageCount, abortReason } = record;
  // The partition of a single node cuts no link.
  const events = record.faultEvents.filter(({ cuts }) => cuts?.length !== 0);
  const spans = Map.groupBy(faultSpans(events, record.endedNs), faultOf);
  // A replay takes its nemesis events from the saved test instead of the plan.
  const ids = new Set([...plan.nemesis.faults, ...plan.faults.rules.keys(), ...spans.keys()]);
  const byError = Map.groupBy(history, ({ error }) => (isList(error) ? error[0] : error));
  return {
    operations: operationEvidence(history),
    errors: [...byError.values()]
      .flatMap((group) => operationEvidence(group).commonestError ?? [])
      .toSorted((a, b) => b.count - a.count),
    nodeMessageCount,
    faults: [...ids]
      .map((id) => faultEvidence(id, spans.get(id) ?? [], record))
      .filter(({ firedCount }) => abortReason === undefined || firedCount > 0),
  };
}

/** Describes the faults that had nothing to act on. */
export function noteLines(faults: readonly FaultEvidence[]): string[] {
  return faults
    .filter(({ reason, isUntested }) => reason !== undefined && !isUntested)
    .map(({ fault, reason }) => `"${fault}" does not apply: ${reason}`);
}

/** The part of a run's result that a test with several seeds combines. */
export interface SeedEvidence {
  readonly valid: Verdict;
  /** Maelstrom's verdict, if it differs from `valid`. */
  readonly maelstromVerdict?: Verdict | undefined;
  readonly evidence: RunEvidence;
  /** Whether the run is inconclusive only because it did not test some fault. */
  readonly lacksOnlyFaults: boolean;
}

export function seedEvidence(outcome: TestOutcome): SeedEvidence {
  const { valid, maelstromVerdict, evidence, problems } = outcome;
  const reasons = untestedFaults(evidence.faults).map(formatUntested);
  const untested = problems.filter(({ anomaly }) => anomaly === UNTESTED);
  const lacksOnlyFaults =
    untested.length > 0 && untested.every(({ what }) => reasons.includes(what));
  return { valid, maelstromVerdict, evidence, lacksOnlyFaults };
}

/**
 * Passes the runs whose untested faults were tested with another seed. Otherwise, a test would
 * become less conclusive with every seed that is added.
 */
export function combineSeeds<Run extends SeedEvidence>(runs: readonly Run[]): Run[] {
  const neverTested = new Set(untestedFaults(totalEvidence(runs).faults).map(({ fault }) => fault));
  const isCovered = ({ lacksOnlyFaults, evidence }: Run): boolean =>
    lacksOnlyFaults && !untestedFaults(evidence.faults).some(({ fault }) => neverTested.has(fault));
  return runs.map((run) => (isCovered(run) ? { ...run, valid: true } : run));
}

/** Returns one sentence for each verdict of Maelstrom that differs from that of some seeds. */
export function maelstromNotes(runs: readonly SeedEvidence[]): string[] {
  return [...Map.groupBy(runs, ({ maelstromVerdict }) => maelstromVerdict)].flatMap(
    ([verdict, { length }]) =>
      verdict === undefined ? [] : formatMaelstromVerdict(verdict, pluralize(length, "run")),
  );
}

/** Adds up the evidence of several runs. */
export function totalEvidence(runs: readonly SeedEvidence[]): RunEvidence {
  const operations = runs.map(({ evidence }) => evidence.operations);
  const count = (name: Exclude<keyof OperationEvidence, "commonestError">): number =>
    sum(operations.map((each) => each[name]));
  const allErrors = runs.flatMap(({ evidence }) => evidence.errors);
  const errors = [...Map.groupBy(allErrors, ({ text }) => text)]
    .map(([text, group]) => ({ text, count: sum(group.map((each) => each.count)) }))
    .toSorted((a, b) => b.count - a.count);
  const faults = runs.flatMap(({ evidence }) => evidence.faults);
  return {
    operations: {
      okCount: count("okCount"),
      failCount: count("failCount"),
      indeterminateCount: count("indeterminateCount"),
      commonestError: errors[0] ?? null,
    },
    errors,
    nodeMessageCount: sum(runs.map(({ evidence }) => evidence.nodeMessageCount)),
    faults: [...Map.groupBy(faults, ({ fault }) => fault).values()].map((group) => ({
      ...(group.find(({ reason }) => reason === undefined) ??
        untestedFaults(group)[0] ??
        group[0]!),
      firedCount: sum(group.map((each) => each.firedCount)),
      affectedCount: sum(group.map((each) => each.affectedCount)),
      longestOutageMs: group.reduce((ms, each) => Math.max(ms, each.longestOutageMs), 0),
    })),
  };
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

function untestedFaults(faults: readonly FaultEvidence[]): FaultEvidence[] {
  return faults.filter(({ isUntested }) => isUntested);
}

function formatUntested({ fault, reason }: FaultEvidence): string {
  return `the fault "${fault}" was not tested: ${reason}`;
}

const RUN_LONGER = "raise --time-limit or --rate";

function operationGaps({ history, isReplay }: RunRecord, workload: Workload): string[] {
  const { unchecked = [] } = workload;
  const hasOperations = history.some(
    ({ type, f, final }) => type === "ok" && final !== true && !unchecked.includes(f),
  );
  if (!hasOperations)
    return ["no operation succeeded in the main phase; check --rate and --time-limit"];
  const { problems, absent } = findEvidenceGaps(history, (part) => workload.check(part).valid);
  return [
    ...problems.map(({ what }) => what),
    ...(isReplay ? [] : absent).map((kind) => `the clients attempted no ${kind}; ${RUN_LONGER}`),
  ];
}

function faultOf({ kind, event: { rule, isOneWay } }: FaultSpan): FaultId {
  if (kind !== "cut") return rule ?? kind;
  return rule ?? (isOneWay === true ? "one-way" : "partition");
}

function faultEvidence(id: FaultId, spans: readonly FaultSpan[], record: RunRecord): FaultEvidence {
  const rule = typeof id === "number" ? record.plan.faults.rules[id] : undefined;
  // A flapping partition heals many times within its span, which is therefore not one outage.
  const outages = rule?.kind === "flapping" ? [] : spans;
  const firedCount =
    typeof id === "number" && outages.length === 0
      ? (record.firedCounts[id] ?? 0)
      : new Set(outages.map(({ event }) => event)).size;
  const facts = {
    fault: rule === undefined ? String(id) : describeRule(rule),
    firedCount,
    longestOutageMs:
      outages.reduce((ns, { fromNs, toNs }) => Math.max(ns, toNs - fromNs), 0) / NS_PER_MS,
    effect: effectOf(id, rule),
    affectedCount: record.affectedCounts.get(id) ?? 0,
    isUntested: false,
  };
  // A replay asks only whether the saved failure still occurs.
  if (record.isReplay) return facts;
  const untested = (reason: string): FaultEvidence => ({ ...facts, isUntested: true, reason });
  if (firedCount === 0 && (rule?.afterMs ?? 0) >= record.plan.timeLimitMs)
    return untested("it starts after --time-limit; raise that limit");
  if (id === "kill" || id === "pause" || (rule !== undefined && isOutageRule(rule))) {
    const reason = recoveryGap(spans, record);
    return reason === undefined ? facts : untested(reason);
  }
  if ((facts.effect === null ? firedCount : facts.affectedCount) > 0) return facts;
  if (rule !== undefined && isClockRule(rule))
    return untested(
      "no node read its clock while the rule applied; make the rule apply for longer",
    );
  if (facts.effect === null || record.hasPeerTraffic)
    return untested(`it affected no message; ${RUN_LONGER}`);
  if (record.plan.nodes.length === 1) return { ...facts, reason: "there is only one node" };
  const when = record.nodeMessageCount > 0 ? " after they had started" : "";
  return { ...facts, reason: `the nodes sent each other no messages${when}` };
}

function effectOf(id: FaultId, rule: Rule | undefined): string | null {
  if ((rule?.kind ?? id) === "pause") return "delayed";
  if (rule === undefined || isPartitionRule(rule) || isOutageRule(rule)) return "dropped";
  if (!isMessageRule(rule)) return null;
  const { fault = "lost" } = MESSAGE_RULES[rule.kind];
  return fault === "lost" ? "dropped" : fault;
}

/** Returns a reason unless some node responded to a client after one of its outages. */
function recoveryGap(
  spans: readonly FaultSpan[],
  { history, nodeOf }: RunRecord,
): string | undefined {
  if (spans.length === 0) return "it did not occur in time; raise --time-limit";
  const lastAnsweredNs = new Map<string | undefined, number>();
  for (const event of history.filter(isAnswered))
    lastAnsweredNs.set(nodeOf.get(event.process), event.timeNs ?? 0);
  if (spans.some(({ nodes: [node], toNs }) => (lastAnsweredNs.get(node) ?? -1) >= toNs))
    return undefined;
  const verb = spans[0]!.kind === "kill" ? "restarted" : "resumed";
  return `no ${verb} node served a request; raise --time-limit or --concurrency`;
}
