/** Tests redrawing, resizing and cursor handling in the live view. */
import { EventEmitter } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UNICODE } from "../../../ui/terminal/glyphs.ts";
import { TerminalView } from "../../../coordinator/terminal/terminal_view.ts";
import { Screen } from "../../../tools/screen.ts";
import { merged, STARTED_AT_MS, viewOf } from "./views.ts";

class FakeProcess extends EventEmitter {
  readonly pid = 7;
  kill(): void {}
}

function setUp(columns = 80, rows = 24) {
  const screen = new Screen(columns, rows);
  const writes: string[] = [];
  const terminal = {
    columns,
    rows,
    write: (text: string) => {
      writes.push(text);
      screen.write(text);
    },
  };
  const signals = new FakeProcess();
  const view = new TerminalView(terminal, { glyphs: UNICODE, color: true, signals });
  return { screen, writes, terminal, signals, view };
}

beforeEach(() => {
  vi.useFakeTimers({ now: STARTED_AT_MS });
});
afterEach(() => {
  vi.useRealTimers();
});

test("draws at most ten frames per second regardless of the update rate", () => {
  const { view, writes, screen } = setUp();
  const run = viewOf({ known: [1, 2] });
  for (let i = 0; i < 1000; i += 1) {
    run.tally.apply(merged("r1", (i % 20) + 1, 20));
    view.update(run);
    vi.advanceTimersByTime(1);
  }
  expect(writes.length).toBeLessThanOrEqual(12);
  view.close();
  expect(screen.unknown).toEqual([]);
  expect(screen.wraps).toBe(0);
});

test("updates the elapsed time even when no events arrive", () => {
  const { view, screen } = setUp();
  view.update(viewOf({ known: [1] }));
  expect(screen.lines[0]).toMatch(/0\.0 s$/);
  vi.advanceTimersByTime(5001);
  expect(screen.lines[0]).toMatch(/5\.0 s$/);
  view.close();
});

test("draws the final state and restores the cursor on close", () => {
  const { view, screen, signals } = setUp();
  const run = viewOf({ known: [1] });
  view.note("a note");
  view.update(run);
  expect(screen.cursorVisible).toBe(false);
  run.tally.apply(merged("r1", 20, 20));
  view.close();
  view.close();
  expect(screen.cursorVisible).toBe(true);
  expect(screen.lines[0]).toBe("a note");
  expect(screen.lines.join("\n")).toContain("1 of 1 robots know every word");
  expect(signals.eventNames()).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});

test("writes nothing if closed before the first update", () => {
  const { view, writes } = setUp();
  view.close();
  expect(writes).toEqual([]);
});

test("restores the cursor when the process exits without closing the view", () => {
  const { view, screen, signals } = setUp();
  view.update(viewOf({ known: [1] }));
  signals.emit("exit");
  expect(screen.cursorVisible).toBe(true);
});

test("prints setup messages above the live view", () => {
  const { view, screen } = setUp();
  view.update(viewOf({ known: [1] }));
  view.note("late\u001b[2J note");
  vi.advanceTimersByTime(101);
  expect(screen.lines[0]).toBe("late note");
  expect(screen.lines[1]).toContain("hearsay");
  expect(screen.lines.filter((line) => line.includes("hearsay"))).toHaveLength(1);
  view.close();
});

test("adapts to a terminal resize", () => {
  const { view, screen, terminal } = setUp(80, 24);
  view.update(viewOf({ known: Array.from({ length: 30 }, () => 1) }));
  expect(screen.lines.filter((line) => /^ r\d/.test(line)).length).toBeGreaterThan(5);
  terminal.rows = 12;
  vi.advanceTimersByTime(101);
  expect(screen.lines.filter(Boolean).length).toBeLessThanOrEqual(11);
  view.close();
});

test.for([
  [false, "███"],
  [true, "█"],
] as const)(
  "extends the sparkline unless the run waits for time zero (%s)",
  ([isWaiting, sparkline]) => {
    const { view, screen } = setUp();
    view.update({ ...viewOf({ known: [20] }), ...(isWaiting && { startedAtMs: undefined }) });
    vi.advanceTimersByTime(250);
    expect(screen.lines.join()).toContain(`knowledge  ${sparkline}  1 of`);
    view.close();
  },
);

test("reveals the rest of the secret in its last frame, which then stays", () => {
  const { view, screen } = setUp(100);
  expect(view).toMatchObject({ wantsBacklogs: true, ownsTerminal: true });
  view.update(viewOf({ known: [20], events: [{ kind: "winner", robot: "r1" }] }));
  expect(screen.lines[0]).toHaveLength(98);
  expect(screen.lines.join()).toContain("r1 knows 2 of 20");
  view.close();
  view.note("later");
  view.close();
  expect(screen.lines.join()).toContain("r1 knows 20 of 20");
  expect(screen.lines.findLast(Boolean)).toBe("later");
});
