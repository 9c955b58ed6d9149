/**
 * Renders the small charts of a run that has no winner: one for each of an observer's numbers, or the
 * coverage of a stream. Reports, the live page and the playground share this markup, which
 * needs no script.
 *
 * @module
 */
import { capitalize, formatDuration, formatThousands, pluralize } from "../lib/format.ts";
import type { CumulativeStep } from "../lib/gossip/distribution.ts";
import { formatObserved } from "../lib/gossip/observation.ts";
import { axisFraction, extent, type FigureAxis, fittedAxis, valueAxis } from "../ui/web/axis.ts";
import type { CurveSketch } from "./curve_sketch.ts";
import { type Html, html } from "../ui/web/html.ts";
import { niceStep } from "../ui/web/nice_step.ts";
import type { SummaryRow } from "./rows.ts";

// Lengths are in the units of the chart's view box, which are pixels on a phone.
const WIDTH = 320;
const HEIGHT = 160;
const PLOT = { right: 300, top: 10, bottom: 136 };
const CHARACTER_WIDTH = 7;
const LINE_HEIGHT = 13;
const STEPS_MAX = 5;

const ROUND_LABEL = "round";

/**
 * Renders the last round's values, and their curves. Rounds with missing reports are shaded.
 *
 * @param previous The curves of another run, which are drawn on the same axes. A chart has an element
 *   of the class `previous` only if that run has a line to draw in it.
 */
export function observationCharts(sketch: CurveSketch, previous?: CurveSketch): Html {
  const { last, names, markedCount } = sketch;
  if (last === undefined) return html`<p class="hint">No round has been observed.</p>`;
  const { round, timeMs, robotsUp, missingReports } = last;
  const including =
    missingReports > 0 ? `, including ${formatThousands(missingReports)} in this one` : "";
  const charts = [...names].map((name) =>
    chart(sketch, name, previous && hasLine(previous, name) ? previous : undefined),
  );
  return html`<p class="hint">
      Observed in round ${formatThousands(round)}, at ${formatDuration(timeMs)}, with
      ${pluralize(robotsUp, "robot")} up.
      ${sketch.stretches[0]!.firstRound > 0 && "Redis no longer has the first rounds; the report will show them."}
      ${names.size === 0 && "The observer has returned no numbers."}
      ${markedCount > 0 && html`<mark>Reports were missing in ${pluralize(markedCount, "shaded round")}${including}.</mark>`}
    </p>
    <div class="curves">${charts}</div>`;
}

/** Renders the rows of a summary as sentences. */
export function rowElements(rows: readonly SummaryRow[]): Html[] {
  return rows.map(
    ([label, phrases]) =>
      html`<p data-row="${label}">${capitalize(label)}: ${phrases.join("; ")}.</p>`,
  );
}

/** Draws the delivered fraction against a word's age, given the age at which it reached each percent. */
export function coverageByAgeChart(
  agesMs: readonly number[],
  previousMs?: readonly number[],
): Html {
  const axis = valueAxis("", [...agesMs, ...(previousMs ?? [])], false, STEPS_MAX);
  const reach =
    agesMs.length > 0
      ? `${agesMs.length}% within ${formatDuration(agesMs.at(-1)!)}`
      : "less than 1%";
  const caption = "Delivered, against the age of the word (ms)";
  return cumulativeChart(
    caption,
    `Delivered: ${reach}`,
    axis,
    stepsOf(agesMs),
    previousMs && stepsOf(previousMs),
  );
}

/** Draws the share of the elements of an observer's array that are at or below each value. It must have some. */
export function arrayChart(name: string, cumulative: readonly CumulativeStep[]): Html {
  const values = cumulative.map(([value]) => value);
  const total = cumulative.at(-1)![1];
  return cumulativeChart(
    `${name}: share of ${pluralize(total, "element")} up to each value, in the last round`,
    `${name}: between ${extent(values).map(formatObserved).join(" and ")}`,
    fittedAxis(name, values, { isLog: false, stepsMax: STEPS_MAX }),
    cumulative.map(([value, count]) => [value, (100 * count) / total]),
  );
}

type PercentStep = readonly [value: number, percent: number];

function stepsOf(agesMs: readonly number[]): PercentStep[] {
  return agesMs.map((ageMs, i) => [ageMs, i + 1]);
}

function cumulativeChart(
  caption: string,
  label: string,
  axis: FigureAxis,
  steps: readonly PercentStep[],
  previous?: readonly PercentStep[],
): Html {
  const { top, bottom } = PLOT;
  const labelWidth = CHARACTER_WIDTH * Math.max(...axis.ticks.map(([, text]) => text.length));
  const left = Math.max(12 + CHARACTER_WIDTH * "100%".length, labelWidth / 2);
  const right = rightEdge(labelWidth);
  const xOf = (value: number): number => tenths(left + axisFraction(axis, value) * (right - left));
  const yOf = (percent: number): number => tenths(bottom - (percent / 100) * (bottom - top));
  const rows = [0, 25, 50, 75, 100].map(
    (percent) =>
      html`<path class="grid" d="M${left} ${yOf(percent)}H${right}" /><text
          x="${left - 6}"
          y="${yOf(percent)}"
          dy="4"
          text-anchor="end"
          >${percent}%</text
        >`,
  );
  // Long labels would run into each other, so only every few ticks get one.
  const every = Math.ceil((labelWidth * (axis.ticks.length - 1)) / (right - left));
  const labeled = axis.ticks.filter((_, i) => i % every === 0);
  const columns = labeled.map(
    ([value, text]) =>
      html`<text x="${xOf(value)}" y="${HEIGHT - 5}" text-anchor="middle">${text}</text>`,
  );
  const lineOf = (curve: readonly PercentStep[]): string =>
    `M${left} ${bottom}${curve.map(([value, percent]) => `H${xOf(value)}V${yOf(percent)}`).join("")}H${right}`;
  return html`<figure>
    <figcaption>${caption}</figcaption>
    <svg class="chart" viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${label}">
      ${rows} ${columns} ${previous && html`<path class="previous" d="${lineOf(previous)}" />`}
      <path class="trend" d="${lineOf(steps)}" />
    </svg>
  </figure>`;
}

