/**
 * One participant's view of a chat as plain JSON, used by the terminal, the page and tests.
 *
 * @module
 */
import { nodeOf } from "../../../lib/generation_name.ts";
import { formatList } from "../../../lib/format.ts";
import { countMissing, type Gap } from "./authors.ts";
import { compareEvents, lowerBound } from "./causal_timeline.ts";
import { type Conversation, UNKNOWN_AUTHOR } from "./conversation.ts";
import type { ChatEvent, Named } from "./event.ts";
import type { NameOwners } from "./name_bindings.ts";
import { createLabeler, labelsOf, type Participants } from "./participants.ts";

/**
 * Row order: `causal` is the same on every node, `arrival` is local receipt order, and `author`
 * groups by author.
 */
export type Order = "causal" | "arrival" | "author";

export const ORDERS: readonly Order[] = ["causal", "arrival", "author"];

/** A timeline row: an event or a range of missing events. */
export type Row =
  | {
      readonly kind: "event";
      /**
       * The author's current display name. For a rename event, this is the name before the change.
       */
      readonly label: string;
      readonly event: ChatEvent;
      /**
       * Whether the row's position is settled, meaning that no earlier event is expected to arrive.
       */
      readonly isStable: boolean;
    }
  | { readonly kind: "gap"; readonly label: string; readonly gap: Gap };

export interface Presence {
  /** The public key. */
  readonly id: string;
  readonly label: string;
  /**
   * `away` means the participant left; `unreachable` means it is partitioned or not responding.
   */
  readonly status: "online" | "away" | "unreachable";
  /**
   * Local events that the participant is known to be missing. Absent until the participant has
   * reported which events it has.
   */
  readonly missing?: readonly Gap[];
  /**
   * Local events that the participant has not reported having: those in `missing`, and those that
   * are newer than its last report. Requires `includesUnreported`, and is absent until the first
   * report.
   */
  readonly unreported?: readonly Gap[];
}

export interface ChatView {
  readonly rows: readonly Row[];
  readonly participants: readonly Presence[];
  /** Number of events missing locally. */
  readonly missing: number;
  /** The reason that events could be missing undetected, such as `bob is unreachable`, if any. */
  readonly uncertainty: string | undefined;
  /**
   * Whether the view has settled: there are no known gaps, there is no uncertainty, and no event has
   * arrived in the last `QUIET_MS` milliseconds.
   */
  readonly isStable: boolean;
}

export interface ViewOptions {
  readonly order?: Order;
  /** Number of events to include, in arrival order. Used to rewind the chat. @default all */
  readonly until?: number;
  /** Number of most recent rows that the caller needs. The view may contain more. @default all */
  readonly last?: number;
  /** Whether to compute {@linkcode Presence.unreported}, which is slow in a large chat. @default false */
  readonly includesUnreported?: boolean;
  /** Monotonic time. Must use the same clock as {@linkcode Conversation.receive}. */
  readonly nowMs: number;
  /** The node's name bindings. @default none */
  readonly nameOwners?: NameOwners;
  /** Returns whether a participant is reachable. */
  readonly isAlive: (id: string) => boolean;
  /** The reason that the node is out of sync with its peers. @default none */
  readonly syncProblem?: string | undefined;
}

/** More names than this would not fit in a status line. */
const UNREACHABLE_NAMES_MAX = 2;

export function viewOf(conversation: Conversation, options: ViewOptions): ChatView {
  const { order = "causal", until = Infinity, last = Infinity, nowMs, isAlive } = options;
  const count = Math.min(until, conversation.events.length);
  const isPast = count < conversation.events.length;
  const { timeline, authors, participants } = isPast ? conversation.at(count) : conversation.now;
  const gaps = conversation.gaps;
  const stableCount = conversation.stableCount(nowMs);
  const labeler = createLabeler(participants, options.nameOwners);
  const labels = labelsOf(participants, labeler);
  const labelOf = (author: string): string => labels.get(nodeOf(author)) ?? "unknown";
  const events =
    order === "causal"
      ? timeline
      : order === "arrival"
        ? conversation.events.slice(0, count)
        : [...authors.values()].flatMap((author) => author.events);
  // Keep only the most recent events, unless some are missing. Positioning the placeholders for
  // missing events requires the full timeline.
  const visible = gaps.length > 0 ? events : events.slice(Math.max(0, events.length - last));
  const rows = visible.map((event) => ({
    kind: "event" as const,
    label:
      event.kind === "named"
        ? labeler(nodeOf(event.author), nameBefore(event, participants))
        : labelOf(event.author),
    event,
    isStable: lowerBound(conversation.now.timeline, event, compareEvents) < stableCount,
  }));
  const presences = [...participants].map(([id, participant]): Presence => {
    const status =
      participant.last.kind === "left" ? "away" : isAlive(id) ? "online" : "unreachable";
    const missing = conversation.missingAt(id, status === "unreachable");
    const unreported = options.includesUnreported ? conversation.missingAt(id, true) : undefined;
    return {
      id,
      label: labels.get(id)!,
      status,
      ...(missing !== undefined && { missing }),
      ...(unreported !== undefined && { unreported }),
    };
  });
  // Completeness describes the present, even in a rewound view.
  const uncertainty =
    describeUnreachable(conversation.now.participants, options) ?? options.syncProblem;
  return {
    rows: isPast ? rows : withGaps(rows, gaps, labelOf),
    participants: presences,
    missing: countMissing(gaps),
    uncertainty,
    isStable:
      stableCount === conversation.events.length && gaps.length === 0 && uncertainty === undefined,
  };
}

function describeUnreachable(
  all: Participants,
  { isAlive, nameOwners }: ViewOptions,
): string | undefined {
  const unreachable = new Map(
    [...all].filter(([id, { last }]) => last.kind !== "left" && !isAlive(id)),
  );
  if (unreachable.size === 0) return undefined;
  const labels = [...labelsOf(unreachable, createLabeler(all, nameOwners)).values()].sort();
  return `${formatList(labels, UNREACHABLE_NAMES_MAX)} ${labels.length === 1 ? "is" : "are"} unreachable`;
}

function nameBefore(event: Named, participants: Participants): string | undefined {
  const { names } = participants.get(nodeOf(event.author))!;
  return names[lowerBound(names, event, compareEvents) - 1]?.name;
}

/**
 * Inserts a placeholder row for each range of missing events. The row goes just before the first
 * dependent event.
 */
function withGaps(
  rows: readonly (Row & { readonly kind: "event" })[],
  gaps: readonly Gap[],
  labelOf: (author: string) => string,
): Row[] {
  let rest = gaps;
  const all: Row[] = [];
  const put = (gap: Gap): void => {
    const label = gap.author.startsWith(UNKNOWN_AUTHOR) ? "unknown" : labelOf(gap.author);
    all.push({ kind: "gap", label, gap });
  };
  for (const row of rows) {
    const { author, seq, seen } = row.event;
    const follows = (gap: Gap): boolean =>
      (gap.author === author ? seq : (seen[gap.author] ?? 0)) >= gap.from;
    if (rest.length > 0) {
      rest.filter(follows).forEach(put);
      rest = rest.filter((gap) => !follows(gap));
    }
    all.push(row);
  }
  rest.forEach(put);
  return all;
}
