/**
 * `npm run docs:experiments [-- NAME...]`: runs the commands of docs/results/theory.md, or those that
 * write `NAME.csv`, and updates the table and the charts in the section of each.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { summaryTables } from "../../cli/experiment/report.ts";
import { type ChartName, chartSvg } from "../../ui/experiment/charts.ts";
import type { ExperimentSummary } from "../../ui/experiment/summary.ts";
import { ROOT } from "../entries.ts";

const RESULTS = join(ROOT, "docs/results");
const PAGE = join(RESULTS, "theory.md");
const WORK_DIRECTORY = join(ROOT, ".cache/experiments");

/** Matches the file of an image. Its name ends with the chart, unless that is the measurement. */
const IMAGE = /(?<=\]\()theory-[a-z]+(?:-(coverage|cost))?\.svg/g;

const names = process.argv.slice(2);
const sections = readFileSync(PAGE, "utf8").split(/^(?=## )/m);
const unknown = names.find((name) => !sections.some((text) => text.includes(`--out ${name}.csv`)));
if (unknown !== undefined) throw new Error(`no command in ${PAGE} writes ${unknown}.csv`);
mkdirSync(WORK_DIRECTORY, { recursive: true });
writeFileSync(PAGE, sections.map(updateSection).join(""));

function updateSection(section: string): string {
  const [, command, name = ""] =
    /^npx hearsay (experiment [^`]*--out (\w+)\.csv)/m.exec(section) ?? [];
  if (command === undefined || (names.length > 0 && !names.includes(name))) return section;
  process.stderr.write(`hearsay ${command}\n`);
  const args = [join(ROOT, "bin/hearsay.mjs"), ...command.split(/[\s\\]+/), "--json"];
  const json = execFileSync(process.execPath, args, {
    cwd: WORK_DIRECTORY,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const summary = JSON.parse(json.toString()) as ExperimentSummary;
  for (const [file, chart = "measurement"] of section.matchAll(IMAGE))
    writeFileSync(
      join(RESULTS, file),
      chartSvg(summary, chart as ChartName, parseHTML("<html></html>").document),
    );
  return section.replace(/(?<=```text\n)[^`]*/, `${summaryTables(summary, {})[0]!.join("\n")}\n`);
}
