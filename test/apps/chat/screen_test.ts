/** Tests chat screen rendering: messages, gaps, status lines and escaping of untrusted text. */
import { expect, it } from "vitest";

import { screenOf } from "../../../apps/chat/screen.ts";
import { ASCII } from "../../../ui/terminal/glyphs.ts";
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
  if (isBehind) conversation.recordHoldings("bob", new Map());
  const view = viewOf(conversation, { nowMs, isAlive: () => isAlive });
  const size = { columns: 70, lines: 9, glyphs: ASCII };
  const lines = screenOf(view, { ...size, self: "ann", notes, mode: ["partitioned from cal"] });
  // Strip timestamps, which depend on the time zone.
  return lines.map((line) =>
    line
      .map(({ text }) => text.replace(/^ \d\d:.*/, ""))
      .join("")
      .trimEnd(),
  );
}

it("shows a placeholder where missing messages belong", () => {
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
    `${" ".repeat(24)}~ 1 message from ann is missing`,
    `${" ".repeat(24)}~ 3 messages from bob are missing`,
    "bob          so?",
    " incomplete: 4 messages missing here",
    " partitioned from cal",
  ]);
});

it("shows the correct send time when the logical clock or the wall clock is ahead", () => {
  const wallMs = new Date(2026, 2, 1, 17, 5, 9).getTime();
  const dayMs = 24 * 3600 * 1000;
  const conversation = new Conversation();
  const base = { ...ANN, kind: "message", text: "hello", wallMs } as const;
  conversation.receive({ ...base, seq: 1, orderMs: wallMs + dayMs - 7_000_000 }, 0);
  // Here the author's wall clock is ahead and the mesh clock is correct.
  conversation.receive({ ...base, seq: 2, orderMs: wallMs, wallMs: wallMs + 7_000_000 }, 0);
  const view = viewOf(conversation, { nowMs: 0, isAlive: () => true });
  const size = { columns: 70, lines: 9, glyphs: ASCII };
  const lines = screenOf(view, { ...size, self: "ann", notes: [], mode: [] });
  const times = lines.flatMap((line) => /^ (\d\d:\d\d:\d\d)/.exec(line[0]?.text ?? "")?.[1] ?? []);
  expect(times).toEqual(["17:05:09", "17:05:09"]);
});

it("changes the transcript's label from 'provisional' to 'stable' once events stop arriving", () => {
  const events: ChatEvent[] = [{ ...ANN, kind: "joined", seq: 1, name: "ann" }];
  expect(screen(events)).toContain(" provisional: recently updated");
  expect(screen(events, 10_000)).toContain(" stable: no known gaps");
});

it("neutralizes control characters in untrusted names and messages", () => {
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

it("lists a lagging peer in the status line only while it is reachable", () => {
  const events: ChatEvent[] = [
    { ...ANN, kind: "joined", seq: 1, name: "ann" },
    { ...BOB, kind: "joined", seq: 1, name: "bob", seen: {} },
  ];
  const status = (isAlive: boolean) =>
    screen(events, 10_000, { isBehind: true, isAlive }).join("\n");
  expect(status(true)).toContain("no known gaps, bob is behind");
  expect(status(false)).not.toContain("bob is behind");
  expect(status(false)).toContain("bob (unreachable, missing 1)");
});

it("counts the others in the title if a long name would hide its state", () => {
  const events: ChatEvent[] = [
    { ...ANN, kind: "joined", seq: 1, name: "ann" },
    { ...BOB, kind: "joined", seq: 1, name: "bob".repeat(16), seen: {} },
  ];
  expect(screen(events, 0, { isAlive: false })[0]).toMatch(/ 0 others, 1 unreachable$/);
});

it("truncates long command output and shows how many lines are hidden", () => {
  const notes = ["one", "two", "three", "four", "five", "six"];
  const lines = screen([], 0, { notes });
  expect(lines.slice(3, 7)).toEqual([
    " one",
    " two",
    " three",
    " 3 more lines (enlarge the window)",
  ]);
});

it("shows the key suffix of a label that is wider than its column", () => {
  const join = { kind: "joined", seq: 1, seen: {}, name: "ann of green gables" } as const;
  const joined = `${" ".repeat(24)}has joined`;
  expect(
    screen([
      { ...ANN, ...join },
      { ...BOB, ...join },
    ]).slice(2, 6),
  ).toEqual([`${join.name}#ann`, joined, `${join.name}#bob`, joined]);
});
