/**
 * Describes the faults that affected a set of nodes during a time span.
 *
 * @module
 */
import type { FaultEvent } from "../network/fault_schedule.ts";
import { type FaultSpan, faultSpans } from "../record/fault_spans.ts";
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
  { faultEvents, crashes }: RunRecord,
): string[] {
  const descriptions = [
    ...faultSpans(faultEvents, Infinity)
      .filter((fault) => affects(fault, nodes))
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
