/**
 * Turns the summary of an experiment into its charts. This module imports Observable Plot, which
 * the package does not install, so only the page's bundled script and the tools may import it.
 *
 * @module
 */
import { formatDuration, pluralize } from "../../lib/format.ts";
import {
  type CumulativeStep,
  PERCENTILE_NAMES,
  type PercentileName,
} from "../../lib/gossip/distribution.ts";
import {
  categoricalAxis,
  type FigureAxis,
  fittedAxis,
  needsLogScale,
  numericAxis,
  valueAxis,
} from "../../ui/web/axis.ts";
import {
  type Figure,
  figureFile,
  type FigureMark,
  type FigurePoint,
  isSingleRuns,
} from "./figure.ts";
import { curveMarks, observedAxis } from "./observed.ts";
import {
  chartedCosts,
  type CombinationSummary,
  countInMeans,
  costPeriods,
  cutOffOf,
  describeMeasure,
  explainCosts,
  explainCutOff,
  explainPercentiles,
  type ExperimentSummary,
  type Factor,
  formatMeasure,
  formatPercentile,
  formatUnreached,
  lacksTicks,
  type MeasureName,
  measureOf,
  shortLevels,
  UNREACHED_NOTE,
} from "./summary.ts";

/** An observed experiment has a curve for each name, such as `curve-error`, a chart for each array, and `coverage` only if it has words. */
export type ChartName =
  | "measurement"
  | "distribution"
  | "coverage"
  | "cost"
  | `${"curve" | "array"}-${string}`;

type Statistic = "mean" | PercentileName;

/** The reader's choices. Each has a default that suits the data. */
export interface ChartView {
  readonly measure?: MeasureName;
  /** The statistic over runs that the measurement chart draws. */
  readonly statistic?: Statistic;
  /** Name of the factor on the x axis of the measurement chart. */
  readonly factor?: string;
  readonly cost?: MeasureName;
  readonly isLogX?: boolean;
  readonly isLogY?: boolean;
}

/** Returns the file that "Save as SVG" gives. In Node, pass a `document` from linkedom. */
export function chartSvg(
  summary: ExperimentSummary,
  name: ChartName,
  document: Document,
  view: ChartView = {},
): string {
  return figureFile(chartFigure(summary, name, view), document);
}

export function chartFigure(summary: ExperimentSummary, name: ChartName, view: ChartView): Figure {
  const [kind, curve] = name.split("-") as [keyof typeof CHARTS, string?];
  const resolved = withDefaults(summary, curve ? { ...view, measure: curve } : view);
  const showsCosts =
    name === "cost" ||
    ((name === "measurement" || name === "distribution") &&
      measureOf(resolved.measure, summary).kind === "cost");
  const {
    measures,
    statistic = "mean",
    note,
    ...figure
  } = CHARTS[kind](showsCosts ? withCostPeriods(summary) : summary, resolved);
  const marks = figure.panels.flatMap((panel) => panel.marks);
  const hasMeans = kind !== "distribution" && kind !== "array";
  const plural = statistic === "mean" ? "means" : "percentiles";
  const notes = [
    marks.length === 0 && "No run has finished.",
    showsCosts && explainCosts(summary),
    explainCutOff(summary, measures),
    note,
    hasMeans && describeSample(summary, kind, plural),
    kind !== "curve" &&
      hasMeans &&
      summary.combinations.some(({ observed, statuses }) => observed && statuses["timed-out"]) &&
      `The ${plural} include runs that timed out.`,
    marks.some((mark) => mark.kind.startsWith("partial-")) &&
      "In a dashed mean, runs that have ended keep their last value, and runs without a value are omitted.",
    statistic === "mean" &&
      marks.some(({ isPartial }) => isPartial) &&
      "A hollow point marked n/N shows a mean of only the n runs out of N that have a value.",
    marks.some(({ kind: markKind, label }) => markKind === "missing" && label?.includes("∞")) &&
      UNREACHED_NOTE,
    marks.some(({ kind: markKind, label }) => markKind === "missing" && /\b0\/\d/.test(label!)) &&
      "0/N means that none of the N runs has a value.",
    [figure.x, figure.y].some(({ type, ticks }) => type === "log" && ticks[0]![0] === 0) &&
      "Zero is drawn apart, at the start of the log scale.",
    marks.some(
      (mark) =>
        mark.kind === "interval" &&
        mark.points.some(([x, y]) => isClipped(x, figure.x) || isClipped(y, figure.y)),
    ) && "Intervals are clipped at the ends of the axis.",
  ];
  const title = figure.title.replace(/^./, (letter) => letter.toUpperCase());
  return {
    ...figure,
    title,
    subtitle: summary.settings.join(" · "),
    notes: notes.filter((each) => typeof each === "string"),
  };
}

