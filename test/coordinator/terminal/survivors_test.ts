/** Tests that the displays of a run count the survivors, and treat no permanent crash as a problem. */
import { expect, test } from "vitest";

import { metricsText } from "../../../coordinator/page/metrics.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import { frame } from "../../../coordinator/terminal/frame.ts";
import { ASCII } from "../../../ui/terminal/glyphs.ts";
import { renderLine } from "../../../ui/terminal/line.ts";
import { merged, styledTexts, viewOf } from "./views.ts";

test("shows victims as crashed, whether they were complete, down or had never started", () => {
  const base = viewOf({ known: [0, 0, 0, 0, 0] });
  const crashPlan = { rules: [{ kind: "crash-stop", robots: ["r1-r3"], afterMs: 50 }] } as const;
  const config = { ...base.config, crashPlan };
  const tally = new RunTally(base.slots, config);
  for (const robot of ["r1", "r2", "r4", "r5"]) tally.apply(merged(robot, 20, 20));
  tally.apply({ kind: "died", cause: "injected", robot: "r2", generation: 1 });
  expect(tally).toMatchObject({ complete: 2, down: ["r2"], missing: 1 });

  // The coordinator applies its own event again when it reads the stream.
  for (let i = 0; i < 2; i++) tally.apply({ kind: "crashed", robot: "", batch: 1, reason: "rule" });
  expect(tally).toMatchObject({ down: [], missing: 0, fired: new Map([["rule", 3]]) });
  const lines = frame(
    { ...base, config, tally },
    { columns: 80, lines: 24, glyphs: ASCII, trail: [], nowMs: 0 },
  );
  const text = lines.map((line) => renderLine(line, false)).join("\n");
  expect(text.match(/ crashed$/gm)).toHaveLength(3);
  expect(text).toContain("2 of 2 survivors know every word");
  expect(styledTexts(lines, "red")).toEqual([]);
  expect(metricsText(tally, false)).toContain("hearsay_known_ratio 1\n");
});
