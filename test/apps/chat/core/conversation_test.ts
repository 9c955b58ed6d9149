/**
 * Tests gap detection, causal ordering and convergence when events are delayed, duplicated or lost.
 */
import { describe, expect, it } from "vitest";

import { Conversation, QUIET_MS } from "../../../../apps/chat/core/conversation.ts";
import type { Command } from "../../../../apps/chat/core/decide.ts";
import { type ChatEvent, eventKey, TIME_MS_MAX } from "../../../../apps/chat/core/event.ts";
import { authorHash, decodeHoldings, encodeHoldings } from "../../../../apps/chat/core/holdings.ts";
import { skeletonOf } from "../../../../apps/chat/core/text_rules.ts";
import { viewOf } from "../../../../apps/chat/core/view.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import { seeds } from "../../../support/runs.ts";
import { createParticipant } from "../../../support/simulated_chat.ts";

/**
 * Generates a conversation in which participants receive each other's events late, out of order or
 * never.
 */
function generateEvents(seed: string, count = 60): ChatEvent[] {
  const random = seededRandom(seed);
  const all: ChatEvent[] = [];
  const clock = (): number => 1000 + randomBelow(random, 100);
  const people = ["ann", "bob", "cal"].map((name) => createParticipant(name, all, clock));
  for (const person of people) person.execute({ kind: "join", name: person.author });
  while (all.length < count) {
    const person = people[randomBelow(random, people.length)]!;
    if (random() < 0.6) person.receive(all[randomBelow(random, all.length)]!);
    else person.execute(randomCommand(random));
  }
  return all;
}

function randomCommand(random: () => number): Command {
  const number = randomBelow(random, 1000);
  return random() < 0.1
    ? { kind: "rename", name: `x${number}` }
    : { kind: "say", text: `${number}` };
}

function conversationOf(events: Iterable<ChatEvent>): Conversation {
  const conversation = new Conversation();
  for (const event of events) conversation.receive(event, 0);
  return conversation;
}

function shuffled<T>(items: readonly T[], random: () => number): T[] {
  const keyed = items.map((item) => [random(), item] as const);
  return keyed.sort(([a], [b]) => a - b).map(([, item]) => item);
}

describe.each(seeds(20, 500))("Conversation (seed %s)", (seed) => {
  const all = generateEvents(seed);
  const random = seededRandom(`order ${seed}`);

  it("reaches the same state when events are reordered and duplicated", () => {
    const other = conversationOf(shuffled([...all, ...all], random));
    expect(other.now).toEqual(conversationOf(all).now);
  });

  it("orders every event after its causal dependencies", () => {
    const indexes = new Map(
      conversationOf(all).now.timeline.map((event, i) => [eventKey(event), i]),
    );
    const early = all.filter((event) =>
      Object.entries({ ...event.seen, [event.author]: event.seq - 1 }).some(
        ([author, seq]) => indexes.get(`${author}/${seq}`)! > indexes.get(eventKey(event))!,
      ),
    );
    expect(early).toEqual([]);
  });

  it("reports an event as missing only if it was referenced but not received", () => {
    const received = shuffled(all, random).slice(0, 30);
    const known = new Set<string>();
    for (const event of received) {
      const referenced = Object.entries({ ...event.seen, [event.author]: event.seq });
      for (const [author, seq] of referenced)
        for (let i = 1; i <= seq; i++) known.add(`${author}/${i}`);
    }
    for (const event of received) known.delete(eventKey(event));
    const reported = conversationOf(received).gaps.flatMap(({ author, from, to }) =>
      Array.from({ length: to - from + 1 }, (_, i) => `${author}/${from + i}`),
    );
    expect(reported.sort()).toEqual([...known].sort());
  });

  it("at(n) returns the state of the conversation after its first n events", () => {
    const conversation = conversationOf(all);
    for (const count of [0, 1, 17, all.length])
      expect(conversation.at(count)).toEqual(conversationOf(all.slice(0, count)).now);
  });
});

