/**
 * Tests the conversion of V8 block coverage to line coverage.
 *
 * @module
 */
import { expect, test } from "vitest";

import { lineCoverage } from "./line_coverage.ts";

const SOURCE = `// Non-ASCII text must not shift offsets: üüüüüüüüüüüüüüüü
type Sign = 1 | -1;
function sign(value: number): Sign {
  if (value < 0)
    return -1;
  return 1;
}`;

test("counts only lines with statements, using the innermost range", () => {
  const startOffset = SOURCE.indexOf("return -1;");
  const ranges = [
    { startOffset: 0, endOffset: SOURCE.length, count: 1 },
    { startOffset, endOffset: startOffset + "return -1;".length, count: 0 },
  ];
  expect(lineCoverage(SOURCE, ranges)).toEqual({ covered: [4, 6], missed: [5] });
});

test("reports every statement of a file that was never loaded as missed", () => {
  expect(lineCoverage(SOURCE, [])).toEqual({ covered: [], missed: [4, 5, 6] });
});
