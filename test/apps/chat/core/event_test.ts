/** Tests event validation and the conversion of commands to events. */
import { describe, expect, it } from "vitest";

import { type Command, decide, type AuthorState } from "../../../../apps/chat/core/decide.ts";
import { type ChatEvent, readEvent, signedText } from "../../../../apps/chat/core/event.ts";

const ANN: AuthorState = {
  author: "ann.1",
  seq: 3,
  name: "ann",
  seen: { "bob.1": 2 },
  latestMs: 100,
  nowMs: 50.5,
  wallMs: 50.5,
};

function eventOf(command: Command, situation: Partial<AuthorState> = {}): ChatEvent {
  const decision = decide(command, { ...ANN, ...situation });
  if (decision.kind === "refused") throw new Error(decision.reason);
  return decision.events[0]!;
}

function reasonOf(command: Command, name?: string): string {
  const decision = decide(command, { ...ANN, name });
  return decision.kind === "refused" ? decision.reason : "accepted";
}

describe("decide", () => {
  it("gives a new event a later timestamp than any event its author has seen", () => {
    const event = eventOf({ kind: "say", text: "hello" });
    expect(event).toMatchObject({ kind: "message", seq: 4, orderMs: 101, wallMs: 50 });
    expect(eventOf({ kind: "say", text: "hello" }, { nowMs: 200 }).orderMs).toBe(200);
  });

  it("rejects commands that are invalid in the participant's current state", () => {
    expect(reasonOf({ kind: "say", text: "hello" })).toBe("join the chat first");
    expect(reasonOf({ kind: "join", name: "ann" }, "ann")).toBe("already joined as ann");
    expect(reasonOf({ kind: "rename", name: "ann" }, "ann")).toBe("your name is already ann");
  });
});

describe("ChatEvent", () => {
  it("an event round-trips through JSON, and its signed text covers every field", () => {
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
  ])("rejects an event whose %s is %j", (field, value) => {
    expect(readEvent({ ...eventOf({ kind: "say", text: "x" }), [field]: value })).toBeUndefined();
  });
});
