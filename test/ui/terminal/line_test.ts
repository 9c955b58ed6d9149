/** Tests truncating, justifying and wrapping styled lines by display width. */
import { describe, expect, test } from "vitest";
import {
  clipLine,
  justify,
  lineWidth,
  renderLine,
  span,
  wrapItems,
} from "../../../ui/terminal/line.ts";

const text = (line: readonly { text: string }[]): string =>
  line.map((piece) => piece.text).join("");

describe("clipLine", () => {
  const line = [span("abc", "red"), span("def", "bold"), span("ghi")];

  test.each<[number, string]>([
    [9, "abcdefghi"],
    [8, "abcdefg…"],
    [7, "abcdef…"],
    [6, "abcde…"],
    [4, "abc…"],
    [3, "ab…"],
    [1, "…"],
    [0, ""],
  ])("truncating a line to %i columns gives %j", (columns, clipped) => {
    expect(text(clipLine(line, columns, "…"))).toBe(clipped);
  });

  test("preserves span styles when truncating", () => {
    expect(clipLine(line, 5, "…")).toEqual([span("abc", "red"), span("d…", "bold")]);
  });
});

test("justify() right-aligns the second part with a gap of at least two columns", () => {
  expect(text(justify([span("left")], [span("right")], 12))).toBe("left   right");
  expect(text(justify([span("left")], [span("right")], 3))).toBe("left  right");
});

test("wrapItems() breaks lines between items and never inside an item", () => {
  const items = ["one", "two", "three"].map((item) => span(item));
  expect(wrapItems(items, 9, ", ").map(text)).toEqual(["one, two", "three"]);
  expect(wrapItems(items, 1, ", ").map(text)).toEqual(["one", "two", "three"]);
});

test("renderLine() applies styles only when color is enabled", () => {
  const line = [span("a", "red"), span("b")];
  expect(renderLine(line, true)).toBe("\u001b[31ma\u001b[39mb");
  expect(renderLine(line, false)).toBe("ab");
  expect(lineWidth(line)).toBe(2);
});
