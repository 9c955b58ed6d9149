/**
 * Goal: a person sees who said what, what is missing and how sure that is; whatever others send is only shown as text.
 */
import { expect, it } from "vitest";

import { screenOf } from "../../../apps/chat/screen.ts";
import { ASCII } from "../../../coordinator/ui/terminal/glyphs.ts";
import { Conversation } from "../../../apps/chat/core/conversation.ts";
import type { ChatEvent } from "../../../apps/chat/core/event.ts";
import { viewOf } from "../../../apps/chat/core/view.ts";

const AT = { orderMs: 1, wallMs: 1, signature: "" };
const ANN = { ...AT, author: "ann.1", seen: {} };
const BOB = { ...AT, author: "bob.1" };

function screen(
  events: readonly ChatEvent[],
  nowMs = 0,
  {
    isBehind = false,
    isAlive = true,
    notes = [],
  }: { isBehind?: boolean; isAlive?: boolean; notes?: readonly string[] } = {},
): string[] {
  const conversation = new Conversation();
  for (const event of events) conversation.receive(event, 0);
  if (isBehind) conversation.hear("bob", new Map());
  const view = viewOf(conversation, { nowMs, isAlive: () => isAlive });
  const size = { columns: 70, lines: 9, glyphs: ASCII };
  const lines = screenOf(view, { ...size, self: "ann", notes, mode: ["cut off from cal"] });
  // Without times, which depend on where one is.
  return lines.map((line) =>
    line
      .map(({ text }) => text.replace(/^ \d\d:.*/, ""))
      .join("")
      .trimEnd(),
  );
}

it("shows what is missing where it belongs", () => {
  const events: ChatEvent[] = [
    { ...ANN, kind: "joined", seq: 1, name: "ann" },
    { ...BOB, kind: "joined", seq: 1, name: "bob", seen: {}, orderMs: 2 },
    { ...BOB, kind: "message", seq: 5, text: "so?", seen: { "ann.1": 2 }, orderMs: 9 },
  ];
  expect(screen(events)).toEqual([
    " hearsay chat  ann                                                bob",
    "",
    "ann          has joined",
    "bob          has joined",
    `${" ".repeat(24)}~ 1 message of ann is missing`,
    `${" ".repeat(24)}~ 3 messages of bob are missing`,
    "bob          so?",
    " incomplete: 4 messages missing here",
    " cut off from cal",
  ]);
});

it("shows when something was said, also after a message from a clock that is a day ahead", () => {
  const wallMs = new Date(2026, 2, 1, 17, 5, 9).getTime();
  const dayMs = 24 * 3600 * 1000;
  const conversation = new Conversation();
  const told = { ...ANN, kind: "message", text: "hello", wallMs } as const;
  conversation.receive({ ...told, seq: 1, orderMs: wallMs + dayMs - 7_000_000 }, 0);
  // Its own clock is wrong, and that of the mesh is right.
  conversation.receive({ ...told, seq: 2, orderMs: wallMs, wallMs: wallMs + 7_000_000 }, 0);
  const view = viewOf(conversation, { nowMs: 0, isAlive: () => true });
  const size = { columns: 70, lines: 9, glyphs: ASCII };
  const lines = screenOf(view, { ...size, self: "ann", notes: [], mode: [] });
  const times = lines.flatMap((line) => /^ (\d\d:\d\d:\d\d)/.exec(line[0]?.text ?? "")?.[1] ?? []);
  expect(times).toEqual(["17:05:09", "17:05:09"]);
});

it("says when it is stable, for all that is known", () => {
  const events: ChatEvent[] = [{ ...ANN, kind: "joined", seq: 1, name: "ann" }];
  expect(screen(events)).toContain(" provisional: something has just changed");
  expect(screen(events, 10_000)).toContain(
    " stable: nothing is missing, for all that is known here",
  );
});

it("shows text as text, whatever a hostile program has sent", () => {
  const name = "\u001b]0;title\u0007an\u202en";
  const text = `\u001b[2J${"wide ".repeat(20)}\r\nmore`;
  const lines = screen([
    { ...ANN, kind: "joined", seq: 1, name },
    { ...ANN, kind: "message", seq: 2, text, orderMs: 2 },
  ]);
  // eslint-disable-next-line no-control-regex
  expect(lines.join("")).not.toMatch(/[\u0000-\u001f\u202e]/);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(70);
  expect(lines.join(" ")).toContain("more");
});

it("speaks of those who are behind only as long as they are heard", () => {
  const events: ChatEvent[] = [{ ...BOB, kind: "joined", seq: 1, name: "bob", seen: {} }];
  const status = (isAlive: boolean) =>
    screen(events, 10_000, { isBehind: true, isAlive }).join("\n");
  expect(status(true)).toContain("known here, bob lacks");
  expect(status(false)).not.toContain("bob lacks");
  expect(status(false)).toContain("bob (silent, lacks 1)");
});

it("says that an answer does not fit", () => {
  const notes = ["one", "two", "three", "four", "five", "six"];
  const lines = screen([], 0, { notes });
  expect(lines.slice(3, 7)).toEqual([
    " one",
    " two",
    " three",
    " 3 more lines need a higher window",
  ]);
});
