/** Tests the detection of redraw, color and Unicode support. */
import { describe, expect, test } from "vitest";
import { ASCII, UNICODE } from "../../../ui/terminal/glyphs.ts";
import { canRedraw, glyphsOf, hasColor } from "../../../ui/terminal/terminal.ts";

const terminal = { isTTY: true, hasColors: () => true };

describe("canRedraw", () => {
  test.each<[NodeJS.ProcessEnv, boolean]>([
    [{ TERM: "xterm" }, true],
    [{}, true],
    [{ TERM: "dumb" }, false],
    [{ TERM: "xterm", CI: "true" }, false],
    [{ TERM: "xterm", CI: "1" }, false],
    [{ TERM: "xterm", CI: "false" }, true],
    [{ TERM: "xterm", CI: "" }, true],
  ])("for a terminal with environment %j, canRedraw() returns %s", (env, expected) => {
    expect(canRedraw(terminal, env)).toBe(expected);
  });

  test("returns false when the output is a pipe rather than a terminal", () => {
    expect(canRedraw({}, { TERM: "xterm" })).toBe(false);
  });
});

describe("hasColor", () => {
  test("enables color on a terminal if NO_COLOR is unset or empty", () => {
    expect(hasColor(terminal, {})).toBe(true);
    expect(hasColor(terminal, { NO_COLOR: "" })).toBe(true);
    expect(hasColor(terminal, { NO_COLOR: "1" })).toBe(false);
  });

  test("hasColor() returns false for a pipe or a monochrome terminal", () => {
    expect(hasColor({}, {})).toBe(false);
    expect(hasColor({ isTTY: true, hasColors: () => false }, {})).toBe(false);
  });
});

test.each<[NodeJS.ProcessEnv, typeof UNICODE]>([
  [{ LANG: "en_US.UTF-8" }, UNICODE],
  [{ LANG: "C.utf8" }, UNICODE],
  [{ LC_ALL: "C", LANG: "en_US.UTF-8" }, ASCII],
  [{ LC_ALL: "", LANG: "en_US.UTF-8" }, UNICODE],
  [{ LC_CTYPE: "UTF-8" }, UNICODE],
  [{ LANG: "de_DE.ISO-8859-1" }, ASCII],
  [{}, ASCII],
  [{ WT_SESSION: "x" }, UNICODE],
])("glyphsOf() selects the glyph set for environment %j", (env, glyphs) => {
  expect(glyphsOf(env)).toBe(glyphs);
});
