/**
 * Goal: a command becomes an event that follows all that its author knew, or one clear line; and only events are
 * taken for events.
 */
import { describe, expect, it } from "vitest";

import { type Command, decide, type Situation } from "../../../../apps/chat/core/decide.ts";
import { type ChatEvent, readEvent, signedText } from "../../../../apps/chat/core/event.ts";

const ANN: Situation = {
  author: "ann.1",
  seq: 3,
  name: "ann",
  seen: { "bob.1": 2 },
  latestMs: 100,
  nowMs: 50.5,
  wallMs: 50.5,
};

function eventOf(command: Command, situation: Partial<Situation> = {}): ChatEvent {
  const decision = decide(command, { ...ANN, ...situation });
  if (decision.kind === "refused") throw new Error(decision.reason);
  return decision.events[0]!;
}

function reasonOf(command: Command, name?: string): string {
  const decision = decide(command, { ...ANN, name });
  return decision.kind === "refused" ? decision.reason : "accepted";
}

describe("a command", () => {
  it("becomes an event that is later than all that its author had seen", () => {
    const event = eventOf({ kind: "say", text: "hello" });
    expect(event).toMatchObject({ kind: "message", seq: 4, orderMs: 101, wallMs: 50 });
    expect(eventOf({ kind: "say", text: "hello" }, { nowMs: 200 }).orderMs).toBe(200);
  });

  it("is refused where it makes no sense", () => {
    expect(reasonOf({ kind: "say", text: "hello" })).toBe("join first");
    expect(reasonOf({ kind: "join", name: "ann" }, "ann")).toBe("you have joined already, as ann");
    expect(reasonOf({ kind: "rename", name: "ann" }, "ann")).toBe("your name is ann already");
  });
});

describe("an event", () => {
  it("stays the same through JSON, and what it is signed for names all of it", () => {
    const event = eventOf({ kind: "say", text: "hello" });
    expect(readEvent(JSON.parse(JSON.stringify(event)))).toEqual(event);
    const changed = { seq: 5, orderMs: 7, wallMs: 7, text: "bye", author: "x", seen: {} };
    for (const [field, value] of Object.entries(changed))
      expect(signedText({ ...event, [field]: value })).not.toBe(signedText(event));
  });

  it.each([
    ["seq", 0],
    ["seq", 1.5],
    ["author", ""],
    ["text", 7],
    ["kind", "shouted"],
    ["seen", { bob: "2" }],
    ["orderMs", Infinity],
    ["orderMs", Number.MAX_SAFE_INTEGER],
    ["wallMs", Number.MAX_SAFE_INTEGER],
  ])("is none with %s %j", (field, value) => {
    expect(readEvent({ ...eventOf({ kind: "say", text: "x" }), [field]: value })).toBeUndefined();
  });
});