describe("Conversation with a malicious author", () => {
  const MALLORY = { author: "mallory.1", seq: 1, orderMs: 5, wallMs: 5, signature: "" };

  it("does not advance the clock to a far-future timestamp", () => {
    const sent: ChatEvent[] = [];
    const ann = createParticipant("ann", sent);
    ann.receive({ ...MALLORY, kind: "message", text: "boo", seen: {}, orderMs: TIME_MS_MAX });
    ann.execute({ kind: "join", name: "ann" });
    expect(sent).toMatchObject([{ orderMs: 1000, seen: {} }]);
  });

  it("keeps timestamps valid if the mesh clock is pushed out of range", () => {
    const sent: ChatEvent[] = [];
    createParticipant("ann", sent, () => 2 * TIME_MS_MAX).execute({ kind: "join", name: "ann" });
    expect(sent).toMatchObject([{ orderMs: TIME_MS_MAX }]);
  });

  it("adds a suffix to a name that imitates another participant's suffix", () => {
    const events: ChatEvent[] = [];
    for (const [id, name] of Object.entries({ k1: "ann", k2: "ann", k3: "annⵌkl" }))
      createParticipant(id, events).execute({ kind: "join", name });
    const { participants } = viewOf(conversationOf(events), { nowMs: 0, isAlive: () => true });
    expect(participants.map(({ label }) => label)).toEqual(["ann#k1", "ann#k2", "annⵌkl#k3"]);
  });

  it("ignores implausibly high sequence numbers when computing gaps and dependencies", () => {
    const sent: ChatEvent[] = [];
    const ann = createParticipant("ann", sent);
    const bob = createParticipant("bob", sent);
    ann.execute({ kind: "join", name: "ann" });
    const bogus = { ...MALLORY, kind: "message", text: "boo" } as const;
    const bogusEvents = [
      { ...bogus, seen: { "ann.1": 9_007_199_254_740_000 } },
      { ...bogus, seen: {}, seq: 1_000_000 },
    ];
    for (const event of [sent[0]!, ...bogusEvents]) bob.receive(event);
    const far = { upTo: 1, last: 9_007_199_254_740_000 };
    bob.conversation.recordHoldings("ann", new Map([[authorHash("ann.1"), far]]));
    expect(bob.conversation.gaps).toEqual([]);
    expect(bob.conversation.missingAt("ann", true)).toEqual([
      { author: "mallory.1", from: 1, to: 1 },
    ]);
    bob.execute({ kind: "join", name: "bob" });
    expect(sent[1]!.seen).toMatchObject({ "ann.1": 1 });
  });
});

describe("Conversation", () => {
  const all = generateEvents("x", 20);

  it("uses a peer's summary to detect events that are missing locally", () => {
    const conversation = conversationOf(all.slice(0, 3));
    expect(conversation.gaps).toEqual([]);
    conversation.recordHoldings("ann", new Map([[authorHash("ann.1"), { upTo: 2, last: 3 }]]));
    expect(conversation.gaps).toEqual([{ author: "ann.1", from: 2, to: 3 }]);
  });

  it("uses a peer's latest summary to determine which events the peer lacks", () => {
    const conversation = conversationOf(all);
    expect(conversation.missingAt("ann", false)).toBeUndefined();
    const here = conversation.now.authors;
    conversation.recordHoldings("ann", decodeHoldings(encodeHoldings(here)));
    expect(conversation.missingAt("ann", false)).toEqual([]);
    const less = conversationOf(all.filter(({ author, seq }) => author !== "bob.1" || seq !== 2));
    conversation.recordHoldings("ann", decodeHoldings(encodeHoldings(less.now.authors)));
    const last = here.get("bob.1")!.events.length;
    expect(conversation.missingAt("ann", false)).toEqual([{ author: "bob.1", from: 2, to: last }]);
  });

  it("treats new events as provisional until the quiet period has passed", () => {
    const conversation = conversationOf(all.slice(0, -1));
    expect(conversation.stableCount(QUIET_MS)).toBe(19);
    conversation.receive(all.at(-1)!, QUIET_MS);
    expect(conversation.stableCount(QUIET_MS)).toBeLessThan(20);
    expect(conversation.stableCount(2 * QUIET_MS)).toBe(20);
  });

  it("adds a suffix to every claim of a contested name that is not bound", () => {
    const events: ChatEvent[] = [];
    for (const id of ["k1", "k2", "k3"])
      createParticipant(id, events).execute({ kind: "join", name: "alice" });
    const view = viewOf(conversationOf(events.reverse()), { nowMs: 0, isAlive: () => true });
    const labels = view.participants.map(({ label }) => label);
    expect(labels.sort()).toEqual(["alice#k1", "alice#k2", "alice#k3"]);
  });

  it("keeps a name reserved after its owner switches to another name", () => {
    const events: ChatEvent[] = [];
    const alice = createParticipant("k1", events);
    const other = createParticipant("k2", events);
    alice.execute({ kind: "join", name: "alice" });
    other.execute({ kind: "join", name: "alice" });
    for (const name of ["bob", "Robert"]) alice.execute({ kind: "rename", name });
    const { participants, rows } = viewOf(conversationOf(events), {
      nowMs: 0,
      nameOwners: new Map([[skeletonOf("alice"), "k1"]]),
      isAlive: () => true,
    });
    expect(participants.map(({ label }) => label)).toEqual(["Robert", "alice#k2"]);
    const renamed = rows.flatMap((row) =>
      row.kind === "event" && row.event.kind === "named" ? [[row.label, row.event.name]] : [],
    );
    expect(renamed).toEqual([
      ["alice", "bob"],
      ["bob", "Robert"],
    ]);
  });
});
