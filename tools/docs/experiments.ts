/**
 * `npm run experiments`: measures how rumours spread and makes the charts and tables of docs/theory.md.
 * The same files come out every time, to the byte.
 *
 * @module
 */
import { pageCommand } from "./page_command.ts";
import { chartFiles } from "./theory_charts.ts";
import { FULL_PLAN, QUICK_PLAN, trialsOf } from "./theory_plan.ts";
import { tablesOf, withTables } from "./theory_table.ts";
import { runTrials, trialKey } from "./theory_trials.ts";

const ABOUT =
  "Measures how fast a rumour spreads among robots and what it costs, for docs/theory.md.";

await pageCommand("experiments", ABOUT, (quick, directory) => {
  const plan = quick ? QUICK_PLAN : FULL_PLAN;
  const findings = runTrials(trialsOf(plan), (trial, { rounds, payloads }) => {
    const found = `${rounds.toFixed(1)} rounds, ${payloads.toFixed(2)} messages with words a robot`;
    process.stderr.write(`${trialKey(trial)}: ${found}\n`);
  });
  process.stdout.write(`${tablesOf(plan, findings)}\n`);
  for (const [name, svg] of chartFiles(plan, findings)) directory?.write(name, svg);
  directory?.update("theory.md", (page) => withTables(page, plan, findings));
});
