/**
 * `npm run docs:reconciliation`: measures the cost of each strategy and regenerates the chart and tables
 * of docs/results/reconciliation.md. The output is deterministic.
 *
 * @module
 */
import {
  FULL_PLAN,
  QUICK_PLAN,
  measureStrategies,
} from "../reconciliation/reconciliation_table.ts";
import { pageCommand } from "./page_command.ts";
import {
  reconciliationChart,
  reconciliationTables,
  withReconciliationTables,
} from "./reconciliation_page.ts";

const ABOUT = `Measure the bytes and round trips of each reconciliation strategy for docs/results/reconciliation.md.`;

await pageCommand("docs:reconciliation", ABOUT, (quick, directory) => {
  const plan = quick ? QUICK_PLAN : FULL_PLAN;
  const results = [...measureStrategies(plan, (step) => process.stderr.write(`${step}\n`))];
  process.stdout.write(`${reconciliationTables(results)}\n`);
  directory?.write("reconciliation.svg", reconciliationChart(results));
  directory?.update("reconciliation.md", (page) => withReconciliationTables(page, results));
});
