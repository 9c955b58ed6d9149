/**
 * `npm run reconciliation`: measures what every strategy costs and makes the chart and the tables of
 * docs/reconciliation.md. The same files come out every time, to the byte.
 *
 * @module
 */
import {
  FULL_PLAN,
  QUICK_PLAN,
  reconciliationFindings,
} from "../reconciliation/reconciliation_table.ts";
import { pageCommand } from "./page_command.ts";
import {
  reconciliationChart,
  reconciliationTables,
  withReconciliationTables,
} from "./reconciliation_page.ts";

const ABOUT = `Measures how many bytes and round trips two replicas need until neither lacks anything, with every
strategy, for docs/reconciliation.md.`;

await pageCommand("reconciliation", ABOUT, (quick, directory) => {
  const plan = quick ? QUICK_PLAN : FULL_PLAN;
  const findings = [...reconciliationFindings(plan, (step) => process.stderr.write(`${step}\n`))];
  process.stdout.write(`${reconciliationTables(findings)}\n`);
  directory?.write("reconciliation.svg", reconciliationChart(findings));
  directory?.update("reconciliation.md", (page) => withReconciliationTables(page, findings));
});
