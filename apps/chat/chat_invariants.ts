/**
 * Invariants of the simulated chat that must hold under any network or node faults.
 *
 * @module
 */
import type { Chat } from "./core/chat.ts";
import { Conversation } from "./core/conversation.ts";
import type { Command } from "./core/decide.ts";
import { type ChatEvent, eventKey } from "./core/event.ts";
import type { Invariant, SystemNode } from "../../coordinator/simulator/world/system/system.ts";

/** An event that a node has created since it last started. */
export interface SentEvent {
  readonly event: ChatEvent;
  /** Whether the event was acknowledged as durable. */
  isAcknowledged: boolean;
}

export interface ChatSimNode extends SystemNode<Uint8Array, Command> {
  readonly chat: Chat;
  readonly sent: readonly SentEvent[];
}

type ChatInvariant = Invariant<ChatSimNode, Command>;

/**
 * Checks that the reported gaps are exactly the events that have been referenced but have not
 * arrived.
 */
export function gapsAreAccurate(): ChatInvariant {
  return {
    name: "gaps_are_true",
    afterOperation({ node }) {
      const { events } = node.chat.conversation;
      const present = new Set(events.map(eventKey));
      const missing = new Set(missingKeys(node));
      for (const event of events) {
        const unreported = dependenciesOf(event).find(
          (key) => !present.has(key) && !missing.has(key),
        );
        if (unreported !== undefined) return `missing event ${unreported} is not reported as a gap`;
      }
      const wrong = [...missing].find((key) => present.has(key));
      return wrong && `event ${wrong} is present but reported as a gap`;
    },
    atEnd(nodes) {
      const present = new Set(
        nodes.flatMap(({ node }) => node.chat.conversation.events.map(eventKey)),
      );
      const left = nodes.flatMap(({ node }) => missingKeys(node)).find((key) => present.has(key));
      return left && `event ${left} is still missing although another node has it`;
    },
  };
}

function missingKeys({ chat }: ChatSimNode): string[] {
  return chat.conversation.gaps.flatMap(({ author, from, to }) =>
    Array.from({ length: to - from + 1 }, (_, i) => `${author}/${from + i}`),
  );
}

/**
 * Returns the keys of an event's direct dependencies: its author's previous event and those in
 * `seen`.
 */
function dependenciesOf({ author, seq, seen }: ChatEvent): string[] {
  const own = seq > 1 ? [`${author}/${seq - 1}`] : [];
  return [...own, ...Object.entries(seen).map(([other, last]) => `${other}/${last}`)];
}

/** Checks that the timeline has no duplicates and orders each event after its dependencies. */
export function inCausalOrder(): ChatInvariant {
  return {
    name: "causal_order",
    afterOperation({ node }) {
      const { timeline } = node.chat.conversation.now;
      const indexes = new Map(timeline.map((event, i) => [eventKey(event), i]));
      if (indexes.size < timeline.length) return "timeline contains a duplicate event";
      const early = timeline.find((event, i) =>
        dependenciesOf(event).some((key) => indexes.get(key)! > i),
      );
      return early && `event ${eventKey(early)} appears before one of its dependencies`;
    },
  };
}

/**
 * Checks that the final conversation contains every acknowledged event. It must not contain events
 * that were rejected or never sent.
 */
export function noLostOrPhantomEvents(): ChatInvariant {
  const generations = new Set<readonly SentEvent[]>();
  return {
    name: "nothing_lost_nor_invented",
    afterStep({ node }) {
      generations.add(node.sent);
      return undefined;
    },
    atEnd([first]) {
      const present = new Set(first!.node.chat.conversation.events.map(eventKey));
      const sent = new Map([...generations].flat().map((one) => [eventKey(one.event), one]));
      const lost = [...sent].find(([key, one]) => one.isAcknowledged && !present.has(key));
      if (lost !== undefined) return `acknowledged event ${lost[0]} was lost`;
      const phantom = [...present].find((key) => !sent.has(key));
      if (phantom !== undefined) return `event ${phantom} is present but was never sent`;
      const json = JSON.stringify(first!.node.chat.conversation.events);
      return /turned|F0RB1DDEN/.test(json) ? "conversation contains a rejected message" : undefined;
    },
  };
}

/** Checks that replaying the events in reverse order produces the same projections. */
export function projectionsAgree(): ChatInvariant {
  return {
    name: "projections_agree",
    atEnd([first]) {
      const { conversation } = first!.node.chat;
      const rebuilt = new Conversation();
      for (const event of conversation.events.toReversed()) rebuilt.receive(event, 0);
      const isSame = textOf(rebuilt) === textOf(conversation);
      return isSame ? undefined : "projections depend on the order in which events arrive";
    },
  };
}

function textOf({ now: { timeline, authors, participants } }: Conversation): string {
  return JSON.stringify([timeline, sorted(authors), sorted(participants)]);
}

function sorted(map: ReadonlyMap<string, unknown>): unknown[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