export type SharedChoice = "measure" | "statistic" | "factor" | "cost";

export type ResolvedView = ChartView & Required<Pick<ChartView, SharedChoice>>;

/** Fills in the choices that all charts share. */
export function withDefaults(summary: ExperimentSummary, view: ChartView): ResolvedView {
  const { measure = summary.measure } = view;
  const [factor] = summary.factors.toSorted(
    (a, b) => (b.numbers?.length ?? 0) - (a.numbers?.length ?? 0),
  );
  return {
    measure,
    statistic: "mean",
    factor: factor?.name ?? "",
    cost: defaultCost(summary, measure),
    ...view,
  };
}

function defaultCost(summary: ExperimentSummary, measure: MeasureName): MeasureName {
  if (summary.isStream) return "bytes_per_delivery";
  if (measureOf(measure, summary).kind === "reliability") return "traffic";
  return chartedCosts(summary)[0] ?? "messages_per_robot";
}

interface ChartContent extends Omit<Figure, "subtitle" | "notes"> {
  /** The measurements whose final values the chart shows. */
  readonly measures: readonly MeasureName[];
  readonly statistic?: Statistic;
  readonly note?: string | false;
}

const CHARTS = {
  measurement: measurementChart,
  distribution: distributionChart,
  coverage: coverageChart,
  curve: curveChart,
  array: arrayChart,
  cost: costChart,
};

/** Stands in for a factor if too few options vary. */
const NO_FACTOR: Factor = { name: "", levels: [""] };

/** The percentages through which the curve of a single run passes. It bends most near both ends. */
const CURVE_PERCENTAGES = new Set([
  1, 2, 3, 5, 10, 15, 20, 30, 40, 50, 60, 70, 80, 85, 90, 95, 97, 98, 99,
]);

/** Adds the period of its costs to the name of each protocol, unless all have the same. */
function withCostPeriods(summary: ExperimentSummary): ExperimentSummary {
  if (costPeriods(summary).length < 2) return summary;
  const names = new Map<string, string>();
  const combinations = summary.combinations.map((row) => {
    const protocol = `${row.levels["protocol"]} (${row.costPeriod.replace("-", " ")})`;
    names.set(row.levels["protocol"]!, protocol);
    return { ...row, levels: { ...row.levels, protocol } };
  });
  const factors = summary.factors.map((factor) =>
    factor.name === "protocol"
      ? { ...factor, levels: factor.levels.map((level) => names.get(level) ?? level) }
      : factor,
  );
  return { ...summary, factors, combinations };
}

/** Says which runs a chart draws, or returns false if it draws all of them. */
function describeSample(
  { combinations, measure }: ExperimentSummary,
  name: keyof typeof CHARTS,
  statistics: string,
): string | false {
  const countOf = ({ coverageSampleMs, observed, estimates }: CombinationSummary): number => {
    if (name === "coverage") return coverageSampleMs!.length;
    const [first] = name === "curve" ? Object.values(observed!.curves) : Object.values(estimates);
    return first?.sample.length ?? Infinity;
  };
  const sampled = combinations.find((row) => countOf(row) < countInMeans(row));
  if (sampled === undefined) return false;
  if (countOf(sampled) === 0) return "There are too many combinations to draw single runs.";
  return `The chart draws ${countOf(sampled)} of a combination's runs, at even ranks of ${name === "coverage" ? name : measure}. The ${statistics} also include the others.`;
}

