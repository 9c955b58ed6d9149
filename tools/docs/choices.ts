/**
 * `npm run docs:choices`: measures different configurations of the broadcast programs, and
 * regenerates the table and chart in docs/workbench/glomers.md. It runs in virtual time, so the
 * results are deterministic.
 *
 * @module
 */
import { choicesChart } from "./choices_chart.ts";
import {
  type BroadcastResult,
  measureBroadcast,
  BROADCAST_CONFIGS,
  withChoices,
} from "./choices_page.ts";
import { pageCommand, type PageDirectory } from "./page_command.ts";

const ABOUT =
  "Compare configurations of the broadcast programs, and update docs/workbench/glomers.md.";

await pageCommand("docs:choices", ABOUT, measure, "docs");

async function measure(quick: boolean, directory: PageDirectory | undefined): Promise<void> {
  const choices = quick ? 2 : Infinity;
  const broadcasts: BroadcastResult[] = [];
  for (const choice of BROADCAST_CONFIGS.slice(0, choices)) {
    process.stderr.write(`${choice.label}\n`);
    broadcasts.push(await measureBroadcast(choice));
  }
  directory?.write("images/glomers.svg", choicesChart(broadcasts));
  directory?.update("workbench/glomers.md", (page) => withChoices(page, broadcasts));
}
