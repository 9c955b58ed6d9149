/**
 * Renders an observer's numbers for a terminal: the last value of each, its curve and its range.
 *
 * @module
 */
import { formatThousands, pluralize } from "../lib/format.ts";
import { formatObserved, type RunObservation } from "../lib/gossip/observation.ts";
import { axisFraction, extent, fittedAxis } from "../ui/web/axis.ts";
import { CurveSketch, type CurveStretch } from "./curve_sketch.ts";
import type { Glyphs } from "../ui/terminal/glyphs.ts";
import { clipLine, printableLine, span, type TerminalLine } from "../ui/terminal/line.ts";

export interface ObservationSpace {
  readonly glyphs: Glyphs;
  /** Maximum width of a line, including the indentation. @default 80 */
  readonly columns?: number;
  /** Number of spaces before each line. @default 0 */
  readonly indent?: number;
  /** Maximum number of lines. The names that do not fit are counted. @default unlimited */
  readonly lines?: number;
}

const CURVE_COLUMNS_MIN = 8;
const CURVE_COLUMNS_MAX = 32;

/** Width reserved for a value and for a range, so that a live curve rarely moves when they change. */
const VALUE_COLUMNS = "1.234e-10".length;
const RANGE_COLUMNS = "1.234e-10 to 0.1234, log".length;

const MISSING_LABEL = "missing reports";

/**
 * Renders a table with a header and a line for each name. If reports were missing, a last line marks
 * those rounds. A curve without rows has no lines.
 */
export function observationLines(
  observation: CurveSketch | Pick<RunObservation, "names" | "curve">,
  { glyphs, columns = 80, indent = 0, lines = Infinity }: ObservationSpace,
): TerminalLine[] {
  const sketch = observation instanceof CurveSketch ? observation : new CurveSketch(observation);
  const { last, markedCount, names } = sketch;
  if (last === undefined) return [];
  const room = lines - (markedCount > 0 ? 2 : 1);
  const shown = [...names].slice(0, Math.max(0, names.size > room ? room - 1 : room));
  const rows: Row[] = [
    { name: "observed", value: `round ${formatThousands(last.round)}`, range: "range" },
    ...shown.map((name) => valueRow(sketch, name, glyphs)),
  ];
  if (markedCount > 0) {
    rows.push({
      name: MISSING_LABEL,
      value: formatThousands(last.missingReports),
      range: `${pluralize(markedCount, "round")} marked`,
      draw: ({ hasMissingReports }) => (hasMissingReports ? "!" : " "),
    });
  }
  const widest = (key: "name" | "value" | "range", min = 0): number =>
    Math.max(min, ...rows.map((row) => row[key].length));
  const nameColumns = widest("name");
  const valueColumns = widest("value", VALUE_COLUMNS);
  const free = columns - indent - nameColumns - valueColumns - 4;
  const besideRange = free - 2 - widest("range", RANGE_COLUMNS);
  // A range that is cut off would show a wrong number, so a narrow table omits it.
  const hasRange = besideRange >= CURVE_COLUMNS_MIN;
  const curveColumns = Math.min(CURVE_COLUMNS_MAX, hasRange ? besideRange : free);
  const stretches = sketch.coarsen(Math.max(1, curveColumns));
  // A long run can outlast its first events in Redis.
  const { firstRound } = stretches[0]!;
  const heading = firstRound > 0 ? `from round ${formatThousands(firstRound)}` : "curve";
  const margin = span(" ".repeat(indent));
  const table = rows.map(({ name, value, range, draw }): TerminalLine => {
    const style = draw === undefined ? "dim" : name === MISSING_LABEL ? "yellow" : undefined;
    const curve = draw ? stretches.map(draw).join("") : heading;
    return [
      margin,
      span(`${name.padEnd(nameColumns)}  ${value.padStart(valueColumns)}  `, style),
      span(curve.padEnd(hasRange ? curveColumns : 0), style ?? "cyan"),
      ...(hasRange ? [span(`  ${range}`, style ?? "dim")] : []),
    ];
  });
  if (shown.length < names.size)
    table.push([margin, span(`${glyphs.ellipsis} ${names.size - shown.length} more`, "dim")]);
  return table
    .slice(0, lines)
    .map((line) => clipLine(printableLine(line), columns, glyphs.ellipsis));
}

interface Row {
  readonly name: string;
  readonly value: string;
  readonly range: string;
  /** Returns the next character of the curve. The header has none. */
  readonly draw?: (stretch: CurveStretch) => string;
}

function valueRow(sketch: CurveSketch, name: string, { heights }: Glyphs): Row {
  const values = sketch.keptValues(name);
  const domain = extent(values);
  const [min, max] = domain.map(formatObserved);
  const axis = { ...fittedAxis(name, values), domain };
  // If the last round has no value, only the range can say what the constant was.
  const constant = name in sketch.last!.values ? "constant" : `constant ${min}`;
  const range =
    min === max
      ? `${domain[0] === domain[1] ? "" : "nearly "}${constant}`
      : `${min} to ${max}${axis.type === "log" ? ", log" : ""}`;
  let previous: number | undefined;
  const draw = ({ extremes }: CurveStretch): string => {
    const places = extremes.get(name)?.map(([, value]) => axisFraction(axis, value));
    if (places === undefined) return " ";
    if (min === max) return heights[0]!;
    // A character can show only one extreme. Choosing the greater change keeps a spike visible.
    const change = (place: number): number => Math.abs(place - (previous ?? place));
    previous = places.reduce((a, b) => (change(b) > change(a) ? b : a));
    return heights[Math.round(previous * (heights.length - 1))]!;
  };
  const value = formatObserved(sketch.last!.values[name]);
  return { name, value, range: values.length > 0 ? range : "no value", draw };
}
