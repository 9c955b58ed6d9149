/**
 * What one participant sees of a chat, as plain JSON: for terminals, pages and tests.
 *
 * @module
 */
import { nodeOf } from "../../../robots/crdt/lives.ts";
import { countIn, type Gap } from "./authors.ts";
import { compareEvents, placeOf } from "./causal_timeline.ts";
import { type Conversation, UNKNOWN_AUTHOR } from "./conversation.ts";
import type { ChatEvent, Named } from "./event.ts";
import { labeller, labelsOf, type Participants } from "./participants.ts";

/** `causal`: the same for all; `arrival`: as events came here; `author`: one after the other. */
export type Order = "causal" | "arrival" | "author";

export const ORDERS: readonly Order[] = ["causal", "arrival", "author"];

/** Something that was said or has happened, or events that are missing there. */
export type Row =
  | {
      readonly kind: "event";
      /** Of its author now; where it takes another name, before that. */
      readonly label: string;
      readonly event: ChatEvent;
      /** Whether nothing is expected to come before it any more. */
      readonly isStable: boolean;
    }
  | { readonly kind: "gap"; readonly label: string; readonly gap: Gap };

export interface Presence {
  /** The public key. */
  readonly id: string;
  readonly label: string;
  /** `away`: it has left; `silent`: it has not, and nobody hears it. */
  readonly status: "here" | "away" | "silent";
  /** What is here and not there, for all that is known; absent: it has not said what it has. */
  readonly lacks?: readonly Gap[];
}

export interface ChatView {
  readonly rows: readonly Row[];
  readonly participants: readonly Presence[];
  /** Events that are missing here. */
  readonly missing: number;
  /** Whether nothing is missing, and nothing new has come within the quiet period. */
  readonly isStable: boolean;
}

export interface ViewOptions {
  readonly order?: Order;
  /** Shows the chat as it was when so many events had arrived. @default all */
  readonly until?: number;
  /** Rows that are needed, from the end; there may be more. @default all */
  readonly last?: number;
  /** {@linkcode Conversation.receive} */
  readonly nowMs: number;
  /** Whether a participant is heard. */
  readonly isAlive: (id: string) => boolean;
}

export function viewOf(conversation: Conversation, options: ViewOptions): ChatView {
  const { order = "causal", until = Infinity, last = Infinity, nowMs, isAlive } = options;
  const count = Math.min(until, conversation.events.length);
  const isPast = count < conversation.events.length;
  const { timeline, authors, participants } = isPast ? conversation.at(count) : conversation.now;
  const gaps = conversation.gaps;
  const stableCount = conversation.stableCount(nowMs);
  const labelled = labeller(participants);
  const labels = labelsOf(participants, labelled);
  const labelOf = (author: string): string => labels.get(nodeOf(author)) ?? "somebody";
  const events =
    order === "causal"
      ? timeline
      : order === "arrival"
        ? conversation.events.slice(0, count)
        : [...authors.values()].flatMap((author) => author.events);
  // Where a gap belongs only the whole says.
  const shown = gaps.length > 0 ? events : events.slice(Math.max(0, events.length - last));
  const rows = shown.map((event) => ({
    kind: "event" as const,
    label:
      event.kind === "named"
        ? labelled(nodeOf(event.author), nameBefore(event, participants))
        : labelOf(event.author),
    event,
    isStable: placeOf(conversation.now.timeline, event, compareEvents) < stableCount,
  }));
  return {
    rows: isPast ? rows : withGaps(rows, gaps, labelOf),
    participants: [...participants].map(([id, participant]) => {
      const status = participant.last.kind === "left" ? "away" : isAlive(id) ? "here" : "silent";
      const lacks = conversation.lackedBy(id, status === "silent");
      return { id, label: labels.get(id)!, status, ...(lacks !== undefined && { lacks }) };
    }),
    missing: countIn(gaps),
    isStable: stableCount === conversation.events.length && gaps.length === 0,
  };
}

function nameBefore(event: Named, participants: Participants): string | undefined {
  const { names } = participants.get(nodeOf(event.author))!;
  return names[placeOf(names, event, compareEvents) - 1]?.name;
}

/** Puts each gap before the first event that follows what is missing. */
function withGaps(
  rows: readonly (Row & { readonly kind: "event" })[],
  gaps: readonly Gap[],
  labelOf: (author: string) => string,
): Row[] {
  let rest = gaps;
  const all: Row[] = [];
  const put = (gap: Gap): void => {
    const label = gap.author.startsWith(UNKNOWN_AUTHOR) ? "somebody" : labelOf(gap.author);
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
