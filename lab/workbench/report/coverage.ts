/**
 * Finds what a run was asked to test but did not. Checkers accept an empty history, so the absence
 * of anomalies alone is not a pass.
 *
 * @module
 */
import { describeRule } from "../../../lib/faults/describe.ts";
import { isClockRule, isOutageRule, isPartitionRule, type Rule } from "../../../lib/faults/plan.ts";
import { isAnswered } from "../clients/clients.ts";
import type { NemesisKind } from "../plan.ts";
import { type FaultSpan, faultSpans } from "../record/fault_spans.ts";
import type { RunRecord, UnexercisedFault } from "../record/record.ts";
import type { Anomaly } from "../workload.ts";

/** Anomaly name for a run that lacked its operations or faults. */
export const UNTESTED = "untested";

type Reason = Omit<UnexercisedFault, "fault">;

/**
 * Returns the reasons why a run without anomalies is inconclusive.
 *
 * @param unchecked Names of operations that the workload's checker ignores.
 */
export function coverageProblems(
  { plan, history, idleRules }: RunRecord,
  unchecked: readonly string[],
  unexercised: readonly UnexercisedFault[] = [],
): Anomaly[] {
  const reasons = idleRules
    .filter(({ afterMs = 0 }) => afterMs >= plan.timeLimitMs)
    .map((rule) => `this fault starts after --time-limit and never fired: ${describeRule(rule)}`);
  if (plan.checkMode === "strict" && reasons.length === 0)
    reasons.push(
      ...unexercised.filter(({ isWarningOnly }) => !isWarningOnly).map(formatUnexercised),
    );
  const hasOperations = history.some(
    ({ type, f, final }) => type === "ok" && final !== true && !unchecked.includes(f),
  );
  if (!hasOperations)
    reasons.unshift("no operation succeeded in the main phase; check --rate and --time-limit");
  return reasons.map((what) => ({ anomaly: UNTESTED, what, events: [] }));
}

/**
 * Returns the requested faults that a run did not test. A partition must drop a message, and a node
 * that is killed or paused must respond to a client afterward. Any other rule must fire.
 */
export function unexercisedFaults(record: RunRecord): UnexercisedFault[] {
  const { nemesis, faults } = record.plan;
  const spans = faultSpans(record.faultEvents, record.endedNs);
  const ofRule = (index?: number): FaultSpan[] => spans.filter(({ event }) => event.rule === index);
  const checked = [
    ...[...new Set(nemesis.faults)].map(
      (kind) => [kind, checkNemesis(kind, ofRule(), record)] as const,
    ),
    ...faults.rules.map(
      (rule, index) => [describeRule(rule), checkRule(rule, ofRule(index), record)] as const,
    ),
  ];
  return checked.flatMap(([fault, reason]) => (reason === undefined ? [] : [{ fault, ...reason }]));
}

export function formatUnexercised({ fault, reason }: UnexercisedFault): string {
  return `the fault "${fault}" was not exercised: ${reason}`;
}

function checkNemesis(
  kind: NemesisKind,
  spans: readonly FaultSpan[],
  record: RunRecord,
): Reason | undefined {
  if (kind === "kill" || kind === "pause")
    return checkOutages(
      spans.filter((span) => span.kind === kind),
      record,
    );
  const cuts = spans.filter(
    ({ event }) => event.f === "cut" && (event.isOneWay === true) === (kind === "one-way"),
  );
  const effective = spans.filter(
    ({ event }) => event.f === "cut" && !record.idlePartitions.includes(event),
  );
  if (cuts.some((span) => effective.includes(span))) return undefined;
  // The only node that a one-way partition mutes may be down, through no mistake of the user.
  const idle = explainIdlePartition(cuts, record);
  return cuts.length > 0 && effective.length > 0 ? { ...idle, isWarningOnly: true } : idle;
}

function checkRule(rule: Rule, spans: readonly FaultSpan[], record: RunRecord): Reason | undefined {
  if (isOutageRule(rule)) return checkOutages(spans, record);
  if (!record.idleRules.includes(rule)) return undefined;
  if (isPartitionRule(rule)) return explainIdlePartition(spans, record);
  if (isClockRule(rule)) return missed("no node read its clock while the rule applied");
  return missed(record.hasPeerTraffic ? "it affected no message" : NO_PEER_TRAFFIC);
}

function explainIdlePartition(
  spans: readonly FaultSpan[],
  { plan, hasPeerTraffic }: RunRecord,
): Reason {
  if (plan.nodes.length === 1) return missed("a single node cannot be partitioned");
  if (spans.length === 0) return missed(NOT_STARTED);
  return hasPeerTraffic
    ? missed("it dropped no message")
    : { reason: NO_PEER_TRAFFIC, isWarningOnly: true };
}

function checkOutages(
  spans: readonly FaultSpan[],
  { history, nodeOf }: RunRecord,
): Reason | undefined {
  if (spans.length === 0) return missed(NOT_STARTED);
  const lastAnsweredNs = new Map<string | undefined, number>();
  for (const event of history.filter(isAnswered))
    lastAnsweredNs.set(nodeOf.get(event.process), event.timeNs ?? 0);
  if (spans.some(({ nodes: [node], toNs }) => (lastAnsweredNs.get(node) ?? -1) >= toNs))
    return undefined;
  return missed(`no ${spans[0]!.kind === "kill" ? "restarted" : "resumed"} node served a request`);
}

const NO_PEER_TRAFFIC = "the nodes sent each other no messages";
const NOT_STARTED = "it did not occur within the time limit";

function missed(reason: string): Reason {
  return { reason, isWarningOnly: false };
}
