/** Tests the series behind the charts of a test's page. */
import { expect, test } from "vitest";

import type { Operation } from "../../../../workbench/checkers/history.ts";
import { rates } from "../../../../workbench/maelstrom/page/series.ts";

test.for([10, 10.01, 10.19])("a steady rate stays level until the end at %s s", (endS) => {
  const operations = Array.from(
    { length: Math.round(1000 * endS) },
    (_, i) => ({ f: "read", type: "ok", completedNs: (i + 0.5) * 1e6 }) as Operation,
  );
  const [{ points }] = rates(operations, endS) as [ReturnType<typeof rates>[number]];
  expect(new Set(points.map(({ y }) => Math.round(y)))).toEqual(new Set([1000]));
});
