/** Tests that the measurement tables in docs/workbench/glomers.md are up to date. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import {
  broadcastCells,
  BROADCAST_CONFIGS,
  measureBroadcast,
  LOG_CONFIGS,
  measureLog,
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

it("the documented results for the '--ack all' option match a new measurement", LONG, async () => {
  const choice = LOG_CONFIGS.find(({ args, periodMs }) => args.includes("all") && periodMs === 20);
  expect(PAGE).toContain(`\n| ${(await measureLog(choice!)).join(" | ")} |\n`);
});

it("every configuration has a table row", () => {
  for (const { label } of BROADCAST_CONFIGS) expect(PAGE).toContain(`\n| ${label} | `);
  for (const { program, args, periodMs } of LOG_CONFIGS)
    expect(PAGE).toContain(`\n| \`${[program, ...args].join(" ")}\` | ${periodMs} | `);
});
