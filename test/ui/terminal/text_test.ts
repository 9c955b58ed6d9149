/** Tests display width, truncation and removal of control characters. */
import { describe, expect, test } from "vitest";
import { clipText, padText, plainText, textWidth } from "../../../ui/terminal/text.ts";

test.each<[string, number]>([
  ["", 0],
  ["robot", 5],
  ["█▍░ ×3 · ✓ ♛", 12],
  ["日本", 4],
  ["한글", 4],
  ["e\u0301", 1],
  ["👍", 2],
  ["ä", 1],
])("textWidth(%j) is %i", (text, width) => {
  expect(textWidth(text)).toBe(width);
});

describe("clipText", () => {
  test("returns text unchanged if it fits", () => {
    expect(clipText("robot", 5, "…")).toBe("robot");
  });

  test("ends truncated text with an ellipsis", () => {
    expect(clipText("robots", 5, "…")).toBe("robo…");
  });

  test("never splits a wide character", () => {
    expect(clipText("日本語", 4, "…")).toBe("日…");
    expect(clipText("日本語", 5, "…")).toBe("日本…");
  });

  test("returns an empty string when clipping to a width of 0", () => {
    expect(clipText("robot", 0, "…")).toBe("");
  });
});

test("plainText() strips escape sequences and control characters", () => {
  expect(plainText("a\u001b[2Jb\u001b]0;title\u0007c\r\nd\u0000e\u200bf\u2028g")).toBe("abcdefg");
});

test("padText() counts columns, not characters", () => {
  expect(padText("日", 4)).toBe("日  ");
  expect(padText("robot", 3)).toBe("robot");
});
