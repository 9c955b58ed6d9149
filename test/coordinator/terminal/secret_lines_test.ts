/** Tests how the terminal shows the secret as one robot knows it. */
import { expect, test } from "vitest";
import { frame } from "../../../coordinator/terminal/frame.ts";
import type { RunView } from "../../../coordinator/terminal/run_view.ts";
import {
  previewSecret,
  secretLines,
  WordRevealer,
} from "../../../coordinator/terminal/secret_lines.ts";
import { DEFAULT_SECRET } from "../../../coordinator/options.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { splitChunks, splitWords } from "../../../robots/secret/split.ts";
import { UNICODE } from "../../../ui/terminal/glyphs.ts";
import { lineWidth, renderLine } from "../../../ui/terminal/line.ts";
import { merged, STARTED_AT_MS, styledTexts, viewOf } from "./views.ts";

const SPACE = { columns: 79, lines: 7, glyphs: UNICODE };
const FAMILY = "👩\u200d👩\u200d👧";
const WON: HearsayEvent = { kind: "winner", robot: "r2" };

function knows(robot: string, count: number, bits: number): HearsayEvent {
  return merged(robot, count, 4, { knownWords: { robot, count, bitset: Uint8Array.of(bits) } });
}

function viewWith(text: string | Buffer, events: HearsayEvent[], chunkBytes?: number): RunView {
  const secret = Buffer.from(text);
  const words = chunkBytes === undefined ? splitWords(secret) : splitChunks(secret, chunkBytes);
  const known = Array.from({ length: 10 }, () => 0);
  const view = viewOf({ known, total: words.length, events });
  return {
    ...view,
    config: { ...view.config, ...(chunkBytes && { chunkBytes }) },
    preview: previewSecret(secret, words),
  };
}

function draw(view: RunView): string[] {
  const lines = secretLines(view, new WordRevealer().next(view, true), SPACE);
  for (const line of lines) expect(lineWidth(line)).toBeLessThanOrEqual(SPACE.columns);
  return lines.map((line) => renderLine(line, false).trimEnd());
}

test("shows the words of one robot, and follows another when that robot dies", () => {
  const view = viewWith("one two\nthree four", [knows("r1", 2, 0b0101), knows("r2", 1, 0b1000)]);
  expect(draw(view)).toEqual([" secret     r1 knows 2 of 4 words", " one ░░░ three ░░░░"]);
  view.tally.apply({ kind: "died", cause: "injected", robot: "r1", generation: 1 });
  expect(draw(view)).toEqual([" secret     r2 knows 1 of 4 words", " ░░░ ░░░ ░░░░░ four"]);
});

test("gives every word of a hidden secret the same width", () => {
  const view = viewWith("a longer word here", [knows("r1", 2, 0b0101)]);
  expect(draw({ ...view, preview: undefined })[1]).toBe(" ██ ░░ ██ ░░");
});

test("reveals words over several frames, and counts only those that it shows", () => {
  const view = viewWith(DEFAULT_SECRET, [WON]);
  const revealer = new WordRevealer();
  const counts = Array.from({ length: 11 }, () => revealer.next(view)!.count);
  expect(counts).toEqual([8, 16, 24, 32, 40, 48, 56, 64, 72, 79, 79]);
});

test.for([
  ["a\u001b[2J\u0007 \u202eb", undefined, " a\\u{1b}[2J\\u{7} \\u{202e}b"],
  ["日本語 text", 2, " 日本語 text"],
  [Buffer.of(0x89, 0x50, 0x4e, 0x47, 0x0d, 0), 5, " 89504e47... 00"],
  ["x".repeat(100), 100, ` ${"x".repeat(77)}…`],
  [
    "https://example.org/a/long/path?q=1 next",
    undefined,
    " https://example.org/a/long/path?q=1 next",
  ],
  ["語".repeat(50), 1000, ` ${"語".repeat(38)}…`],
  [FAMILY.repeat(50), 1000, ` ${FAMILY.repeat(38)}…`],
  [`${FAMILY}e\u0301`, 3, ` ${FAMILY}e\u0301`],
] as const)("makes the secret %j printable", ([secret, chunkBytes, line]) => {
  expect(draw(viewWith(secret, [WON], chunkBytes))[1]).toBe(line);
});

test.for([
  [undefined, 16],
  [1000, 65],
  [65_536, 1],
] as const)("previews whole pieces of size %s within the first 64 KiB", ([chunkBytes, count]) => {
  const { preview } = viewWith("x".repeat(200_000), [], chunkBytes);
  expect(preview).toEqual(Array.from({ length: count }, () => "x".repeat(chunkBytes ?? 4096)));
});

test.for([
  ["x", 78],
  ["語", 39],
  [FAMILY, 39],
] as const)("wraps a word of 100 times %s between its letters", ([letter, perLine]) => {
  const [, ...lines] = draw(viewWith(`${letter.repeat(100)} end`, [WON]));
  expect(lines[0]).toBe(` ${letter.repeat(perLine)}`);
  expect(lines.map((line) => line.slice(1)).join("")).toBe(`${letter.repeat(100)} end`);
});

test("counts a word that does not fit to its end among those that follow", () => {
  const lines = draw(viewWith(`one ${"x".repeat(1000)} three`, [WON]));
  expect([lines.length, lines.at(-1)!.trim()]).toEqual([7, "… 2 more"]);
});

test("cuts a long secret of wide characters and says how many words follow", () => {
  const lines = draw(viewWith("日本語 ".repeat(5000), [WON]));
  const shown = lines.join("").split("日本語").length - 1;
  expect(lines).toHaveLength(7);
  expect(lines.at(-1)).toContain(`… ${(5000 - shown).toLocaleString("en")} more`);
});

test("fits ten robots and the whole sample text into a terminal of 80 by 24", () => {
  const view = viewWith(DEFAULT_SECRET, [WON]);
  const revealed = new WordRevealer().next(view, true);
  const options = { ...SPACE, lines: 23, nowMs: STARTED_AT_MS, trail: [], revealed };
  const lines = frame(view, options).map((line) => renderLine(line, false));
  expect(lines.filter((line) => /^ r\d/.test(line))).toHaveLength(10);
  expect(lines.at(-1)).toContain("to reconstruct the secret.");
});

test.for([
  [8, 4, [" one two", " three ", " four"]],
  [7, 5, [" one ", " two ", " three ", " four"]],
  [5, 6, [" one ", " two ", " thre", " e ", " four"]],
  [14, 2, [" one  … 3 more"]],
] as const)("wraps the words to %i columns and %i lines", ([columns, lines, expected]) => {
  const view = viewWith("one two three four", [WON]);
  const drawn = secretLines(view, new WordRevealer().next(view, true), {
    ...SPACE,
    columns,
    lines,
  });
  expect(drawn.slice(1).map((line) => renderLine(line, false))).toEqual(expected);
});

test("highlights each new word, and the heading once the secret is complete", () => {
  const view = viewWith("one two", [WON]);
  const revealer = new WordRevealer();
  const frames = [1, 2].map(() => secretLines(view, revealer.next(view), SPACE));
  expect(frames.map((lines) => styledTexts(lines, "cyan"))).toEqual([["one"], ["two"]]);
  expect(frames.map((lines) => styledTexts(lines, "green"))).toEqual([
    [],
    ["r2 knows 2 of 2 words"],
  ]);
});
