/**
 * `npm run choices`: measures the broadcast and log configurations and regenerates the tables and
 * chart of docs/glomers.md. It runs in virtual time, so the results are deterministic.
 *
 * @module
 */
import { choicesChart } from "./choices_chart.ts";
import {
  type BroadcastLine,
  broadcastLine,
  BROADCAST_CONFIGS,
  LOG_CONFIGS,
  logLine,
  withChoices,
} from "./choices_page.ts";
import { pageCommand } from "./page_command.ts";

const ABOUT =
  "Measure batched and unbatched broadcast and log configurations in virtual time for docs/glomers.md.";

await pageCommand("choices", ABOUT, async (quick, directory) => {
  const choices = quick ? 2 : Infinity;
  const broadcasts: BroadcastLine[] = [];
  for (const choice of BROADCAST_CONFIGS.slice(0, choices)) {
    process.stderr.write(`${choice.label}\n`);
    broadcasts.push(await broadcastLine(choice));
  }
  const logs: string[][] = [];
  for (const choice of LOG_CONFIGS.slice(0, choices)) {
    process.stderr.write(`${choice.program} ${choice.args.join(" ")}, ${choice.periodMs} ms\n`);
    logs.push(await logLine(choice));
  }
  directory?.write("glomers.svg", choicesChart(broadcasts));
  directory?.update("glomers.md", (page) => withChoices(page, broadcasts, logs));
});
