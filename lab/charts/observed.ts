/**
 * The marks and axes for an observer's numbers, whose sign and size are unknown.
 *
 * @module
 */
import { extent, type FigureAxis, fittedAxis, needsLogScale } from "../../ui/web/axis.ts";
import type { FigureMark, FigurePoint } from "./figure.ts";
import {
  type CombinationSummary,
  countInMeans,
  type CurveSummary,
  type MeanPoint,
} from "./summary.ts";

/**
 * Draws the mean curve of a combination, and its single runs.
 *
 * @param roundLength The length of a round in the unit of the x axis.
 */
export function curveMarks(
  row: CombinationSummary,
  { mean, sample }: CurveSummary,
  roundLength: number,
  tooltip: string,
): FigureMark[] {
  const { mode, runs } = row;
  const place = (points: readonly (MeanPoint | FigurePoint)[]): FigurePoint[] =>
    points.map(([round, value]) => [round * roundLength, value]);
  const isPartial = ([, , count]: MeanPoint): boolean => count < countInMeans(row);
  const marks: FigureMark[] = [];
  for (let start = 0, end = 1; end <= mean.length; end++) {
    if (end < mean.length && isPartial(mean[end]!) === isPartial(mean[start]!)) continue;
    marks.push(
      isPartial(mean[start]!)
        ? {
            kind: mode === "real" ? "partial-dotted" : "partial-line",
            points: place(mean.slice(Math.max(0, start - 1), end + 1)),
            tooltip,
            legend: `mean where some ${mode} runs have no new value`,
          }
        : {
            kind: mode === "real" ? "dotted" : "line",
            points: place(mean.slice(start, end)),
            tooltip,
            legend: `mean of the ${mode} runs`,
          },
    );
    start = end;
  }
  const marked = place(mean.filter(([, , , runsMarked]) => runsMarked > 0));
  marks.push({ kind: "marked", points: marked, legend: "reports were missing" });
  for (const line of runs > 1 ? sample : [])
    marks.push({
      kind: line.length > 1 ? "run-line" : "run-dots",
      points: place(line),
      legend: "one run",
    });
  return marks.filter(({ points }) => points.length > 0);
}

/** Returns an axis for means and single runs, with room for the intervals unless they are very wide. */
export function observedAxis(
  name: string,
  { means, runs, ends }: Readonly<Record<"means" | "runs" | "ends", readonly number[]>>,
  chosenIsLog: boolean | undefined,
): FigureAxis {
  const values = [...means, ...runs];
  // The interval of a probability matters most if all runs had the same outcome.
  if (runs.length > 0 && runs.every((value) => value === 0 || value === 1))
    return fittedAxis(name, [...values, ...ends], { isLog: chosenIsLog ?? false });
  const [min, max] = extent(values);
  // Values of both signs pass near 0, which is no reason for a logarithmic axis.
  const hasOneSign = min >= 0 || max <= 0;
  const isLog =
    chosenIsLog ??
    ((hasOneSign && needsLogScale(means)) || fittedAxis(name, values).type === "log");
  const shownEnds = ends.filter((end) => {
    if (hasOneSign && Math.sign(end) !== Math.sign(min + max)) return false;
    return end >= min - (max - min) && end <= max + (max - min);
  });
  return fittedAxis(name, [...values, ...shownEnds], { isLog });
}
