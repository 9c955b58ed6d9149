/** Tests that the measurement tables in docs/glomers.md are up to date. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import {
  broadcastCells,
  BROADCAST_CONFIGS,
  broadcastLine,
  LOG_CONFIGS,
  logLine,
} from "../../../tools/docs/choices_page.ts";

const PAGE = readFileSync(join(import.meta.dirname, "../../../docs/glomers.md"), "utf8");

/** Configurations that are quick to measure. `npm run choices` regenerates the whole table. */
const QUICK = ["hub, 440 ms, --slack-ms 25", "hub, 1700 ms, --slack-ms 20"];

it.each(QUICK)("the documented results for %s match a new measurement", async (label) => {
  const choice = BROADCAST_CONFIGS.find((each) => each.label === label);
  expect(PAGE).toContain(`\n| ${broadcastCells(await broadcastLine(choice!)).join(" | ")} |\n`);
});

it("the documented results for --ack all match a new measurement", async () => {
  const choice = LOG_CONFIGS.find(({ args, periodMs }) => args.includes("all") && periodMs === 20);
  expect(PAGE).toContain(`\n| ${(await logLine(choice!)).join(" | ")} |\n`);
});

it("every configuration has a table row", () => {
  for (const { label } of BROADCAST_CONFIGS) expect(PAGE).toContain(`\n| ${label} | `);
  for (const { program, args, periodMs } of LOG_CONFIGS)
    expect(PAGE).toContain(`\n| \`${[program, ...args].join(" ")}\` | ${periodMs} | `);
});
