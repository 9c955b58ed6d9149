/**
 * Describes the faults and stale reads that affected a set of nodes during a time span.
 *
 * @module
 */
import { pluralize } from "../../../lib/format.ts";
import { type Operation, operationsOf } from "../../checkers/history.ts";
import type { FaultEvent } from "../network/fault_schedule.ts";
import { type FaultSpan, faultSpans, holdsUp } from "../record/fault_spans.ts";
import type { RunRecord } from "../record/record.ts";
import { formatTimestamp } from "../../clock/clock.ts";

/** Maximum number of faults to describe. Any others are only counted. */
const FAULTS_SHOWN = 4;

/** An inclusive time range. */
type TimeSpan = Pick<FaultSpan, "fromNs" | "toNs">;

/**
 * Finds the first time that a node was killed within a time span. The result's `toNs` is `Infinity`
 * if the node never restarted.
 */
export function findKill(
  node: string,
  span: TimeSpan,
  faultEvents: readonly FaultEvent[],
): FaultSpan | undefined {
  return faultSpans(faultEvents, Infinity).find(
    ({ kind, fromNs, nodes }) =>
      kind === "kill" && fromNs >= span.fromNs && fromNs <= span.toNs && nodes.includes(node),
  );
}

/**
 * Returns a line that describes the faults affecting the given nodes, or an empty array if there
 * were none. For example: `meanwhile: n0 was killed at 3.200 s, restarted at 4.100 s`.
 */
export function concurrentFaultLines(
  nodes: readonly string[],
  { fromNs, toNs }: TimeSpan,
  { faultEvents, crashes, idlePartitions, firedCounts, history, nodeOf }: RunRecord,
): string[] {
  const byNode = Map.groupBy(operationsOf(history), ({ process }) => nodeOf.get(process));
  const hadEffect = (fault: FaultSpan): boolean => {
    const { kind, event } = fault;
    if (kind === "kill") return true;
    if (kind === "pause") return holdsUp(fault, byNode.get(fault.nodes[0]) ?? []);
    if (event.rule === undefined) return !idlePartitions.includes(event);
    return firedCounts[event.rule] !== 0;
  };
  const descriptions = [
    ...faultSpans(faultEvents, Infinity)
      .filter((fault) => affects(fault, nodes) && hadEffect(fault))
      .map((fault) => ({ atNs: fault.fromNs, what: formatFault(fault) })),
    ...crashes
      .filter(({ node }) => nodes.includes(node))
      .map(({ node, atNs }) => ({ atNs, what: `${node} crashed at ${formatTimestamp(atNs)}` })),
  ]
    .filter(({ atNs }) => atNs >= fromNs && atNs <= toNs)
    .toSorted((a, b) => a.atNs - b.atNs)
    .map(({ what }) => what);
  if (descriptions.length === 0) return [];
  const more = descriptions.length - FAULTS_SHOWN;
  const rest = more > 0 ? `; and ${more} more faults` : "";
  return [`meanwhile: ${descriptions.slice(0, FAULTS_SHOWN).join("; ")}${rest}`];
}

/** Maximum number of stale reads to describe. Any others are only counted. */
const STALE_READS_SHOWN = 3;

/**
 * Describes the old values that `seq-kv` served to the nodes of some operations: during each
 * operation, or earlier if the node had not asked again by its end.
 */
export function staleReadLines(
  operations: readonly Operation[],
  { staleReads, nodeOf }: RunRecord,
): string[] {
  const relevant = staleReads.filter(({ node, atNs, untilNs }) =>
    operations.some(
      ({ process, invokedNs, completedNs }) =>
        nodeOf.get(process) === node &&
        atNs <= completedNs &&
        (atNs >= invokedNs || untilNs > completedNs),
    ),
  );
  if (relevant.length === 0) return [];
  // A node that retries is served the same old value many times, of which the last is shown.
  const repeats = Map.groupBy(relevant, ({ node, key, served }) => `${node} ${key} ${served}`);
  const lines = [...repeats.values()]
    .map((reads) => reads.at(-1)!)
    .toSorted((a, b) => a.atNs - b.atNs)
    .slice(-STALE_READS_SHOWN)
    .map(
      ({ node, atNs, key, served, latest }) =>
        `seq-kv served ${node} an old value of key ${key} at ${formatTimestamp(atNs)}: ${served} instead of ${latest}`,
    );
  const more = repeats.size - lines.length;
  return [
    ...lines,
    ...(more > 0 ? [`and ${pluralize(more, "earlier old value")}`] : []),
    "seq-kv may do so unless the node has just written a new value to it",
  ];
}

function affects({ kind, nodes: targets, event: { cuts } }: FaultSpan, nodes: readonly string[]) {
  // A partition from a fault plan may change over time, so assume that it affects every node.
  if (kind === "cut") return cuts === undefined || cuts.flat().some((node) => nodes.includes(node));
  return targets.some((node) => nodes.includes(node));
}

const VERBS = {
  cut: ["the network was partitioned", "healed"],
  kill: ["was killed", "restarted"],
  pause: ["was paused", "resumed"],
} as const;

function formatFault({ kind, fromNs, toNs, what, nodes }: FaultSpan): string {
  const [startVerb, endVerb] = VERBS[kind];
  const subject = nodes.length === 0 ? "" : `${nodes.join(", ")} `;
  const detail = kind === "cut" ? ` (${what})` : "";
  const end = toNs === Infinity ? "" : `, ${endVerb} at ${formatTimestamp(toNs)}`;
  return `${subject}${startVerb} at ${formatTimestamp(fromNs)}${detail}${end}`;
}
