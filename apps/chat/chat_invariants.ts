/**
 * What must hold in a chat, however its network and its members fail.
 *
 * @module
 */
import type { Chat } from "./core/chat.ts";
import { Conversation } from "./core/conversation.ts";
import type { Command } from "./core/decide.ts";
import { type ChatEvent, eventKey } from "./core/event.ts";
import type { Invariant, SystemNode } from "../../coordinator/simulator/world/system/system.ts";

/** What somebody has said in this life. */
export interface Said {
  readonly event: ChatEvent;
  /** Whether it is promised to outlive its author. */
  isAcknowledged: boolean;
}

export interface ChatSimNode extends SystemNode<Uint8Array, Command> {
  readonly chat: Chat;
  readonly said: readonly Said[];
}

type ChatInvariant = Invariant<ChatSimNode, Command>;

/** Each event that another one speaks of is named as missing until it is there, and no longer. */
export function gapsAreTrue(): ChatInvariant {
  return {
    name: "gaps_are_true",
    operated({ node }) {
      const { events } = node.chat.conversation;
      const here = new Set(events.map(eventKey));
      const missing = new Set(named(node));
      for (const event of events) {
        const silent = before(event).find((key) => !here.has(key) && !missing.has(key));
        if (silent !== undefined) return `${silent} must be named as missing: it is not`;
      }
      const wrong = [...missing].find((key) => here.has(key));
      return wrong && `${wrong} must not be named as missing: it is there`;
    },
    ended(nodes) {
      const there = new Set(
        nodes.flatMap(({ node }) => node.chat.conversation.events.map(eventKey)),
      );
      const left = nodes.flatMap(({ node }) => named(node)).find((key) => there.has(key));
      return left && `no gap must be left that anybody could fill: ${left} is one`;
    },
  };
}

function named({ chat }: ChatSimNode): string[] {
  return chat.conversation.gaps.flatMap(({ author, from, to }) =>
    Array.from({ length: to - from + 1 }, (_, i) => `${author}/${from + i}`),
  );
}

/** What comes directly before an event: the last one of each author that its author had seen, and its own. */
function before({ author, seq, seen }: ChatEvent): string[] {
  const own = seq > 1 ? [`${author}/${seq - 1}`] : [];
  return [...own, ...Object.entries(seen).map(([other, last]) => `${other}/${last}`)];
}

/** No event is shown before one that its author had seen. */
export function inCausalOrder(): ChatInvariant {
  return {
    name: "causal_order",
    operated({ node }) {
      const { timeline } = node.chat.conversation.now;
      const places = new Map(timeline.map((event, i) => [eventKey(event), i]));
      if (places.size < timeline.length) return "no event must be shown twice: one is";
      const early = timeline.find((event, i) => before(event).some((key) => places.get(key)! > i));
      return (
        early && `${eventKey(early)} must come after all that its author had seen: it does not`
      );
    },
  };
}

/** What was acknowledged is there in the end, and nothing is that nobody has said. */
export function nothingUnsaid(): ChatInvariant {
  const generations = new Set<readonly Said[]>();
  return {
    name: "nothing_lost_nor_invented",
    stepped({ node }) {
      generations.add(node.said);
      return undefined;
    },
    ended([any]) {
      const there = new Set(any!.node.chat.conversation.events.map(eventKey));
      const said = new Map([...generations].flat().map((one) => [eventKey(one.event), one]));
      const lost = [...said].find(([key, one]) => one.isAcknowledged && !there.has(key));
      if (lost !== undefined) return `${lost[0]} was acknowledged, so it must be there: it is not`;
      const invented = [...there].find((key) => !said.has(key));
      if (invented !== undefined) return `${invented} must have been said: it was not`;
      const shown = JSON.stringify(any!.node.chat.conversation.events);
      return /turned|F0RB1DDEN/.test(shown)
        ? "what was refused must be nowhere: it is there"
        : undefined;
    },
  };
}

/** Projections are the same when they are made anew, from events in another order. */
export function projectionsAgree(): ChatInvariant {
  return {
    name: "projections_agree",
    ended([any]) {
      const { conversation } = any!.node.chat;
      const again = new Conversation();
      for (const event of conversation.events.toReversed()) again.receive(event, 0);
      const isSame = textOf(again) === textOf(conversation);
      return isSame ? undefined : "projections must not depend on the order of events: they do";
    },
  };
}

function textOf({ now: { timeline, authors, participants } }: Conversation): string {
  return JSON.stringify([timeline, sorted(authors), sorted(participants)]);
}

function sorted(map: ReadonlyMap<string, unknown>): unknown[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
