/**
 * `npm run choices`: measures what the choices of broadcasts and logs cost and makes the tables
 * and the chart of docs/glomers.md. All in virtual time: the same come out every time.
 *
 * @module
 */
import { choicesChart } from "./choices_chart.ts";
import {
  type BroadcastLine,
  broadcastLine,
  BROADCASTINGS,
  LOGGINGS,
  logLine,
  withChoices,
} from "./choices_page.ts";
import { pageCommand } from "./page_command.ts";

const ABOUT =
  "Measures what unbatched and batched broadcasts and logs cost in virtual time, for docs/glomers.md.";

await pageCommand("choices", ABOUT, async (quick, directory) => {
  const choices = quick ? 2 : Infinity;
  const broadcasts: BroadcastLine[] = [];
  for (const choice of BROADCASTINGS.slice(0, choices)) {
    process.stderr.write(`${choice.how}\n`);
    broadcasts.push(await broadcastLine(choice));
  }
  const logs: string[][] = [];
  for (const choice of LOGGINGS.slice(0, choices)) {
    process.stderr.write(`${choice.program} ${choice.args.join(" ")}, ${choice.periodMs} ms\n`);
    logs.push(await logLine(choice));
  }
  directory?.write("glomers.svg", choicesChart(broadcasts));
  directory?.update("glomers.md", (page) => withChoices(page, broadcasts, logs));
});
