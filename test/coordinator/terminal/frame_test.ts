/** Tests the content and layout of live view frames. */
import { describe, expect, test } from "vitest";
import { frame, type FrameOptions } from "../../../coordinator/terminal/frame.ts";
import { ASCII, UNICODE } from "../../../ui/terminal/glyphs.ts";
import { lineWidth } from "../../../ui/terminal/line.ts";
import type { RunView } from "../../../coordinator/terminal/run_view.ts";
import { planned, STARTED_AT_MS, styledTexts, viewOf } from "./views.ts";

const OPTIONS: FrameOptions = {
  columns: 79,
  lines: 23,
  nowMs: STARTED_AT_MS + 2345,
  trail: [0, 0.25, 0.5],
  glyphs: UNICODE,
};

function draw(view: RunView, options: Partial<FrameOptions> = {}): string[] {
  const lines = frame(view, { ...OPTIONS, ...options });
  return lines.map((line) =>
    line
      .map(({ text }) => text)
      .join("")
      .trimEnd(),
  );
}

const BUSY = viewOf({
  known: [20, 10, undefined],
  events: [
    { kind: "sent", robot: "r1", count: 1234 },
    { kind: "received", robot: "r2", count: 1000 },
    { kind: "lost", cause: "injected", robot: "r1", count: 234, reason: "drop 30% of messages" },
    { kind: "restarted", robot: "r2", generation: 1, count: 2 },
    { kind: "winner", robot: "r1" },
  ],
  rules: ["drop 30% of messages", "delay all messages by 5 ms"],
  backlogs: { r1: 0, r2: 17 },
});

