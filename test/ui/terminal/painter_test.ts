/** Tests that `Painter` displays the latest frame and writes only the changed lines. */
import { describe, expect, test } from "vitest";
import { Painter } from "../../../ui/terminal/painter.ts";
import { Screen } from "../../../tools/screen.ts";

function setUp(columns = 20, rows = 8) {
  const screen = new Screen(columns, rows);
  const writes: string[] = [];
  const painter = new Painter((text) => {
    writes.push(text);
    screen.write(text);
  });
  const paint = (...lines: string[]): void => painter.paint(lines, columns);
  const visibleLines = (): string[] =>
    screen.lines.slice(0, screen.lines.findLastIndex(Boolean) + 1);
  return { screen, writes, painter, paint, shown: visibleLines };
}

describe("Painter", () => {
  test("draws below existing output and leaves the cursor below the drawn lines", () => {
    const { screen, painter, paint, shown: visibleLines } = setUp();
    screen.write("$ hearsay run\r\n");
    paint("one", "two");
    expect(visibleLines()).toEqual(["$ hearsay run", "one", "two"]);
    expect(screen.cursor).toEqual({ row: 3, column: 0 });
    painter.leave();
    expect(screen.unknown).toEqual([]);
  });

  test("writes only lines that changed", () => {
    const { writes, paint, shown: visibleLines } = setUp();
    paint("one", "two", "three");
    paint("one", "2", "three");
    expect(visibleLines()).toEqual(["one", "2", "three"]);
    expect(writes.at(-1)).toContain("2");
    expect(writes.at(-1)).not.toMatch(/one|three/);
  });

  test("writes nothing when nothing changed", () => {
    const { writes, paint } = setUp();
    paint("one");
    paint("one");
    expect(writes).toHaveLength(1);
  });

  test("wraps each redraw in synchronized-output escape codes", () => {
    const { writes, paint } = setUp();
    paint("one");
    expect(writes[0]!.startsWith("\u001b[?2026h")).toBe(true);
    expect(writes[0]!.endsWith("\u001b[?2026l")).toBe(true);
  });

  test("grows or shrinks the drawn area when the number of lines changes", () => {
    const { paint, shown: visibleLines, screen } = setUp();
    paint("one");
    paint("one", "two", "three");
    expect(visibleLines()).toEqual(["one", "two", "three"]);
    paint("1");
    expect(visibleLines()).toEqual(["1"]);
    expect(screen.cursor).toEqual({ row: 1, column: 0 });
  });

  test("erases leftover characters when a line gets shorter", () => {
    const { paint, shown: visibleLines } = setUp();
    paint("a long line", "next");
    paint("short", "next");
    expect(visibleLines()).toEqual(["short", "next"]);
  });

  test("keeps updating in place after the screen scrolls", () => {
    const { screen, paint, shown: visibleLines } = setUp(20, 4);
    screen.write("a\r\nb\r\nc\r\n");
    paint("one", "two", "three");
    paint("one", "2", "three");
    expect(visibleLines()).toEqual(["one", "2", "three"]);
    expect(screen.scrolledOff).toEqual(["a", "b", "c"]);
  });

  test("erases characters that the user typed below the drawn lines", () => {
    const { screen, paint, shown: visibleLines } = setUp();
    paint("one", "two");
    screen.write("^C");
    paint("one", "2");
    expect(visibleLines()).toEqual(["one", "2"]);
    expect(screen.cursor).toEqual({ row: 2, column: 0 });
  });

  test("printAbove() prints a permanent line above the live area", () => {
    const { painter, paint, shown: visibleLines } = setUp();
    painter.printAbove("note 1");
    paint("one", "two");
    painter.printAbove("note 2");
    paint("one", "2");
    expect(visibleLines()).toEqual(["note 1", "note 2", "one", "2"]);
  });

  test("erases wrapped lines and redraws after a resize", () => {
    const { painter, screen } = setUp(10, 8);
    // Simulate two 15-column lines reflowing when the terminal shrinks to 10 columns.
    painter.paint(["x".repeat(15), "y".repeat(15)], 16);
    screen.clear();
    screen.write(`note\r\n${"x".repeat(15)}\r\n${"y".repeat(15)}\r\n`);
    painter.paint(["one", "two"], 10);
    expect(screen.lines.slice(0, 4)).toEqual(["note", "one", "two", ""]);
    expect(screen.cursor).toEqual({ row: 3, column: 0 });
  });

  test("leave() keeps the current lines on screen and draws the next frame below them", () => {
    const { painter, paint, shown: visibleLines } = setUp();
    paint("one");
    painter.leave();
    paint("two");
    expect(visibleLines()).toEqual(["one", "two"]);
  });
});