/** Checks whether a name has values in two rounds that a line would join. */
function hasLine({ stretches }: CurveSketch, name: string): boolean {
  return stretches.some(({ extremes }, i) => {
    const points = extremes.get(name);
    if (points === undefined) return false;
    return points[0]![0] !== points.at(-1)![0] || stretches[i + 1]?.extremes.has(name);
  });
}

function chart(sketch: CurveSketch, name: string, previous?: CurveSketch): Html {
  const { top, bottom } = PLOT;
  const { stretches } = sketch;
  const last = sketch.last!;
  const values = sketch.keptValues(name);
  const axis = fittedAxis(name, [...values, ...(previous?.keptValues(name) ?? [])], {
    stepsMax: STEPS_MAX,
  });
  const left =
    12 +
    CHARACTER_WIDTH * Math.max(ROUND_LABEL.length, ...axis.ticks.map(([, text]) => text.length));
  const { firstRound } = stretches[0]!;
  const lastRound = Math.max(last.round, previous?.last?.round ?? 0);
  const right = rightEdge(CHARACTER_WIDTH * formatThousands(lastRound).length);
  const rounds = Math.max(1, lastRound - firstRound);
  const xOf = (round: number): number =>
    tenths(left + ((round - firstRound) / rounds) * (right - left));
  const yOf = (value: number): number =>
    tenths(bottom - axisFraction(axis, value) * (bottom - top));

  // Of two labels that would overlap, the one closer to 0 is kept.
  const ticks = axis.ticks.toSorted(([a], [b]) => Math.abs(a) - Math.abs(b));
  const labeled: number[] = [];
  const rows = (values.length > 0 ? ticks : []).map(([value, text]) => {
    const y = yOf(value);
    if (labeled.some((other) => Math.abs(other - y) < LINE_HEIGHT)) return undefined;
    labeled.push(y);
    return html`<path class="grid" d="M${left} ${y}H${right}" /><text
        x="${left - 6}"
        y="${y}"
        dy="4"
        text-anchor="end"
        >${text}</text
      >`;
  });
  const labelWidth = CHARACTER_WIDTH * (formatThousands(lastRound).length + 2);
  const step = niceStep(Math.max(1, rounds / Math.min(STEPS_MAX, (right - left) / labelWidth)));
  const columns: Html[] = [];
  for (let round = Math.ceil(firstRound / step) * step; round <= lastRound; round += step)
    columns.push(
      html`<text x="${xOf(round)}" y="${HEIGHT - 5}" text-anchor="middle"
        >${formatThousands(round)}</text
      >`,
    );

  // A band reaches halfway to the adjacent rows, so that consecutive marked rounds form one area.
  const bands = stretches.map((stretch, i) => {
    if (!stretch.hasMissingReports) return "";
    const from = xOf((stretch.firstRound + (stretches[i - 1]?.lastRound ?? firstRound)) / 2);
    const to = xOf((stretch.lastRound + (stretches[i + 1]?.firstRound ?? last.round)) / 2);
    return `M${from} ${top}H${Math.max(to, from + 2)}V${bottom}H${from}z`;
  });
  // Rounds without a value leave a gap, and a value between two gaps is drawn as a dot.
  const lineOf = (curve: CurveSketch): string[] =>
    curve.stretches.map(({ extremes }, i) => {
      const points = extremes.get(name)?.map(([round, value]) => `${xOf(round)} ${yOf(value)}`);
      if (points === undefined) return "";
      return `${curve.stretches[i - 1]?.extremes.has(name) ? "" : `M${points[0]}`}L${points.join("L")}`;
    });
  const dots = stretches.flatMap(({ extremes }, i) =>
    [i - 1, i + 1].some((j) => stretches[j]?.extremes.has(name)) ? [] : (extremes.get(name) ?? []),
  );
  const value = last.values[name];
  if (value !== undefined) dots.push([last.round, value]);
  const range =
    values.length > 0 ? `between ${extent(values).map(formatObserved).join(" and ")}` : "no value";
  return html`<figure>
    <figcaption>
      ${name} <strong>${value === undefined ? "no value" : formatObserved(value)}</strong>
      ${axis.type === "log" && html`<span class="hint">log scale</span>`}
    </figcaption>
    <svg
      class="chart"
      viewBox="0 0 ${WIDTH} ${HEIGHT}"
      role="img"
      aria-label="${name} by round: ${range}"
    >
      <path class="marked" d="${bands}" />
      ${rows} ${columns}
      <text x="0" y="${HEIGHT - 5}">${ROUND_LABEL}</text>
      ${previous && html`<path class="previous" d="${lineOf(previous)}" />`}
      <path class="trend" d="${lineOf(sketch)}" />
      ${dots.map(([x, y]) => html`<circle cx="${xOf(x)}" cy="${yOf(y)}" r="2.5" />`)}
    </svg>
  </figure>`;
}

/** Returns the right edge of a plot, leaving room for a label that is centered on it. */
function rightEdge(labelWidth: number): number {
  return Math.min(PLOT.right, WIDTH - labelWidth / 2);
}

function tenths(length: number): number {
  return Math.round(10 * length) / 10;
}
