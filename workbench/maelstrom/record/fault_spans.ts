/**
 * Pairs fault start and end events into time spans.
 *
 * @module
 */
import type { Operation } from "../../checkers/history.ts";
import type { FaultEvent } from "../network/fault_schedule.ts";

export interface FaultSpan {
  readonly kind: "cut" | "kill" | "pause";
  readonly fromNs: number;
  readonly toNs: number;
  readonly what: string;
  /** Killed or paused nodes. Empty for a partition. */
  readonly nodes: readonly string[];
  /** The event that started the fault. */
  readonly event: FaultEvent;
}

/**
 * Returns the time span of each fault, ordered by start time. A partition from `--nemesis` lasts
 * until it is replaced or healed, and a partition from a fault plan lasts until its rule ends. A
 * kill lasts until the node restarts, and ends its pause. Faults that never end last
 * until `endedNs`.
 */
export function faultSpans(faultEvents: readonly FaultEvent[], endedNs: number): FaultSpan[] {
  const spans: FaultSpan[] = [];
  let open: FaultSpan[] = [];
  const close = (ends: (span: FaultSpan) => boolean, toNs: number): void => {
    spans.push(...open.filter(ends).map((span) => ({ ...span, toNs })));
    open = open.filter((span) => !ends(span));
  };
  for (const event of faultEvents) {
    const { atNs, f, what, nodes = [], rule } = event;
    const isTargeted = (span: FaultSpan): boolean =>
      nodes.length === 0 || span.nodes.every((node) => nodes.includes(node));
    const base = { fromNs: atNs, toNs: endedNs, what, event };
    if (f === "cut" || f === "heal")
      close((span) => span.kind === "cut" && span.event.rule === rule, atNs);
    if (f === "restart") close((span) => span.kind === "kill" && isTargeted(span), atNs);
    if (f === "resume" || f === "kill")
      close((span) => span.kind === "pause" && isTargeted(span), atNs);
    if (f === "cut") open.push({ ...base, kind: f, nodes: [] });
    if (f !== "kill" && f !== "pause") continue;
    // Open one span per node, since nodes may recover separately. Skip nodes that are already down.
    const up = nodes.filter((node) => !open.some((s) => s.kind === "kill" && s.nodes[0] === node));
    open.push(...up.map((node) => ({ ...base, kind: f, nodes: [node] })));
  }
  close(() => true, Math.max(endedNs, faultEvents.at(-1)?.atNs ?? 0));
  return spans.sort((a, b) => a.fromNs - b.fromNs);
}

/** Returns whether one of a node's operations was in progress during its pause. */
export function holdsUp({ fromNs, toNs }: FaultSpan, operations: readonly Operation[]): boolean {
  return operations.some(({ invokedNs, completedNs }) => invokedNs < toNs && completedNs > fromNs);
}
