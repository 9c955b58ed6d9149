/** Tests the note that rumor's exchanges overlap, from the options to the displays. */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

import { planSimulation } from "../../../lab/sweep/plan.ts";
import { describeOverlap } from "../../../results/overlap.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { experiment } from "../../cli/experiment/support.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";

const REGIONS = fileURLToPath(new URL("../../../docs/examples/regions.csv", import.meta.url));

test.for<[SettingValues, boolean]>([
  [{}, false],
  [{ synchronous: true }, false],
  [{ latency: "49ms" }, false],
  [{ latency: "50ms" }, true],
  [{ latency: "20ms..80ms", gossipMs: 200 }, false],
  [{ delayMs: 20 }, false],
  [{ delayMs: 30 }, true],
  [{ reorder: 0.3 }, true],
  [{ latency: REGIONS }, true],
  [{ chunkBytes: 20_000, mbitPerSec: 1 }, true],
  [{ chunkBytes: 20_000, mbitPerSec: 10 }, false],
  [{ chunkBytes: 20_000, mbitPerSec: 10, words: 10 }, true],
  [{ chunkBytes: 20_000, mbitPerSec: 10, publishEveryMs: 10 }, true],
  [{ chunkBytes: 20_000, mbitPerSec: 10, publishEveryMs: 1000 }, false],
])("tells whether rumor's exchanges overlap with %o", ([settings, overlaps]) => {
  const { base } = planSimulation({ protocol: "rumor", ...settings }).series;
  expect(describeOverlap(base) !== undefined).toBe(overlaps);
});

test("sim shows the note, with the option that removes the overlap", async () => {
  const { stdout } = await hearsayInProcess("sim --protocol rumor --latency 60ms".split(" "));
  expect(stdout).toMatch(/^warning +exchanges overlap.*--gossip-interval/m);
});

test("an experiment warns once, and marks the rows whose exchanges overlap", async () => {
  const { summary, rows } = await experiment(
    "--protocol rumor,flood --words 1 --latency 5ms,20ms..80ms --seeds 2 --jobs 1",
  );
  expect(summary.warnings.filter((warning) => warning.includes("overlap"))).toEqual([
    expect.stringMatching(
      /^In 2 of \d runs: .* about (4[89]|5[0-2])% of the round trips take 100 ms/,
    ),
  ]);
  const marked = rows.filter(({ note }) => note!.includes("overlap"));
  const expected = { protocol: "rumor", latency: "20ms..80ms" };
  expect(marked).toMatchObject([expected, expected]);
});
