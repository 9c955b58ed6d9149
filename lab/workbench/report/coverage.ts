/**
 * Collects the evidence of a run, and finds what it was asked to test but did not. Checkers accept
 * an empty history, so the absence of anomalies alone is not a pass.
 *
 * @module
 */
import { describeRule } from "../../../lib/faults/describe.ts";
import {
  isClockRule,
  isMessageRule,
  isOutageRule,
  isPartitionRule,
  type Rule,
} from "../../../lib/faults/plan.ts";
import { times } from "../../../lib/format.ts";
import { operationsOf, type Verdict } from "../../checkers/history.ts";
import { isAnswered } from "../clients/clients.ts";
import { findEvidenceGaps, type OperationEvidence } from "../history/evidence.ts";
import type { MessageFault } from "../network/workload_traffic.ts";
import { type FaultSpan, faultSpans, holdsUp } from "../record/fault_spans.ts";
import type { FaultEvidence, RunEvidence, RunRecord, TestOutcome } from "../record/record.ts";
import type { Anomaly, Workload } from "../workload.ts";

/** Anomaly name for a run that lacked its operations or faults. */
export const UNTESTED = "untested";

type Hits = Omit<FaultEvidence, "fault">;

/** Returns the reasons why a run without anomalies is inconclusive. */
export function coverageProblems(
  record: RunRecord,
  workload: Workload,
  faults: readonly FaultEvidence[],
): Anomaly[] {
  const reasons = [...operationGaps(record, workload), ...missedFaults(faults).map(formatMissed)];
  return reasons.map((what) => ({ anomaly: UNTESTED, what, events: [] }));
}

/** Returns how often each requested fault hit the workload. */
export function faultEvidence(record: RunRecord): FaultEvidence[] {
  const { nemesis, faults } = record.plan;
  const spans = faultSpans(record.faultEvents, record.endedNs);
  const ofRule = (index?: number): FaultSpan[] => spans.filter(({ event }) => event.rule === index);
  const all = [
    ...[...new Set(nemesis.faults)].map((kind) => ({
      fault: kind,
      ...(kind === "kill" || kind === "pause"
        ? outageHits(
            ofRule().filter((span) => span.kind === kind),
            record,
          )
        : messageHits(kind, record)),
    })),
    ...faults.rules.map((rule, index) => ({
      fault: describeRule(rule),
      ...ruleHits(rule, index, ofRule(index), record),
    })),
  ];
  // A replay asks only whether the saved failure still occurs.
  return record.isReplay ? all.map((each) => ({ ...each, isMissed: false })) : all;
}

/** Describes the faults that hit the workload, such as `kill: hit the workload twice`. */
export function hitLines(faults: readonly FaultEvidence[]): string[] {
  return faults
    .filter(({ hitCount }) => hitCount > 0)
    .map(({ fault, hitCount }) => `${fault}: hit the workload ${times(hitCount)}`);
}

/** Describes the faults that had nothing to act on. */
export function noteLines(faults: readonly FaultEvidence[]): string[] {
  return faults
    .filter(({ hitCount, isMissed }) => hitCount === 0 && !isMissed)
    .map(({ fault, reason }) => `"${fault}" does not apply: ${reason}`);
}

/** The part of a run's result that a test with several seeds combines. */
export interface SeedEvidence {
  readonly valid: Verdict;
  readonly evidence: RunEvidence;
  /** Whether the run is inconclusive only because some fault missed the workload. */
  readonly lacksOnlyHits: boolean;
}

export function seedEvidence({ valid, evidence, problems }: TestOutcome): SeedEvidence {
  const reasons = missedFaults(evidence.faults).map(formatMissed);
  const untested = problems.filter(({ anomaly }) => anomaly === UNTESTED);
  const lacksOnlyHits = untested.length > 0 && untested.every(({ what }) => reasons.includes(what));
  return { valid, evidence, lacksOnlyHits };
}

/**
 * Passes the runs whose missed faults hit the workload with another seed. Otherwise, a test would
 * become less conclusive with every seed that is added.
 */
export function shareHits<Run extends SeedEvidence>(runs: readonly Run[]): Run[] {
  const neverHit = new Set(missedFaults(totalEvidence(runs).faults).map(({ fault }) => fault));
  const isCovered = ({ lacksOnlyHits, evidence }: Run): boolean =>
    lacksOnlyHits && !missedFaults(evidence.faults).some(({ fault }) => neverHit.has(fault));
  return runs.map((run) => (isCovered(run) ? { ...run, valid: true } : run));
}

