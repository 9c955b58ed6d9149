/**
 * `npm run docs:gallery`: runs the experiments of gallery_entries.ts, checks them against their
 * independent values, and writes docs/results/gallery.md with its charts. It also redraws the chart
 * of docs/lab/streams.md.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { chartFigure, chartSvg } from "../../lab/charts/charts.ts";
import { figureFile, type FigureMark } from "../../lab/charts/figure.ts";
import {
  type CombinationSummary,
  cutOffOf,
  describeMeasure,
  type ExperimentSummary,
  formatMeasure,
  formatValue,
} from "../../lab/charts/summary.ts";
import { capitalize, percent } from "../../lib/format.ts";
import { ROOT } from "../entries.ts";
import { GALLERY, type GalleryEntry } from "./gallery_entries.ts";
import { markdownTable } from "./markdown_parts.ts";
import { pageCommand } from "./page_command.ts";

const ABOUT = "Run and check the experiments of docs/results/gallery.md, and write that page.";

/** The relative tolerance for formulas and scripts. The scripts have a sampling error of their own. */
const TOLERANCE = 0.03;

const INTRODUCTION = `# Gallery

Each entry answers a question about gossip with one command, and checks the answer against a formula, an independent script or a
real system. No constant is fitted. A *robot* is a node, and a *word* is a piece of news.`;

const METHOD = `Paste a command to get exactly our numbers, and a page of charts, in less than a minute. Our values are simulated means with 95%
confidence intervals, and a value without one was the same in every run. [Experiments](../lab/experiments.md) explains
how to ask your own question.

With \`--synchronous\`, all robots act at the same moment, as in textbook models. Without it, a word can take several hops in one
round, so it needs fewer rounds.`;

const CLOSING = `## How this page is checked

In a clone, \`npm run docs:gallery\` runs every command and writes this page. It fails if two values differ by more than the larger
of the entry's tolerances, or if a prediction that is shown as wrong turns out to be right.

The scripts are in [models.mjs](../examples/models.mjs), which imports nothing from hearsay. We wrote them from the same rules as the protocols,
so they check the simulator and the code, but not our reading of a paper. No value on this page is quoted from a paper. Each
[protocol's](../lab/protocols.md) source file cites its origin. The values of real systems are recorded by the linked benchmarks.`;

/** A combination that has an independent value. */
interface Comparison {
  readonly row: CombinationSummary;
  readonly independent: number;
  readonly isHeadline: boolean;
  /** Our value and the independent one, formatted. */
  readonly cells: readonly string[];
}

await pageCommand("docs:gallery", ABOUT, (quick, directory) => {
  const index: string[][] = [];
  const sections: string[] = [];
  for (const [group, entries] of Object.entries(GALLERY)) {
    index.push([`**${group}**`, "", "", "", "", ""]);
    sections.push(`## ${group}`);
    for (const entry of quick ? entries.slice(0, 1) : entries) {
      const summary = runExperiment(commandOf(entry));
      const comparisons = compare(entry, summary);
      const table = tableOf(entry, summary, comparisons);
      process.stdout.write(`${entry.question}\n${table}\n\n`);
      for (const comparison of comparisons) check(entry, summary, comparison);
      index.push(indexRow(entry, comparisons));
      sections.push(sectionOf(entry, summary, table));
      directory?.write(`gallery-${entry.name}.svg`, chartOf(entry, summary, comparisons));
    }
  }
  const header = ["question", "protocol", "example", "ours", "independent", "source"];
  const parts = [INTRODUCTION, markdownTable(header, index), METHOD, ...sections, CLOSING];
  directory?.write("gallery.md", `${parts.join("\n\n")}\n`);
  if (!quick) directory?.write("gossipsub-degree-cost.svg", degreeChart());
});

function commandOf({ options, name }: GalleryEntry): string {
  return `npx hearsay experiment ${options.join(" \\\n  ")} --out ${name}.csv`;
}

