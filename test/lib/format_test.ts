/** Tests human-readable formatting of numbers, lists and values. */
import { expect, test, vi } from "vitest";
import {
  formatDuration,
  pluralize,
  formatThousands,
  formatList,
  percent,
  quote,
  times,
} from "../../lib/format.ts";

test("formats large numbers, plurals, repeat counts and percentages", () => {
  expect([0, 999, 1234567].map(formatThousands)).toEqual(["0", "999", "1,234,567"]);
  expect([0, 1, 2000].map((count) => pluralize(count, "word"))).toEqual([
    "0 words",
    "1 word",
    "2,000 words",
  ]);
  expect([1, 2, 3].map(times)).toEqual(["once", "twice", "3 times"]);
  expect([0, 0.07, 0.99949, 1].map(percent)).toEqual(["0%", "7%", "99.95%", "100%"]);
});

test("formats integers as Intl does, without the cost of loading it", () => {
  const counts = [0, -100, 1000, -123_456, Number.MAX_SAFE_INTEGER];
  const expected = counts.map((count) => count.toLocaleString("en-US"));
  using intl = vi.spyOn(Number.prototype, "toLocaleString");
  expect(counts.map((count) => formatThousands(count))).toEqual(expected);
  expect(intl).not.toHaveBeenCalled();
});

test("truncates a long list and counts the omitted names", () => {
  expect(formatList(["a"])).toBe("a");
  expect(formatList([1, 2, 3], 3)).toBe("1, 2, 3");
  expect(formatList([1, 2, 3, 4, 5], 3)).toBe("1, 2, 3 and 2 more");
});

test("quotes values as JSON and truncates long output", () => {
  const values = [{ a: [1n] }, "x", undefined, Number.NaN, () => 1];
  expect(values.map((value) => quote(value))).toEqual([
    '{"a":[1]}',
    '"x"',
    "undefined",
    "NaN",
    "function",
  ]);
  expect(quote("abcdef", 4)).toBe('"abc…');
});

test.each([
  [-5, "0 ms"],
  [250.4, "250 ms"],
  [999.6, "1 s"],
  [1250, "1.25 s"],
  [59_990, "1 min"],
  [185_000, "3 min 5 s"],
  [7_805_000, "2 h 10 min"],
])("formatDuration(%d) returns %s", (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});
