/**
 * Invariants of the simulated chat that must hold under any network or node faults. Each check
 * returns a description of the violation, or `undefined` if there is none.
 *
 * @module
 */
import { Conversation } from "../../../apps/chat/core/conversation.ts";
import type { Command } from "../../../apps/chat/core/decide.ts";
import { type ChatEvent, eventKey } from "../../../apps/chat/core/event.ts";
import type { ChatView } from "../../../apps/chat/core/view.ts";

/**
 * Checks that the reported gaps are exactly the events that have been referenced but have not
 * arrived.
 */
export function checkGaps({ events, gaps }: Conversation): string | undefined {
  const present = new Set(events.map(eventKey));
  const missing = new Set(
    gaps.flatMap(({ author, from, to }) =>
      Array.from({ length: to - from + 1 }, (_, i) => eventKey({ author, seq: from + i })),
    ),
  );
  const unreported = events
    .flatMap(dependenciesOf)
    .find((key) => !present.has(key) && !missing.has(key));
  if (unreported !== undefined) return `missing event ${unreported} is not reported as a gap`;
  const wrong = [...missing].find((key) => present.has(key));
  return wrong && `event ${wrong} is present but reported as a gap`;
}

/** Checks that the timeline has no duplicates and orders each event after its dependencies. */
export function checkCausalOrder(timeline: readonly ChatEvent[]): string | undefined {
  const indexes = new Map(timeline.map((event, i) => [eventKey(event), i]));
  if (indexes.size < timeline.length) return "timeline contains a duplicate event";
  const early = timeline.find((event, i) =>
    dependenciesOf(event).some((key) => indexes.get(key)! > i),
  );
  return early && `event ${eventKey(early)} appears before one of its dependencies`;
}

/**
 * Checks that each event stems from its own command, so that none was invented or applied twice.
 *
 * @param sent For each author, the text or name of every valid command that was not refused. A
 *   `leave` command is an empty string.
 */
export function checkOrigins(
  events: readonly ChatEvent[],
  sent: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  const unmatched = new Map([...sent].map(([author, contents]) => [author, [...contents]]));
  for (const event of events) {
    const contents = unmatched.get(event.author) ?? [];
    const index = contents.indexOf(contentOf(event));
    if (index < 0)
      return `event ${eventKey(event)} (${contentOf(event)}) was refused, duplicated or never sent`;
    contents.splice(index, 1);
  }
  return undefined;
}

/** Checks that replaying the events in reverse order produces the same projections. */
export function checkProjections(conversation: Conversation): string | undefined {
  const rebuilt = new Conversation();
  for (const event of conversation.events.toReversed()) rebuilt.receive(event, 0);
  const isSame = textOf(rebuilt) === textOf(conversation);
  return isSame ? undefined : "projections depend on the order in which events arrive";
}

/** Checks that no two participants are shown under the same label. */
export function checkLabels({ participants }: ChatView): string | undefined {
  const labels = participants.map(({ label }) => label);
  const shared = labels.find((label, i) => labels.indexOf(label) !== i);
  return shared && `two participants are shown as ${shared}`;
}

/** Returns the text or name in a command or event, or an empty string if it has neither. */
export function contentOf(item: Command | ChatEvent): string {
  if ("text" in item) return item.text;
  return "name" in item ? item.name : "";
}

/**
 * Returns the keys of an event's direct dependencies: its author's previous event and those in
 * `seen`.
 */
function dependenciesOf({ author, seq, seen }: ChatEvent): string[] {
  const own = seq > 1 ? [`${author}/${seq - 1}`] : [];
  return [...own, ...Object.entries(seen).map(([other, last]) => `${other}/${last}`)];
}

function textOf({ now: { timeline, authors, participants } }: Conversation): string {
  return JSON.stringify([timeline, sorted(authors), sorted(participants)]);
}

function sorted(map: ReadonlyMap<string, unknown>): unknown[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