/** Runs a command that ends with its output file. That goes elsewhere, so no old runs are resumed. */
function runExperiment(command: string): ExperimentSummary {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-gallery-"));
  const args = [...command.split(/[\s\\]+/).slice(2, -1), join(directory, "out.csv"), "--json"];
  try {
    const json = execFileSync(process.execPath, ["bin/hearsay.mjs", ...args], {
      cwd: ROOT,
      stdio: ["ignore", "pipe", "inherit"],
      maxBuffer: Infinity,
    });
    return JSON.parse(json.toString()) as ExperimentSummary;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function compare({ source, headline }: GalleryEntry, summary: ExperimentSummary): Comparison[] {
  return summary.combinations.flatMap((row) => {
    const independent = source.valueAt(row.levels);
    if (independent === undefined) return [];
    const isHeadline = Object.entries(headline.levels).every(([k, v]) => row.levels[k] === v);
    const cells = [formatMeasure(row, summary.measure), formatValue(independent)];
    return { row, independent, isHeadline, cells };
  });
}

function check(
  { name, tolerance = TOLERANCE, isFailure = false }: GalleryEntry,
  { measure }: ExperimentSummary,
  { row, independent, isHeadline, cells }: Comparison,
): void {
  const place = `${name} at ${JSON.stringify(row.levels)}`;
  if (cutOffOf(row, measure) !== undefined) throw new Error(`${place}: the runs were cut off`);
  const { mean, margin, interval } = row.estimates[measure]!;
  // Wilson's interval is asymmetric, so its margin depends on the side.
  const reach = margin ?? Math.abs(interval![independent < mean ? 0 : 1] - mean);
  // Among this many means, some lie outside their 95% interval, but none should be twice as far.
  const agrees = Math.abs(mean - independent) <= Math.max(tolerance * independent, 2 * reach);
  if (isFailure ? isHeadline && agrees : !agrees)
    throw new Error(`${place}: ${cells.join(" and ")} must ${agrees ? "differ" : "agree"}`);
}

function indexRow(entry: GalleryEntry, comparisons: readonly Comparison[]): string[] {
  const { question, protocol, headline, source, isFailure } = entry;
  const anchor = question
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
  const { cells } = comparisons.find(({ isHeadline }) => isHeadline)!;
  // Non-breaking spaces keep a value on one line in this wide table.
  const values = cells.map((cell) => cell.replaceAll(" ", "\u00A0"));
  const kind = source.kind + (isFailure ? ": **differs**" : "");
  return [`[${question}](#${anchor})`, protocol, headline.label, ...values, kind];
}

function tableOf(
  { source }: GalleryEntry,
  { factors, measure }: ExperimentSummary,
  comparisons: readonly Comparison[],
): string {
  const names = factors.map(({ name }) => name);
  return markdownTable(
    [...names, `ours: \`${measure}\``, source.label ?? source.kind],
    comparisons.map(({ row, cells }) => [...names.map((name) => row.levels[name]!), ...cells]),
  );
}

function sectionOf(entry: GalleryEntry, summary: ExperimentSummary, table: string): string {
  const { source, headline, tolerance = TOLERANCE } = entry;
  const factors = summary.factors.map(({ name }) => name).join(" and ");
  const limit = entry.isFailure
    ? ""
    : `\nTolerance: ${percent(tolerance)}, or twice our margin of error.`;
  const command = source.commandAt
    ? `\nIn a clone, get one row with \`${source.commandAt(headline.levels)}\`.`
    : "";
  return [
    `### ${entry.question}`,
    unindent(entry.answer),
    `\`\`\`sh\n${commandOf(entry)}\n\`\`\``,
    `![${entry.quantity ?? capitalize(describeMeasure(summary.measure, summary))}, by ${factors}](gallery-${entry.name}.svg)`,
    table,
    `**Source: ${source.kind}.** ${unindent(source.text)}${command}${limit}`,
  ].join("\n\n");
}

/** Draws the experiment's first chart without its single runs, and with the independent values. */
function chartOf(
  { source, question, quantity }: GalleryEntry,
  summary: ExperimentSummary,
  comparisons: readonly Comparison[],
): string {
  const { measure } = summary;
  const combinations = summary.combinations.map((row) => {
    const comparison = comparisons.find((each) => each.row === row);
    return {
      ...row,
      estimates: { [measure]: { ...row.estimates[measure]!, sample: [] } },
      predictions: comparison ? { [measure]: comparison.independent } : {},
    };
  });
  const view = summary.observedNames ? { isLogY: false } : {};
  const figure = chartFigure({ ...summary, combinations }, "measurement", view);
  const legend = source.label ?? source.kind;
  const restyle = (mark: FigureMark): FigureMark => {
    if (mark.kind !== "theory") return mark;
    if (source.kind !== "real system") return { ...mark, legend };
    // A real value is a square to the left of ours, which would otherwise cover it.
    const dodge = mark.dodge! - (figure.x.type === "categorical" ? 0.1 : 0.4);
    return { kind: "real", points: mark.points, legend, dodge };
  };
  const panels = figure.panels.map((panel) => ({ ...panel, marks: panel.marks.map(restyle) }));
  const y = { ...figure.y, label: quantity ?? figure.y.label };
  return figureFile(
    { ...figure, title: question, y, panels, notes: [] },
    parseHTML("<html></html>").document,
  );
}

function degreeChart(): string {
  const guide = readFileSync(join(ROOT, "docs/lab/streams.md"), "utf8");
  const [command] = /^npx hearsay experiment [^`]*\.csv/m.exec(guide)!;
  return chartSvg(runExperiment(command), "cost", parseHTML("<html></html>").document);
}

function unindent(text: string): string {
  return text.replaceAll(/\n +/g, "\n");
}