describe("frame", () => {
  test("renders all sections for a small run", () => {
    expect(draw(BUSY)).toEqual([
      " hearsay  demo · seed 5eed                                      running  2.3 s",
      " 3 robots · push-pull with 1 peer every 100 ms · quiet 1 s · 2 copies per word",
      " waiting for 1 of 3 robots to start",
      " robot knows                                   words  inbox  restarts",
      " r1    █████████████████████████████████ 100%  20/20      0         0  ♛ winner",
      " r2    ████████████████▌░░░░░░░░░░░░░░░░  50%  10/20     17         2",
      " r3    ░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░   0%   0/20                0  starting",
      "",
      " knowledge  ▁▂▄  1 of 3 robots know every word",
      " messages   1,234 sent · 1,000 delivered · 234 lost",
      " faults     234 times  drop 30% of messages",
      "            0 times    delay all messages by 5 ms",
      " health     2 restarts · 0 violations · 0 quarantined",
      " secret     no robot is running · hidden (see --show-secret)",
      " ░░".repeat(20),
    ]);
  });

  test("omits a setting that does not fit instead of cutting it", () => {
    expect(draw(BUSY, { columns: 78 })[1]).toMatch(/ per word$/);
    expect(draw(BUSY, { columns: 77 })[1]).toMatch(/ quiet 1 s$/);
  });

  test("marks a killed robot as down until its next generation reports progress", () => {
    const view = viewOf({ known: [20, 20] });
    const row = (): string | undefined => draw(view).find((line) => line.startsWith(" r1"));
    view.tally.apply({ kind: "died", cause: "injected", robot: "r1", generation: 1 });
    expect(row()).toMatch(/ 0% .* down$/);
    view.tally.apply({ kind: "restarted", robot: "r1", generation: 2 });
    expect(row()).toMatch(/down$/);
    view.tally.apply({
      kind: "started",
      robot: "r1",
      generation: 2,
      known: 5,
      total: 20,
    });
    expect(row()).toMatch(/25% .* 1$/);
  });

  test("outputs only ASCII in ASCII mode", () => {
    const text = draw(BUSY, { glyphs: ASCII }).join("\n");
    expect(text).toMatch(/^[\x20-\x7e\n]*$/);
    expect(text).toContain(" r2    ################-----------------  50%");
  });

  test("shows the host column only when there are several hosts", () => {
    const one = draw(viewOf({ known: [1, 2], hosts: ["left", "left"] })).join("\n");
    expect(one).not.toContain("host");
    const two = draw(viewOf({ known: [1, 20], hosts: ["left", "日本\u001b[2J"] }));
    expect(two[3]).toMatch(/ restarts {2}host$/);
    expect(two[4]).toMatch(/ {2}left$/);
    expect(two[5]).toMatch(/ {2}日本 {2}✓$/);
  });

  test("still shows the convergence time while Redis is unavailable", () => {
    const lines = draw(viewOf({ known: [20, 20], state: undefined }));
    expect(lines[0]).toMatch(/Redis unavailable {2}2\.3 s$/);
    expect(lines.join("\n")).toContain("2 of 2 robots know every word, all after 0 ms");
  });

  test("wraps the latest warning and tells the user how to start a paused run", () => {
    const reason = `the tick queue ${"is very slow ".repeat(6)}today`;
    const atMs = STARTED_AT_MS + 1500;
    const events = [{ kind: "warning", robot: "", host: "vm", reason, atMs }] as const;
    const lines = draw({
      ...viewOf({ known: [1], events }),
      isPaused: true,
      startedAtMs: undefined,
      pageUrl: "http://a/",
    });
    expect(lines[0]).toMatch(/ paused$/);
    expect(lines[2]).toBe(" paused: set faults if you like, and press Start at http://a/");
    expect(lines[3]).toMatch(/^ warning at 0 ms: host vm: the tick queue is/);
    expect(lines[4]).toMatch(/today$/);
  });

  test("strips terminal control sequences from an invariant violation message", () => {
    const reason = "word 3 is \u001b[31mother\u0007";
    const events = [{ kind: "invariant-violated", robot: "r1", reason }] as const;
    const text = draw(viewOf({ known: [1], events })).join("\n");
    expect(text).toContain("1 violation ·");
    expect(text).toContain("word 3 is other");
  });

  test("lists the rules in effect first, and marks one that was removed", () => {
    const lost = {
      kind: "lost",
      robot: "r1",
      cause: "injected",
      reason: "drop 10% of messages",
    } as const;
    const text = draw(
      viewOf({
        known: [1],
        events: [
          planned(0, [{ kind: "loss", rate: 0.1 }]),
          lost,
          planned(0, [{ kind: "loss", rate: 0.5 }]),
        ],
      }),
    ).join("\n");
    expect(text).toMatch(
      /0 times +drop 50% of messages\n +1 time +drop 10% of messages \(removed\)/,
    );
  });

  test("summarizes the fault rules that do not fit on the screen", () => {
    const rules = Array.from({ length: 6 }, (_, i) => `rule ${i}`);
    const text = draw(viewOf({ known: [1], rules })).join("\n");
    expect(text).toContain("rule 2");
    expect(text).not.toContain("rule 3");
    expect(text).toContain("… 3 more rules, fired 0 times");
  });
});

describe("frame with many robots", () => {
  const known = Array.from({ length: 100 }, (_, i) => (i < 70 ? 20 : i % 20));
  const events = [{ kind: "winner", robot: "r5" }] as const;
  const view = viewOf({ known, events });

  test("lists the winner and the slowest robots and summarizes the rest", () => {
    const lines = draw(view);
    expect(lines).toHaveLength(23);
    const table = lines.filter((line) => /^ r\d/.test(line));
    const numbers = table.map((line) => Number(/\d+/.exec(line)![0]));
    expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
    expect(table[0]).toMatch(/^ r5 .*winner$/);
    expect(table.slice(1).join("\n")).not.toContain("100%");
    const rest = 100 - table.length;
    expect(lines.join("\n")).toContain(` … ${rest} more, 69 complete`);
  });

  test("shows all robots when the terminal is tall enough", () => {
    const lines = draw(view, { lines: 120 });
    expect(lines.filter((line) => /^ r\d/.test(line))).toHaveLength(100);
  });
});

test("hides details on a short terminal to keep progress visible", () => {
  expect(draw(BUSY, { lines: 5 })).toEqual([
    expect.stringContaining("demo"),
    expect.stringContaining("knows"),
    expect.stringContaining("♛ winner"),
    " … 2 more, 0 complete",
    expect.stringContaining("1 of 3 robots know every word"),
  ]);
});