function measurementChart(summary: ExperimentSummary, view: ResolvedView): ChartContent {
  const { measure, statistic } = view;
  const isMean = statistic === "mean";
  const { along, color } = assignFactors(summary, view);
  const yOf = ({ estimates, distributions }: CombinationSummary): number =>
    (isMean ? estimates[measure]?.mean : distributions[measure]?.[statistic]) ?? NaN;
  const xOf = (row: CombinationSummary): number => positionOf(along, row);
  const modes = hasRealRuns(summary) ? 2 : 1;
  const colors = color === along ? 1 : color.levels.length;
  const layout = arrange(summary, along, color, (rows, index) => {
    const isReal = rows[0]!.mode === "real";
    const dodge = ((index % colors) * modes + Number(isReal) + 0.5) / (colors * modes) - 0.5;
    // Theory predicts only means.
    const predicted = isMean
      ? rows.map((row): FigurePoint => [xOf(row), row.predictions[measure] ?? NaN])
      : [];
    const points = rows.map((row): FigurePoint => [xOf(row), yOf(row)]);
    return [
      ...(along.numbers
        ? theoryLines(predicted)
        : predicted.flatMap((point) => theoryLines([point]))),
      ...(along.numbers && !isReal ? connectors(points) : []),
      ...rows.flatMap((row, i): FigureMark[] => {
        const estimate = row.estimates[measure];
        const value = color === along && estimate ? formatMeasure(row, measure) : "";
        return [
          isMean || !row.distributions[measure]
            ? meanMark(row, [measure], [points[i]!], value)
            : percentileMark(row, measure, statistic, points[i]!, color === along),
          ...(isMean ? interval(row, measure, (y) => [xOf(row), y]) : []),
          ...runDots(row, measure, () => xOf(row), 0.8 / (colors * modes)),
        ];
      }),
    ].map((mark) => ({ ...mark, dodge }));
  });
  const y = measureAxis(summary, measure, layout.panels, 1, view.isLogY);
  return {
    ...layout,
    measures: [measure],
    statistic,
    title: titleOf(`${describeMeasure(measure, summary)}, ${statistic} over runs`, along),
    x: factorAxis(along, view.isLogX),
    y: isMean ? y : { ...y, label: `${statistic} of ${y.label}` },
    note: !isMean && (explainPercentiles(summary, [measure]).join(" ") || false),
  };
}

function distributionChart(summary: ExperimentSummary, view: ResolvedView): ChartContent {
  const { measure } = view;
  const chart = cumulativeChart(summary, view, measureOf(measure, summary).label, (row) => {
    const { cumulative, runs = 0 } = row.distributions[measure] ?? {};
    const figures = PERCENTILE_NAMES.map(
      (name) => `${name} ${formatPercentile(row, measure, name)}`,
    );
    return cumulative && { cumulative, count: runs, detail: figures.join(", ") };
  });
  return {
    ...chart,
    measures: [measure],
    title: `distribution of ${describeMeasure(measure, summary)}`,
    y: percentAxis("runs at or below this value"),
    note:
      summary.combinations.some(({ distributions }) => distributions[measure]?.runsWithoutValue) &&
      "A curve ends below 100% if some runs have no value.",
  };
}

