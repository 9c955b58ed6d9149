/**
 * Goal: whatever comes late, twice or not at all, a conversation says exactly what is missing, never shows an answer
 * before its question, and is the same for all who have the same events.
 */
import { describe, expect, it } from "vitest";

import { Chat } from "../../../../apps/chat/core/chat.ts";
import { Conversation, QUIET_MS } from "../../../../apps/chat/core/conversation.ts";
import type { Command } from "../../../../apps/chat/core/decide.ts";
import { type ChatEvent, eventKey, TIME_MS_MAX } from "../../../../apps/chat/core/event.ts";
import { authorHash, decodeHoldings, encodeHoldings } from "../../../../apps/chat/core/holdings.ts";
import { SharedLog } from "../../../../apps/chat/core/shared_log.ts";
import { viewOf } from "../../../../apps/chat/core/view.ts";
import { randomBelow, seededRandom } from "../../../../robots/engine/random.ts";
import { seeds } from "../../../support/runs.ts";

/** Somebody who writes into `all`. */
function writer(name: string, all: ChatEvent[], nowMs = (): number => 1000): Chat {
  const log = new SharedLog(
    {
      entries: () => [][Symbol.iterator](),
      has: () => false,
      onChange: () => () => {},
      set: (_key, event) => void all.push(event),
    },
    () => true,
  );
  const clocks = { nowMs, wallMs: nowMs, steadyMs: () => 0 };
  return new Chat({ author: `${name}.1`, log, ...clocks });
}

/** Some people talk, and each hears the others late, in any order, or not at all. */
function talk(seed: string, count = 60): ChatEvent[] {
  const random = seededRandom(seed);
  const all: ChatEvent[] = [];
  const clock = (): number => 1000 + randomBelow(random, 100);
  const people = ["ann", "bob", "cal"].map((name) => writer(name, all, clock));
  for (const person of people) person.perform({ kind: "join", name: person.author });
  while (all.length < count) {
    const person = people[randomBelow(random, people.length)]!;
    if (random() < 0.6) person.receive(all[randomBelow(random, all.length)]!);
    else person.perform(anyCommand(random));
  }
  return all;
}

function anyCommand(random: () => number): Command {
  const number = randomBelow(random, 1000);
  return random() < 0.1
    ? { kind: "rename", name: `x${number}` }
    : { kind: "say", text: `${number}` };
}

function hearing(events: Iterable<ChatEvent>): Conversation {
  const conversation = new Conversation();
  for (const event of events) conversation.receive(event, 0);
  return conversation;
}

function shuffled<T>(items: readonly T[], random: () => number): T[] {
  const keyed = items.map((item) => [random(), item] as const);
  return keyed.sort(([a], [b]) => a - b).map(([, item]) => item);
}

describe.each(seeds(20, 500))("a conversation (seed %s)", (seed) => {
  const all = talk(seed);
  const random = seededRandom(`order ${seed}`);

  it("is the same in whatever order events come, and when they come twice", () => {
    const other = hearing(shuffled([...all, ...all], random));
    expect(other.now).toEqual(hearing(all).now);
  });

  it("never shows an event before what its author had seen", () => {
    const places = new Map(hearing(all).now.timeline.map((event, i) => [eventKey(event), i]));
    const early = all.filter((event) =>
      Object.entries({ ...event.seen, [event.author]: event.seq - 1 }).some(
        ([author, seq]) => places.get(`${author}/${seq}`)! > places.get(eventKey(event))!,
      ),
    );
    expect(early).toEqual([]);
  });

  it("names each missing event that others speak of, and nothing else", () => {
    const heard = shuffled(all, random).slice(0, 30);
    const known = new Set<string>();
    for (const event of heard) {
      const spokenOf = Object.entries({ ...event.seen, [event.author]: event.seq });
      for (const [author, seq] of spokenOf)
        for (let i = 1; i <= seq; i++) known.add(`${author}/${i}`);
    }
    for (const event of heard) known.delete(eventKey(event));
    const named = hearing(heard).gaps.flatMap(({ author, from, to }) =>
      Array.from({ length: to - from + 1 }, (_, i) => `${author}/${from + i}`),
    );
    expect(named.sort()).toEqual([...known].sort());
  });

  it("rewinds to what it was", () => {
    const conversation = hearing(all);
    for (const count of [0, 1, 17, all.length])
      expect(conversation.at(count)).toEqual(hearing(all.slice(0, count)).now);
  });
});