describe("frame() at different terminal sizes", () => {
  const views = [BUSY, viewOf({ known: Array.from({ length: 100 }, () => 3), hosts: ["日本語"] })];

  test.for([1, 2, 10, 20, 40, 79, 100, 200])("fits into %i columns", (columns) => {
    for (const view of views) {
      for (const line of frame(view, { ...OPTIONS, columns })) {
        expect(lineWidth(line)).toBeLessThanOrEqual(columns);
      }
    }
  });

  test.for([1, 2, 3, 4, 5, 8, 12, 14, 16, 23, 50])("fits into %i lines", (lines) => {
    for (const view of views) {
      const drawn = draw(view, { lines });
      expect(drawn.length).toBeLessThanOrEqual(lines);
      expect(drawn[0]).toContain("demo");
    }
  });
});

const textsIn = (style: string, view: RunView) => styledTexts(frame(view, OPTIONS), style);

describe("colors", () => {
  test("highlights the counters that are not zero", () => {
    expect(textsIn("yellow", BUSY).slice(-5)).toEqual([
      "♛ winner",
      "2",
      "234 lost",
      "234 times",
      "2 restarts",
    ]);
    expect(textsIn("dim", BUSY)).toContain("delay all messages by 5 ms");
    expect(textsIn("red", BUSY)).toEqual([]);
  });

  test("shows problems in red", () => {
    const events = [
      { kind: "quarantined", robot: "r1" },
      { kind: "winner", robot: "r1" },
      { kind: "winner", robot: "r2" },
    ] as const;
    expect(textsIn("red", viewOf({ known: [1, 1], events, state: undefined }))).toEqual([
      "Redis unavailable",
      "1 quarantined",
      "2 robots claimed to be the winner",
    ]);
  });
});

describe("limited space", () => {
  const known = Array.from({ length: 30 }, () => 20);

  test.for([
    [9, 2, 1],
    [14, 6, 2],
    [19, 9, 4],
    [30, 14, 6],
  ] as const)(
    "divides %i lines among %i robots and %i lines of words",
    ([lines, robots, words]) => {
      const drawn = draw(viewOf({ known, total: 500 }), { lines });
      const count = (start: RegExp) => drawn.filter((line) => start.test(line)).length;
      expect([count(/^ r\d/), count(/^ ░/)]).toEqual([robots, words]);
    },
  );

  test.for([
    ["ticked", false],
    ["quarantined", true],
    ["invariant-violated", true],
    ["winner", true],
  ] as const)("keeps the health line after two %s events: %s", ([kind, isKept]) => {
    const events = ["r1", "r2"].map((robot) => ({ kind, robot }));
    expect(draw(viewOf({ known, events }), { lines: 12 }).join().includes("health")).toBe(isKept);
  });

  test("repeats the page's address or the last note only if the frame fills the screen", () => {
    const view = viewOf({ known });
    expect(draw(view, { lastNote: "note", lines: 60 })[2]).toBe(" waiting for 1 s of quiet");
    expect(draw(view, { lastNote: "note" })[2]).toBe(" note");
    expect(draw({ ...view, pageUrl: "http://a/" })[2]).toBe(" live at http://a/");
  });

  test("wraps notices and counters instead of cutting them", () => {
    const lines = draw(BUSY, { columns: 34 });
    expect(lines).toContain(" waiting for 1 of 3 robots to");
    expect(lines).toContain("            1,000 delivered");
  });

  test("fits the sparkline and the host column exactly", () => {
    const view = viewOf({
      known: [1, 20],
      hosts: ["a", "b".repeat(21)],
      events: [{ kind: "winner", robot: "r2" }],
    });
    const lines = draw(view, { trail: Array.from({ length: 99 }, () => 1) });
    for (const ending of [`${"b".repeat(19)}…  ♛ winner`, "know every word"])
      expect(lines.find((line) => line.endsWith(ending))).toHaveLength(79);
  });

  test("adds up the faults that it omits", () => {
    const events = [1, 2, 3, 4, 5].map((count) => ({
      kind: "lost" as const,
      cause: "injected" as const,
      robot: "r1",
      count,
      reason: `rule ${count}`,
    }));
    expect(draw(viewOf({ known: [1], events })).join()).toContain("2 more rules, fired 9 times");
  });
});