function arrayChart(summary: ExperimentSummary, view: ResolvedView): ChartContent {
  const { measure } = view;
  const chart = cumulativeChart(summary, view, measure, ({ observed }) => {
    const { cumulative, runs = 0 } = observed?.arrays?.[measure] ?? {};
    return (
      cumulative && { cumulative, count: cumulative.at(-1)![1], detail: pluralize(runs, "run") }
    );
  });
  const isPartial = summary.combinations.some(
    (row) => (row.observed?.arrays?.[measure]?.runs ?? Infinity) < countInMeans(row),
  );
  return {
    ...chart,
    measures: [`${measure}_max`],
    title: `distribution of the elements of ${measure}`,
    y: percentAxis("elements at or below this value"),
    note: `A curve pools the arrays of the last round of ${isPartial ? "up to 1,000 runs that had any elements" : "all runs"}.`,
  };
}

/** Draws a curve for each combination that rises from 0 to the share of `count` that has a value. */
function cumulativeChart(
  summary: ExperimentSummary,
  view: ResolvedView,
  label: string,
  curveOf: (
    row: CombinationSummary,
  ) => { cumulative: readonly CumulativeStep[]; count: number; detail: string } | undefined,
): Pick<Figure, "colors" | "panels" | "panelsPerGroup" | "x"> {
  const { along, color } = assignFactors(summary, view);
  const curves = summary.combinations.map((row) => curveOf(row)?.cumulative ?? []);
  const values = curves.flat().map(([value]) => value);
  // A long tail would squeeze the usual values together, whereas a few small ones do no harm.
  const upperHalves = curves.flatMap((steps) =>
    steps.filter(([, count]) => 2 * count >= steps.at(-1)![1]).map(([value]) => value),
  );
  const isLog = view.isLogX ?? (values.every((value) => value >= 0) && needsLogScale(upperHalves));
  const x = fittedAxis(label.replace(/ \((?!ms).*/, ""), values, { isLog });
  const layout = arrange(summary, NO_FACTOR, color === NO_FACTOR ? along : color, (rows) =>
    rows.map((row): FigureMark => {
      const curve = curveOf(row);
      if (!curve) return { kind: "missing", points: [], label: formatCount(row, 0) };
      const points = curve.cumulative.flatMap(([value, count], i): FigurePoint[] => [
        [value, (curve.cumulative[i - 1]?.[1] ?? 0) / curve.count],
        [value, count / curve.count],
      ]);
      return {
        kind: row.mode === "real" ? "dotted" : "line",
        points,
        tooltip: `${describeCombination(row)}: ${curve.detail}`,
        ...(hasRealRuns(summary) && { legend: `${row.mode} runs` }),
      };
    }),
  );
  return { ...layout, x };
}

function percentAxis(label: string): FigureAxis {
  const ticks = [0, 0.25, 0.5, 0.75, 1];
  return numericAxis(
    label,
    ticks,
    ticks.map((tick) => `${100 * tick}%`),
    false,
  );
}

function coverageChart(summary: ExperimentSummary, view: ResolvedView): ChartContent {
  const { along, color } = assignFactors(summary, view);
  const curves = summary.combinations.map(({ coverage = [] }) =>
    coverage.map(([timeMs]) => timeMs),
  );
  const isLog = view.isLogX ?? needsLogScale(curves.map((times) => times.at(-1) ?? 0));
  const x = valueAxis(
    summary.isStream ? "age of the word (ms)" : "time (ms)",
    curves.flat(),
    isLog,
  );
  const layout = arrange(summary, NO_FACTOR, color === NO_FACTOR ? along : color, (rows) =>
    rows.flatMap((row): FigureMark[] => {
      const { coverage = [], mode } = row;
      if (countInMeans(row) === 0)
        return [{ kind: "missing", points: [], label: formatCount(row, 0) }];
      const mean: FigureMark = {
        kind: mode === "real" ? "dotted" : "line",
        points: coverageLine(coverage),
        tooltip: describeCombination(row),
        legend: `mean of the ${mode} runs that did not fail`,
      };
      return [mean, ...runLines(row, summary.targetCoverage ?? 1)];
    }),
  );
  const y = percentAxis(summary.isStream ? "delivered" : "highest coverage so far");
  const title = summary.isStream ? "coverage against the age of a word" : "coverage over time";
  return { ...layout, measures: ["delivered"], title, x, y };
}

/** Draws a rise of more than one percent as a step, because it happened at once, as in a synchronous round. */
function coverageLine(coverage: readonly FigurePoint[]): FigurePoint[] {
  const points: FigurePoint[] = [[coverage[0]?.[0] ?? 0, 0]];
  for (const [timeMs, fraction] of coverage) {
    const gradual = points.at(-1)![1] + 0.01;
    if (fraction > gradual) points.push([timeMs, gradual]);
    points.push([timeMs, fraction]);
  }
  return points;
}

function runLines(
  { coverage = [], coverageSampleMs = [], runs }: CombinationSummary,
  targetCoverage: number,
): FigureMark[] {
  if (runs === 1 || coverage.length === 0) return [];
  return coverageSampleMs.map((timesMs) => {
    const points: FigurePoint[] = [[timesMs[0] ?? coverage[0]![0], 0]];
    for (const [i, timeMs] of timesMs.entries())
      if (CURVE_PERCENTAGES.has(i + 1) || i + 1 === timesMs.length)
        points.push([timeMs, (i + 1) / 100]);
    // A run that died out early would be invisible unless its curve continued at its final level.
    const reached = timesMs.length / 100;
    if (reached < targetCoverage) points.push([coverage.at(-1)![0], reached]);
    return { kind: "run-line", points, legend: "one run" };
  });
}

function curveChart(summary: ExperimentSummary, view: ResolvedView): ChartContent {
  const { measure } = view;
  const { along, color } = assignFactors(summary, view);
  const combinations = summary.combinations.filter(
    (row) => row.observed!.curves[measure] ?? countInMeans(row) < row.runs,
  );
  const [gossipMs = 0, ...otherIntervals] = new Set(
    combinations.map(({ observed }) => observed!.gossipMs),
  );
  const isInRounds = otherIntervals.length === 0;
  const layout = arrange(
    { ...summary, combinations },
    NO_FACTOR,
    color === NO_FACTOR ? along : color,
    (rows) =>
      rows.flatMap((row): FigureMark[] => {
        const curve = row.observed!.curves[measure];
        if (!curve?.mean.length)
          return [{ kind: "missing", points: [], label: formatCount(row, 0) }];
        return curveMarks(
          row,
          curve,
          isInRounds ? 1 : row.observed!.gossipMs,
          describeCombination(row),
        );
      }),
  );
  const points = layout.panels.flatMap(({ marks }) => marks).flatMap((mark) => mark.points);
  const label = isInRounds ? `time (rounds of ${formatDuration(gossipMs)})` : "time (ms)";
  return {
    ...layout,
    measures: [],
    title: `observed ${measure} over time`,
    x: valueAxis(
      label,
      points.map(([time]) => time),
      view.isLogX ?? false,
    ),
    y: fittedAxis(
      measure,
      points.map(([, value]) => value),
      { isLog: view.isLogY },
    ),
  };
}

function costChart(summary: ExperimentSummary, view: ResolvedView): ChartContent {
  const { along, color } = assignFactors(summary, view);
  const { kind } = measureOf(view.measure, summary);
  const isResidue = kind === "reliability" && view.measure === "residue";
  const isOutcome = kind === "observed" || (kind === "reliability" && !summary.isStream);
  const latency = kind === "latency" ? view.measure : "p50_latency_ms";
  const usualUnit = summary.combinations.some(lacksTicks) ? "time_ms" : "rounds";
  const unit = ["time_ms", "rounds"].find((name) => view.measure.endsWith(name)) ?? usualUnit;
  // In an observed run, only the milestones say how fast the words were.
  const speed = summary.observedNames && kind === "milestone" ? view.measure : unit;
  const x = isOutcome ? view.cost : summary.isStream ? latency : speed;
  const y = isOutcome ? view.measure : view.cost;
  const names = shortLevels(along);
  const layout = arrange(summary, along, color, (rows) => {
    const means = rows.map(({ estimates }): FigurePoint => [
      estimates[x]?.mean ?? NaN,
      estimates[y]?.mean ?? NaN,
    ]);
    const predicted = rows.map((row, i): FigurePoint => [
      means[i]![0],
      row.predictions.residue ?? NaN,
    ]);
    return [
      ...(isResidue && x === "traffic" ? theoryLines(predicted) : []),
      ...(along.numbers && rows[0]!.mode === "simulated" ? connectors(means) : []),
      ...rows.flatMap((row, i) => {
        const point = means[i]!;
        const name = names[levelIndex(along, row)];
        if (point.includes(NaN)) return [meanMark(row, [y, x], [], `${along.name} ${name}`.trim())];
        return [
          meanMark(row, [y, x], [point], color === along ? "" : name),
          ...interval(row, x, (value) => [value, point[1]]),
          ...interval(row, y, (value) => [point[0], value]),
          ...runDots(row, y, (run) => row.estimates[x]!.sample[run] ?? NaN),
        ];
      }),
    ];
  });
  return {
    ...layout,
    measures: [y, x],
    title: titleOf(`${describeMeasure(y, summary)} against ${describeMeasure(x, summary)}`, along),
    x: measureAxis(summary, x, layout.panels, 0, view.isLogX),
    y: measureAxis(summary, y, layout.panels, 1, view.isLogY ?? (isResidue || undefined)),
  };
}

function titleOf(subject: string, along: Factor): string {
  return along === NO_FACTOR ? subject : `${subject}, by ${along.name}`;
}

/** Chooses the factor that varies along a series, and the one that gives the series its color. */
function assignFactors(
  { factors }: ExperimentSummary,
  view: ResolvedView,
): { along: Factor; color: Factor } {
  const along = factors.find(({ name }) => name === view.factor) ?? NO_FACTOR;
  const others = factors.filter((factor) => factor !== along);
  const color = others.find(({ numbers }) => !numbers) ?? others[0];
  return { along, color: color ?? (along.numbers ? NO_FACTOR : along) };
}

/** Makes a panel for each combination of the remaining factors, with a series for each color and mode. */
function arrange(
  summary: ExperimentSummary,
  along: Factor,
  color: Factor,
  seriesMarks: (rows: CombinationSummary[], color: number) => FigureMark[],
): Pick<Figure, "colors" | "panels" | "panelsPerGroup"> {
  const rest = summary.factors.filter((factor) => factor !== along && factor !== color);
  const byTitle = Map.groupBy(summary.combinations, (row) =>
    rest.map((factor) => levelNames(factor)[levelIndex(factor, row)]).join(", "),
  );
  // If no factor needs the colors, they tell real runs from simulated ones.
  const isColoredByMode = color === NO_FACTOR && hasRealRuns(summary);
  const panels = Array.from(byTitle, ([title, all]) => {
    all.sort((a, b) => positionOf(along, a) - positionOf(along, b));
    const series = Map.groupBy(all, (row) => `${levelIndex(color, row)} ${row.mode}`);
    const marks = [...series.values()].flatMap((rows) => {
      const index = isColoredByMode
        ? Number(rows[0]!.mode === "real")
        : levelIndex(color, rows[0]!);
      return seriesMarks(rows, index).map((mark) => ({ ...mark, color: index }));
    });
    return { title, marks };
  });
  const panelsPerGroup = rest.at(-1)?.levels.length ?? 1;
  const colors = isColoredByMode ? ["simulated", "real"] : levelNames(color).filter(Boolean);
  return { panels, panelsPerGroup, colors };
}

function hasRealRuns({ combinations }: ExperimentSummary): boolean {
  return combinations.some(({ mode }) => mode === "real");
}

/** Returns the symbol for a combination's mean, or a `missing` mark if it lacks one of the measurements. */
function meanMark(
  row: CombinationSummary,
  measures: MeasureName[],
  points: FigurePoint[],
  name = "",
): FigureMark {
  const runs = Math.min(...measures.map((measure) => row.estimates[measure]?.runs ?? 0));
  const isPartial = runs < row.runs;
  const unreached = measures.map((measure) => formatUnreached(row, measure)).find(Boolean);
  const count = unreached ? unreached + realSuffix(row) : formatCount(row, runs);
  const cutOff = measures.map((measure) => cutOffOf(row, measure)).find(Boolean);
  // A name that is the formatted mean has its mark already.
  const isMarked = runs === 0 || name === formatMeasure(row, measures[0]!);
  const label = [name, !isMarked && cutOff, isPartial && count].filter(Boolean).join(": ");
  if (runs === 0) return { kind: "missing", points, label };
  const values = measures.map((measure) => `${measure} ${formatMeasure(row, measure)}`);
  const tooltip = `${describeCombination(row)}: ${values.join(", ")}`;
  return { ...symbolOf(row, "mean"), points, label, isPartial, tooltip };
}

/** Returns the symbol for a combination's percentile, or a `missing` mark if it is empty. */
function percentileMark(
  row: CombinationSummary,
  measure: MeasureName,
  percentile: PercentileName,
  point: FigurePoint,
  showsValue: boolean,
): FigureMark {
  if (Number.isNaN(point[1]))
    return { kind: "missing", points: [point], label: `empty${realSuffix(row)}` };
  const value = formatPercentile(row, measure, percentile);
  // A bound keeps its label even in a crowded chart, where it would otherwise pass for a final value.
  const isPartial = cutOffOf(row, measure) !== undefined;
  return {
    ...symbolOf(row, percentile),
    points: [point],
    label: showsValue || isPartial ? value : "",
    isPartial,
    tooltip: `${describeCombination(row)}: ${percentile} of ${measure} ${value}`,
  };
}

function symbolOf(
  row: CombinationSummary,
  statistic: Statistic,
): Pick<FigureMark, "kind" | "legend"> {
  if (row.runsCongested)
    return { kind: "congested", legend: `${statistic} of runs, some or all over their bandwidth` };
  if (row.runsOverloaded === 0)
    return { kind: row.mode, legend: `${statistic} of ${row.mode} runs` };
  return { kind: "overloaded", legend: `${statistic} of real runs, some or all overloaded` };
}

function interval(
  row: CombinationSummary,
  measure: MeasureName,
  pointAt: (value: number) => FigurePoint,
): FigureMark[] {
  const ends = row.estimates[measure]?.interval;
  if (!ends || ends[0] === ends[1]) return [];
  const legend = `95% ${row.estimates[measure]!.margin === null ? "Wilson" : "confidence"} interval`;
  return [{ kind: "interval", points: ends.map(pointAt), legend }];
}

/**
 * Draws one dot for each sampled run of a combination.
 *
 * @param xOf Maps a run's index in the sample to its value on the x-axis, or to NaN if it has none.
 */
function runDots(
  row: CombinationSummary,
  measure: MeasureName,
  xOf: (run: number) => number,
  jitter = 0,
): FigureMark[] {
  const points = (row.estimates[measure]?.sample ?? [])
    .map((y, run): FigurePoint => [xOf(run), y ?? NaN])
    .filter((point) => !point.includes(NaN));
  if (row.runs === 1 || points.length === 0) return [];
  return [{ kind: "run-dots", points, jitter, legend: "one run" }];
}

function connectors(points: FigurePoint[]): FigureMark[] {
  return splitAtGaps(points)
    .filter((line) => line.length > 1)
    .map((line) => ({ kind: "connector", points: line }));
}

function theoryLines(points: FigurePoint[]): FigureMark[] {
  return splitAtGaps(points).map((line) => ({ kind: "theory", points: line, legend: "theory" }));
}

function splitAtGaps(points: FigurePoint[]): FigurePoint[][] {
  const lines: FigurePoint[][] = [[]];
  for (const point of points) {
    if (point.includes(NaN)) lines.push([]);
    else lines.at(-1)!.push(point);
  }
  return lines.filter((line) => line.length > 0);
}

function factorAxis(factor: Factor, isLog: boolean | undefined): FigureAxis {
  const { name, numbers, levels } = factor;
  if (numbers === undefined) return categoricalAxis(name, shortLevels(factor));
  // Levels such as 1,2,4,8,16 crowd at the start of a linear axis, unlike 1,10,20,30,40.
  const sorted = numbers.filter((value) => value > 0).sort((a, b) => a - b);
  const isGeometric = sorted[Math.floor((sorted.length - 1) / 2)]! <= sorted.at(-1)! / 3;
  return numericAxis(
    name,
    numbers,
    levels,
    isLog ?? (isGeometric && (!numbers.includes(0) || needsLogScale(numbers))),
  );
}

function measureAxis(
  summary: ExperimentSummary,
  measure: MeasureName,
  panels: Figure["panels"],
  coordinate: 0 | 1,
  isLog: boolean | undefined,
): FigureAxis {
  const marks = panels.flatMap((panel) => panel.marks);
  // A combination without a value has NaN for its mean.
  const valuesOf = ({ points }: FigureMark): number[] =>
    points.map((point) => point[coordinate]).filter((value) => !Number.isNaN(value));
  const means = marks
    .filter((mark) => mark.kind !== "interval" && !isSingleRuns(mark))
    .flatMap(valuesOf);
  const runs = marks.filter(isSingleRuns).flatMap(valuesOf);
  const intervals = marks.filter((mark) => mark.kind === "interval").map(valuesOf);
  const { kind, label } = measureOf(measure, summary);
  if (kind === "observed")
    return observedAxis(label, { means, runs, ends: intervals.flat() }, isLog);
  // The interval of two or three runs can be so wide that making room for it would flatten the rest.
  const limit = 2 * means.reduce((max, mean) => (mean > max ? mean : max), 0) || Infinity;
  const ends = intervals
    .flatMap(([low, high]) => [Math.max(low!, high! / 10), high!])
    .map((end) => Math.min(end, limit));
  // The title has room for the explanation in parentheses, but a small panel does not.
  const text = (
    kind === "reliability" || kind === "milestone" ? describeMeasure(measure, summary) : label
  ).replace(/ \((?!ms).*/, "");
  const values = [...means, ...runs, ...ends];
  // These fractions are read against their goal of 1, whereas a residue matters however small it is.
  if (measure === "delivered" || measure === "reached_all")
    return valueAxis(text, [...values, 1], isLog ?? false);
  return valueAxis(text, values, isLog ?? needsLogScale(means));
}

function isClipped(value: number, { domain, zeroExponent = -Infinity }: FigureAxis): boolean {
  const isTooSmall = Math.abs(value) < 10 ** zeroExponent;
  return value !== 0 && (isTooSmall || value < domain[0] || value > domain[1]);
}

function levelIndex({ name, levels }: Factor, row: CombinationSummary): number {
  return levels.indexOf(row.levels[name] ?? "");
}

function positionOf(factor: Factor, row: CombinationSummary): number {
  return factor.numbers?.[levelIndex(factor, row)] ?? levelIndex(factor, row);
}

function levelNames(factor: Factor): string[] {
  return shortLevels(factor).map((level) => `${factor.name} ${level}`.trim());
}

function formatCount(row: CombinationSummary, count: number): string {
  return `${count}/${row.runs}${realSuffix(row)}`;
}

function realSuffix({ mode }: CombinationSummary): string {
  return mode === "real" ? " real" : "";
}

function describeCombination({ levels, mode }: CombinationSummary): string {
  return [...Object.entries(levels).map((entry) => entry.join(" ")), mode].join(", ");
}
