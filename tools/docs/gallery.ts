/**
 * `npm run docs:gallery`: runs the experiments of gallery_entries.ts, checks them against their
 * independent values, and writes docs/results/gallery.md with its charts. It also redraws the chart
 * of docs/lab/streams.md.
 *
 * Measuring Serf, js-libp2p or Redis Cluster takes minutes, so the gallery compares the simulator
 * with the results that bench/ has recorded in docs/results.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { chartFigure, chartSvg } from "../../lab/charts/charts.ts";
import { type Figure, figureFile, type FigureMark } from "../../lab/charts/figure.ts";
import {
  type CombinationSummary,
  cutOffOf,
  type ExperimentSummary,
  formatMeasure,
  formatValue,
} from "../../lab/charts/summary.ts";
import { percent } from "../../lib/format.ts";
import { ROOT } from "../entries.ts";
import { GALLERY, type GalleryEntry, type Levels } from "./gallery_entries.ts";
import { thumbnailSvg } from "./gallery_thumbnail.ts";
import { markdownTable } from "./markdown_parts.ts";
import { pageCommand } from "./page_command.ts";

const ABOUT = "Run and check the experiments of docs/results/gallery.md, and write that page.";

/** The relative tolerance for formulas and scripts. The scripts have a sampling error of their own. */
const TOLERANCE = 0.03;

/** Charts are narrower than those that `experiment` saves, so that a phone can show their text. */
const CHART_WIDTH = 560;

const INTRODUCTION = `# Gallery

Each picture leads to a question about gossip, and to the command that answers it. A *robot* is a node, and a *word* is a piece of news.
Squares mark measurements of real systems, and "(log)" marks a logarithmic axis.`;

const METHOD = `Paste an entry's command to get exactly our numbers, and a page of charts. [Experiments](../lab/experiments.md) explains
how to ask your own question. Most charts show simulated means with 95% confidence intervals, beside the
[independent values](#how-the-answers-are-checked) that we check them against.

With \`--synchronous\`, all robots act at the same moment, [as in textbook models](../lab/measurements.md#the-model).`;

const CHECKS = `## How the answers are checked

Each entry is compared with a formula, an independent script or a real system, and no constant is fitted. The lists below give one
point of each chart, with the simulated value first.

In a clone, \`npm run docs:gallery\` runs every command, compares every point that has an independent value, and writes this page. It fails if two
values differ by more than ${percent(TOLERANCE)} and also by more than twice the simulation's margin of error. Real systems are noisier, so each has a limit of its own.`;

/** The heading and the introduction of the checks against each kind of source. */
const SOURCES: Readonly<Record<GalleryEntry["source"]["kind"], string>> = {
  formula: "### Formulas",
  "independent script": `### Independent scripts

The script [models.mjs](../examples/models.mjs) imports nothing from hearsay. We wrote its models from the same rules as the protocols,
so they check the simulator and the code, but not our understanding of a paper.`,
  "real system": "### Real systems",
};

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
  const checks: { kind: string; item: string }[] = [];
  for (const [group, entries] of Object.entries(GALLERY)) {
    sections.push(`## ${group}`);
    for (const entry of quick ? entries.slice(0, 1) : entries) {
      const summary = runExperiment(commandOf(entry));
      const comparisons = compare(entry, summary);
      process.stdout.write(`${entry.question}\n${tableOf(entry, summary, comparisons)}\n\n`);
      for (const comparison of comparisons) check(entry, summary, comparison);
      index.push(indexRow(entry, summary));
      sections.push(sectionOf(entry));
      checks.push({ kind: entry.source.kind, item: checkItem(entry, comparisons) });
      const figure = figureOf(entry, summary, comparisons);
      const chart = figureFile(figure, parseHTML("<html></html>").document, CHART_WIDTH);
      directory?.write(`gallery-${entry.name}.svg`, chart);
      directory?.write(`gallery-${entry.name}-small.svg`, thumbnailSvg(figure));
    }
  }
  const lists = Object.entries(SOURCES).flatMap(([kind, heading]) => [
    heading,
    checks.flatMap((each) => (each.kind === kind ? each.item : [])).join("\n"),
  ]);
  const pictures = markdownTable(["chart", "question and answer"], index);
  const parts = [INTRODUCTION, pictures, METHOD, ...sections, CHECKS, ...lists];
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
    const isHeadline = hasLevels(row, headline.levels);
    const cells = [formatMeasure(row, summary.measure), formatValue(independent)];
    return { row, independent, isHeadline, cells };
  });
}

function hasLevels(row: CombinationSummary, levels: Levels): boolean {
  return Object.entries(levels).every(([name, level]) => row.levels[name] === level);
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

function anchorOf({ question }: GalleryEntry): string {
  return `#${question
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-")}`;
}

/** Returns a row of the opening table, which the site's style sheet turns into a card. */
function indexRow(entry: GalleryEntry, { combinations, measure }: ExperimentSummary): string[] {
  const { name, question, axes } = entry;
  const answer = entry.answer(
    (levels) => combinations.find((row) => hasLevels(row, levels))!.estimates[measure]!.mean,
  );
  return [
    `[![Chart: ${axes.y}](gallery-${name}-small.svg)](${anchorOf(entry)})`,
    `**[${question}](${anchorOf(entry)})**<br>${answer}`,
  ];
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

function sectionOf(entry: GalleryEntry): string {
  const { name, question, axes, explanation } = entry;
  return [
    `### ${question}`,
    `\`\`\`sh\n${commandOf(entry)}\n\`\`\``,
    `![Chart: ${axes.y}, by ${axes.x}](gallery-${name}.svg)`,
    explanation.replaceAll(/\n +/g, "\n"),
  ].join("\n\n");
}

function checkItem(entry: GalleryEntry, comparisons: readonly Comparison[]): string {
  const { headline, source, tolerance, isFailure } = entry;
  const { cells } = comparisons.find(({ isHeadline }) => isHeadline)!;
  return [
    `- [${headline.label}](${anchorOf(entry)}): **${cells.join("** against **")}**${isFailure ? ", so the prediction is wrong" : ""}.`,
    source.text.replaceAll(/\n +/g, "\n  "),
    ...(tolerance === undefined ? [] : [`The limit is ${percent(tolerance)}.`]),
    ...(source.commandAt ? [`\`${source.commandAt(headline.levels)}\``] : []),
  ].join("\n  ");
}

/** Returns the experiment's first chart without its single runs, and with the independent values. */
function figureOf(
  { source, question, axes, isCumulative }: GalleryEntry,
  summary: ExperimentSummary,
  comparisons: readonly Comparison[],
): Figure {
  if (isCumulative) {
    const { x, y, ...figure } = chartFigure(summary, "distribution", { isLogX: true });
    const labeled = { x: { ...x, label: axes.x }, y: { ...y, label: axes.y } };
    return { ...figure, ...labeled, title: question, notes: [] };
  }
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
  // The legend has each protocol's full name, so its tick needs only the first parameter.
  const ticks = figure.x.ticks.map(([value, text]) => [value, text.split(":")[1] ?? text] as const);
  const x = { ...figure.x, label: axes.x, ticks };
  const y = { ...figure.y, label: axes.y };
  return { ...figure, title: question, x, y, panels, notes: [] };
}

function degreeChart(): string {
  const guide = readFileSync(join(ROOT, "docs/lab/streams.md"), "utf8");
  const [command] = /^npx hearsay experiment [^`]*\.csv/m.exec(guide)!;
  return chartSvg(runExperiment(command), "cost", parseHTML("<html></html>").document);
}
