import { WriteStream } from "node:tty";
import { beforeEach, expect, test, vi } from "vitest";

import { styled, table } from "../../../ui/terminal/table.ts";
import type { Output } from "../../../ui/terminal/terminal.ts";

const COLUMNS = [{ title: "robot" }, { title: "backlog", right: true }, { title: "host" }];
const ROWS = [
  [{ text: "r1", style: "red" as const }, "7", "a"],
  ["r10", "1024", "b"],
];

/** Fake color terminal. */
const terminal = (): Output => ({
  isTTY: true,
  hasColors: (env) => WriteStream.prototype.hasColors(16, env),
});

beforeEach(() => {
  for (const name of ["FORCE_COLOR", "NO_COLOR", "NODE_DISABLE_COLORS", "CI", "TF_BUILD"])
    vi.stubEnv(name, undefined);
  vi.stubEnv("TERM", "xterm-256color");
});

test("table() pads columns and right-aligns numbers", () => {
  expect(table(COLUMNS, ROWS, {})).toEqual([
    "robot  backlog  host",
    "r1           7  a",
    "r10       1024  b",
  ]);
});

test("table() ignores color codes when computing widths", () => {
  const lines = table(COLUMNS, ROWS, terminal());
  expect(lines[1]).toBe("\u001b[31mr1\u001b[39m           7  a");
  expect(lines[2]).toBe("r10       1024  b");
});

test("styled() applies color only if the stream is a terminal and NO_COLOR is unset", () => {
  expect(styled("red", "x", terminal())).toBe("\u001b[31mx\u001b[39m");
  expect(styled("red", "x", {})).toBe("x");
  vi.stubEnv("NO_COLOR", "1");
  expect(styled("red", "x", terminal())).toBe("x");
});