/** Adds up the evidence of several runs. An error counts in the runs where it was the commonest. */
export function totalEvidence(runs: readonly SeedEvidence[]): RunEvidence {
  const operations = runs.map(({ evidence }) => evidence.operations);
  const count = (name: Exclude<keyof OperationEvidence, "commonestError">): number =>
    sum(operations.map((each) => each[name]));
  const errors = operations.flatMap(({ commonestError }) => commonestError ?? []);
  const [commonestError = null] = [...Map.groupBy(errors, ({ text }) => text)]
    .map(([text, group]) => ({ text, count: sum(group.map((each) => each.count)) }))
    .toSorted((a, b) => b.count - a.count);
  const faults = runs.flatMap(({ evidence }) => evidence.faults);
  return {
    operations: {
      okCount: count("okCount"),
      failCount: count("failCount"),
      indeterminateCount: count("indeterminateCount"),
      commonestError,
    },
    faults: [...Map.groupBy(faults, ({ fault }) => fault)].map(([fault, group]) => {
      const hitCount = sum(group.map((each) => each.hitCount));
      return hitCount > 0 ? { fault, ...hit(hitCount) } : (missedFaults(group)[0] ?? group[0]!);
    }),
  };
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

function missedFaults(faults: readonly FaultEvidence[]): FaultEvidence[] {
  return faults.filter(({ isMissed }) => isMissed);
}

function formatMissed({ fault, reason }: FaultEvidence): string {
  return `the fault "${fault}" never hit the workload: ${reason}`;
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

function ruleHits(rule: Rule, index: number, spans: readonly FaultSpan[], record: RunRecord): Hits {
  const hits = isOutageRule(rule)
    ? outageHits(spans, record)
    : isMessageRule(rule) || isPartitionRule(rule)
      ? messageHits(index, record)
      : firingHits(rule, record.firedCounts[index] ?? 0);
  return hits.hitCount === 0 && (rule.afterMs ?? 0) >= record.plan.timeLimitMs
    ? missed("it starts after --time-limit; raise that limit")
    : hits;
}

/** Counts the hits of a rule that slows a node down or changes its clock. */
function firingHits(rule: Rule, firedCount: number): Hits {
  if (firedCount > 0) return hit(firedCount);
  if (!isClockRule(rule)) return missed(`it affected no message; ${RUN_LONGER}`);
  return missed("no node read its clock while the rule applied; make the rule apply for longer");
}

function messageHits(fault: MessageFault, record: RunRecord): Hits {
  const { plan, peerTraffic } = record;
  const hitCount = record.messageHits.get(fault) ?? 0;
  if (hitCount > 0) return hit(hitCount);
  if (plan.nodes.length === 1) return inapplicable("there is only one node");
  if (peerTraffic === "none") return inapplicable("the nodes sent each other no messages");
  if (peerTraffic === "background")
    return inapplicable("the nodes sent each other only background messages");
  return missed(`it affected none of the workload's messages; ${RUN_LONGER}`);
}

/**
 * Counts the outages after which the node responded to a client. A pause must also have held up an
 * operation, and a killed node must have had one before its restart.
 */
function outageHits(spans: readonly FaultSpan[], { history, nodeOf }: RunRecord): Hits {
  if (spans.length === 0) return missed("it did not occur in time; raise --time-limit");
  const lastAnsweredNs = new Map<string | undefined, number>();
  for (const event of history.filter(isAnswered))
    lastAnsweredNs.set(nodeOf.get(event.process), event.timeNs ?? 0);
  const recovered = spans.filter(
    ({ nodes: [node], toNs }) => (lastAnsweredNs.get(node) ?? -1) >= toNs,
  );
  if (recovered.length === 0) {
    const verb = spans[0]!.kind === "kill" ? "restarted" : "resumed";
    return missed(`no ${verb} node served a request; raise --time-limit or --concurrency`);
  }
  const byNode = Map.groupBy(operationsOf(history), ({ process }) => nodeOf.get(process));
  const hits = recovered.filter((span) => {
    const operations = byNode.get(span.nodes[0]) ?? [];
    if (span.kind === "pause") return holdsUp(span, operations);
    return operations.some(({ invokedNs }) => invokedNs < span.toNs);
  });
  return hits.length > 0
    ? hit(hits.length)
    : missed(`it affected only nodes without requests; ${RUN_LONGER}`);
}

function hit(hitCount: number): Hits {
  return { hitCount, isMissed: false };
}

function missed(reason: string): Hits {
  return { hitCount: 0, isMissed: true, reason };
}

function inapplicable(reason: string): Hits {
  return { hitCount: 0, isMissed: false, reason };
}
