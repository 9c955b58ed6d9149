/** Tests that the measurement table in docs/workbench/glomers.md is up to date. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import {
  broadcastCells,
  BROADCAST_CONFIGS,
  measureBroadcast,
} from "../../../tools/docs/choices_page.ts";
import { LONG } from "../../support/runs.ts";

const PAGE = readFileSync(join(import.meta.dirname, "../../../docs/workbench/glomers.md"), "utf8");

/**
 * Configurations that are fast enough to measure in a test. `npm run docs:choices` measures all of them.
 */
const FAST_CONFIGS = ["hub, 440 ms, --slack 25ms", "hub, 1700 ms, --slack 20ms"];

it.each(FAST_CONFIGS)(
  "the documented results for %s match a new measurement",
  LONG,
  async (label) => {
    const choice = BROADCAST_CONFIGS.find((each) => each.label === label);
    expect(PAGE).toContain(
      `\n| ${broadcastCells(await measureBroadcast(choice!)).join(" | ")} |\n`,
    );
  },
);

it("every configuration has a table row", () => {
  for (const { label } of BROADCAST_CONFIGS) expect(PAGE).toContain(`\n| ${label} | `);
});
