/**
 * `npm run docs:experiments`: measures rumor spreading and regenerates the charts and tables of
 * docs/results/theory.md. The output is deterministic.
 *
 * @module
 */
import { pageCommand } from "./page_command.ts";
import { chartFiles } from "./theory_charts.ts";
import { FULL_PLAN, QUICK_PLAN, trialsOf } from "./theory_plan.ts";
import { tablesOf, withTables } from "./theory_table.ts";
import { runTrials, trialKey } from "./theory_trials.ts";

const ABOUT = "Measure the speed and message cost of rumor spreading for docs/results/theory.md.";

await pageCommand("docs:experiments", ABOUT, (quick, directory) => {
  const plan = quick ? QUICK_PLAN : FULL_PLAN;
  const results = runTrials(trialsOf(plan), (trial, { rounds, payloads }) => {
    const summary = `${rounds.toFixed(1)} rounds, ${payloads.toFixed(2)} payload messages per robot`;
    process.stderr.write(`${trialKey(trial)}: ${summary}\n`);
  });
  process.stdout.write(`${tablesOf(plan, results)}\n`);
  for (const [name, svg] of chartFiles(plan, results)) directory?.write(name, svg);
  directory?.update("theory.md", (page) => withTables(page, plan, results));
});