describe("somebody hostile", () => {
  const MALLORY = { author: "mallory.1", seq: 1, orderMs: 5, wallMs: 5, signature: "" };

  it("cannot push others to the end of time, where nobody takes their events", () => {
    const said: ChatEvent[] = [];
    const ann = writer("ann", said);
    ann.receive({ ...MALLORY, kind: "message", text: "boo", seen: {}, orderMs: TIME_MS_MAX });
    ann.perform({ kind: "join", name: "ann" });
    expect(said).toMatchObject([{ orderMs: 1000, seen: {} }]);
  });

  it("cannot make a view incomplete for ever, nor hide what others say later", () => {
    const said: ChatEvent[] = [];
    const [ann, bob] = [writer("ann", said), writer("bob", said)];
    ann.perform({ kind: "join", name: "ann" });
    const lie = { ...MALLORY, kind: "message", text: "boo" } as const;
    const lies = [
      { ...lie, seen: { "ann.1": 9_007_199_254_740_000 } },
      { ...lie, seen: {}, seq: 1_000_000 },
    ];
    for (const event of [said[0]!, ...lies]) bob.receive(event);
    const far = { upTo: 1, last: 9_007_199_254_740_000 };
    bob.conversation.hear("mallory", new Map([[authorHash("ann.1"), far]]));
    expect(bob.conversation.gaps).toEqual([]);
    expect(bob.conversation.lackedBy("mallory", true)).toEqual([
      { author: "mallory.1", from: 1, to: 1 },
    ]);
    bob.perform({ kind: "join", name: "bob" });
    expect(said[1]!.seen).toMatchObject({ "ann.1": 1 });
  });
});

describe("a conversation", () => {
  const all = talk("x", 20);

  it("names what only others have, from what they say with their probes", () => {
    const conversation = hearing(all.slice(0, 3));
    expect(conversation.gaps).toEqual([]);
    conversation.hear("ann", new Map([[authorHash("ann.1"), { upTo: 2, last: 3 }]]));
    expect(conversation.gaps).toEqual([{ author: "ann.1", from: 2, to: 3 }]);
  });

  it("knows what others lack, as they have said last", () => {
    const conversation = hearing(all);
    expect(conversation.lackedBy("ann", false)).toBeUndefined();
    const here = conversation.now.authors;
    conversation.hear("ann", decodeHoldings(encodeHoldings(here)));
    expect(conversation.lackedBy("ann", false)).toEqual([]);
    const less = hearing(all.filter(({ author, seq }) => author !== "bob.1" || seq !== 2));
    conversation.hear("ann", decodeHoldings(encodeHoldings(less.now.authors)));
    const last = here.get("bob.1")!.events.length;
    expect(conversation.lackedBy("ann", false)).toEqual([{ author: "bob.1", from: 2, to: last }]);
  });

  it("is provisional until nothing has come for the quiet period", () => {
    const conversation = hearing(all.slice(0, -1));
    expect(conversation.stableCount(QUIET_MS)).toBe(19);
    conversation.receive(all.at(-1)!, QUIET_MS);
    expect(conversation.stableCount(QUIET_MS)).toBeLessThan(20);
    expect(conversation.stableCount(2 * QUIET_MS)).toBe(20);
  });

  it("calls who took a name first by it, and adds a part of the key for others", () => {
    const events: ChatEvent[] = [];
    for (const id of ["k1", "k2", "k3"])
      writer(id, events).perform({ kind: "join", name: "alice" });
    const view = viewOf(hearing(events.reverse()), { nowMs: 0, isAlive: () => true });
    const labels = view.participants.map(({ label }) => label);
    expect(labels.sort()).toEqual(["alice", "alice#k2", "alice#k3"]);
  });

  it("leaves a name with who took it first, also after that one has taken another", () => {
    const events: ChatEvent[] = [];
    const [alice, other] = [writer("k1", events), writer("k2", events)];
    alice.perform({ kind: "join", name: "alice" });
    other.perform({ kind: "join", name: "alice" });
    for (const name of ["bob", "Robert"]) alice.perform({ kind: "rename", name });
    const { participants, rows } = viewOf(hearing(events), { nowMs: 0, isAlive: () => true });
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
