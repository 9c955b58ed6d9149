/** Tests the rendering of progress bars and sparklines. */
import { describe, expect, test } from "vitest";
import { ASCII, bar, sparkline, UNICODE } from "../../../ui/terminal/glyphs.ts";

describe("bar", () => {
  test.each<[number, string]>([
    [0, "░░░░"],
    [1 / 32, "▏░░░"],
    [0.5, "██░░"],
    [0.59, "██▎░"],
    [0.999, "███▉"],
    [1, "████"],
    [7, "████"],
    [-1, "░░░░"],
  ])("renders fraction %d as %s", (fraction, drawn) => {
    const { filled, left } = bar(fraction, 4, UNICODE);
    expect(filled + left).toBe(drawn);
  });

  test("rounds down so that an incomplete ASCII bar is never full", () => {
    expect(bar(0.999, 10, ASCII)).toEqual({ filled: "#########", left: "-" });
    expect(bar(0.3, 10, ASCII)).toEqual({ filled: "###", left: "-------" });
  });
});

describe("sparkline", () => {
  test("renders one character per sample", () => {
    expect(sparkline([0, 0.5, 1], 10, UNICODE)).toBe("▁▄█");
    expect(sparkline([], 10, UNICODE)).toBe("");
  });

  test("keeps the newest sample when downsampling", () => {
    const rising = Array.from({ length: 101 }, (_, i) => i / 100);
    expect(sparkline(rising, 8, UNICODE)).toBe("▁▂▃▄▅▆▇█");
    expect(sparkline([...rising, 0], 8, UNICODE)).toMatch(/▁$/);
  });

  test("renders with the ASCII glyph set", () => {
    expect(sparkline([0, 0.5, 1], 3, ASCII)).toBe("_=#");
  });
});
