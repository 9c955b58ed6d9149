/**
 * Tests the table of an observer's numbers.
 *
 * @module
 */
import { expect, test } from "vitest";
import type { ObservedRound, ObservedValues } from "../../lib/gossip/observation.ts";
import { UNICODE } from "../../ui/terminal/glyphs.ts";
import { renderLine } from "../../ui/terminal/line.ts";
import { observationLines } from "../../results/observation_lines.ts";

function curveOf(
  length: number,
  valuesOf: (round: number) => ObservedValues,
  marked = -1,
): ObservedRound[] {
  return Array.from({ length }, (_, round) => ({
    round,
    timeMs: 100 * round,
    robotsUp: 10,
    missingReports: Number(round === marked),
    values: valuesOf(round),
  }));
}

function render(curve: ObservedRound[], names: string[] = [], lines = Infinity): string[] {
  return observationLines({ names, curve }, { glyphs: UNICODE, lines }).map((line) =>
    renderLine(line, false),
  );
}

test("shows the last value, the curve and the range of each name", () => {
  const curve = curveOf(
    8,
    (round) => ({
      error: 10 ** (-40 * round),
      drift: 3 - round,
      ...(round > 3 && { late: 2 }),
    }),
    2,
  );
  expect(render(curve, ["never"]).join("\n")).toMatchInlineSnapshot(`
    "observed           round 7  curve                       range
    never                    -                              no value
    error               1e-280  █▇▆▅▄▃▂▁                    1e-280 to 1, log
    drift                   -4  █▇▆▅▄▃▂▁                    -4 to 3
    late                     2      ▁▁▁▁                    constant
    missing reports          0    !                         1 round marked"
  `);
});

test("shows that a fraction is just below 1, but ignores an error of floating point", () => {
  const lines = render(curveOf(1, () => ({ decided: 1 - 1 / 1_000_000, mass: 1 - 1e-15 })));
  expect(lines.slice(1).map((line) => line.split(/ +/)[1])).toEqual(["0.999999", "1"]);
});

test("names a constant that the last round lacks", () => {
  const [, line] = render(curveOf(3, (round) => (round < 2 ? { x: 7 } : {})));
  expect(line).toMatch(/^x +- .* constant 7$/);
});

test("keeps one spike and one marked round among 50,000", () => {
  const [, values, marks] = render(
    curveOf(50_000, (round) => ({ x: Number(round === 12_345) }), 40_001),
  );
  expect(values).toMatch(/ ▁{5}█▁+ +0 to 1$/);
  expect(marks).toMatch(/^missing reports +0 +! +1 round marked$/);
});

test("fits 32 long names into the space without cutting a number", () => {
  const names = Array.from({ length: 32 }, (_, i) => `n${i}`.padEnd(32, "x"));
  const curve = curveOf(
    99,
    (round) => Object.fromEntries(names.map((name) => [name, -1.234e-300 * (round + 1)])),
    1,
  );
  const lines = render(curve, names, 10);
  expect(lines.filter((line) => line.length > 80 || line.endsWith("…"))).toEqual([]);
  expect(lines.slice(8)).toEqual([expect.stringContaining("missing reports"), "… 25 more"]);
});
