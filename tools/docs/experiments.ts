/**
 * `npm run docs:experiments`: runs the commands of docs/results/theory.md, and updates the table and
 * the charts in the section of each. It also redraws the chart of docs/lab/gossipsub_degree.md.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { summaryTables } from "../../cli/experiment/report.ts";
import { type ChartName, chartSvg } from "../../lab/charts/charts.ts";
import type { ExperimentSummary } from "../../lab/charts/summary.ts";
import { ROOT } from "../entries.ts";
import { pageCommand, type PageDirectory } from "./page_command.ts";

const ABOUT = "Run the experiments of docs/results/theory.md. Only its real runs vary.";

/** The output file of the shortest experiment, which is the only one with `--quick`. */
const QUICK_FILE = "shape.csv";

const PAGE = join(ROOT, "docs/results/theory.md");
const GUIDE = join(ROOT, "docs/lab/gossipsub_degree.md");
const WORK_DIRECTORY = join(ROOT, ".cache/experiments");

/** Matches the file of an image. Its name ends with the chart, unless that is the measurement. */
const IMAGE = /(?:theory|gossipsub)-[a-z]+(?:-(coverage|cost))?\.svg/g;

await pageCommand("docs:experiments", ABOUT, (quick, directory) => {
  // An experiment would otherwise reuse the runs of an earlier version of the code.
  rmSync(WORK_DIRECTORY, { recursive: true, force: true });
  cpSync(join(ROOT, "docs/examples"), join(WORK_DIRECTORY, "docs/examples"), { recursive: true });
  const sections = readFileSync(PAGE, "utf8")
    .split(/^(?=## )/m)
    .map((text) => (quick && !text.includes(QUICK_FILE) ? text : updateSection(text, directory)));
  directory?.write("theory.md", sections.join(""));
  if (!quick) updateSection(readFileSync(GUIDE, "utf8"), directory);
});

function updateSection(section: string, directory: PageDirectory | undefined): string {
  const [, command] = /^npx hearsay (experiment [^`]*\.csv)/m.exec(section) ?? [];
  if (command === undefined) return section;
  process.stderr.write(`hearsay ${command}\n`);
  const args = [join(ROOT, "bin/hearsay.mjs"), ...command.split(/[\s\\]+/), "--json"];
  const json = execFileSync(process.execPath, args, {
    cwd: WORK_DIRECTORY,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const summary = JSON.parse(json.toString()) as ExperimentSummary;
  for (const [file, chart = "measurement"] of section.matchAll(IMAGE))
    directory?.write(
      file,
      chartSvg(summary, chart as ChartName, parseHTML("<html></html>").document),
    );
  const table = `${summaryTables(summary, {})[0]!.join("\n")}\n`;
  process.stdout.write(table);
  return section.replace(/(?<=```text\n)[^`]*/, table);
}
