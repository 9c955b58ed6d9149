/**
 * The faults that a protocol's observer orders: their format, and what became of them.
 *
 * @module
 */
import { formatDuration, formatList, formatThousands } from "../format.ts";

/** A fault that an observer orders. It acts like the rule of the same kind in a fault plan. */
export type FaultOrder = {
  /** When it starts, in milliseconds since time zero. It need not be a round. @default now */
  readonly atMs?: number | undefined;
  /** How long the robot is down or paused, or the partition lasts: at most ten minutes. */
  readonly forMs: number;
} & (
  | { readonly kind: "crash" | "crash-amnesia" | "pause"; readonly robot: number }
  /** Unlisted robots form one more group, so `groups: [[3]]` isolates r3. */
  | { readonly kind: "partition"; readonly groups: readonly (readonly number[])[] }
);

/** A valid order. `index` counts the orders of a run from 0. */
export type AimedFault = FaultOrder & { readonly atMs: number; readonly index: number };

/** An order and its outcome. */
export type AimedFaultRecord = AimedFault & {
  /** When it really started. Null if it was skipped, and absent if the run ended first. */
  readonly happenedAtMs?: number | null;
};

export const AIMED_KINDS = ["crash", "crash-amnesia", "pause", "partition"] as const;

/** Describes a fault without its start: `crash of r3 for 500 ms`. */
export function describeAimedFault(fault: FaultOrder): string {
  const target =
    fault.kind === "partition"
      ? fault.groups.map((group) => `{${formatList(group.map((robot) => `r${robot}`))}}`).join(", ")
      : `r${fault.robot}`;
  return `${fault.kind} of ${target} for ${formatDuration(fault.forMs)}`;
}

/** Numbers of ordered faults by their outcome: their kind if they happened, or else why they did not. */
export type AimedFaultCounts = Partial<
  Record<FaultOrder["kind"] | "skipped" | "unreached", number>
>;

export function countAimedFaults(records: readonly AimedFaultRecord[] = []): AimedFaultCounts {
  const counts: AimedFaultCounts = {};
  for (const { kind, happenedAtMs } of records) {
    const key = happenedAtMs === undefined ? "unreached" : happenedAtMs === null ? "skipped" : kind;
    counts[key] = (counts[key] ?? 0) + 1;
  }
  return counts;
}

/** Names each kind of fault that was ordered, but never happened. */
export function describeIdleOrders(
  kinds: Iterable<FaultOrder["kind"]>,
  counts: AimedFaultCounts,
): string[] {
  return [...new Set(kinds)].flatMap((kind) =>
    counts[kind] ? [] : `a ${kind} that the observer ordered`,
  );
}

/** Does the same for the records of one run. */
export function idleOrdersOf(records: readonly AimedFaultRecord[] = []): string[] {
  return describeIdleOrders(
    records.map(({ kind }) => kind),
    countAimedFaults(records),
  );
}

/** Returns the phrases of a summary, given the counts of all runs, and the records if there is one run. */
export function describeAimedFaults(
  counts: AimedFaultCounts,
  records: readonly AimedFaultRecord[] = [],
): string[] {
  const { skipped, unreached } = counts;
  const happened = AIMED_KINDS.flatMap((kind) =>
    counts[kind] ? `${formatThousands(counts[kind])} × ${kind}` : [],
  );
  const lateMs = records.reduce(
    (max, { atMs, happenedAtMs }) => Math.max(max, (happenedAtMs ?? atMs) - atMs),
    0,
  );
  return [
    happened.join(", ") + (lateMs >= 1 ? `, up to ${formatDuration(lateMs)} late` : ""),
    skipped ? `${formatThousands(skipped)} skipped` : "",
    unreached ? `${formatThousands(unreached)} not due before the end` : "",
  ].filter(Boolean);
}
