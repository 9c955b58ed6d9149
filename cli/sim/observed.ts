/**
 * Shows and saves the numbers that an observer has returned in a sweep.
 *
 * @module
 */
import type { SweepResult } from "../../lab/sweep/sweep.ts";
import { formatThousands } from "../../lib/format.ts";
import {
  CURVE_COLUMNS,
  curveCells,
  formatObserved,
  namesOf,
  type ObservedRound,
} from "../../lib/gossip/observation.ts";
import type { GossipTally } from "../../results/gossip_tally.ts";
import { renderLine } from "../../ui/terminal/line.ts";
import { observationLines } from "../../results/observation_lines.ts";
import { table } from "../../ui/terminal/table.ts";
import { glyphsOf, hasColor, type Output } from "../../ui/terminal/terminal.ts";
import { columnsOf, printNotice } from "../../ui/terminal/wrap.ts";
import { type OutputKind, writeOutput } from "../../lib/storage/write_output.ts";
import { formatCsv } from "../../lib/tables/table.ts";

/** Returns a table with the curves of one run, or with the final values of several. */
export function observedTable(
  { runs, totals: { observation } }: GossipTally,
  stream: Output,
): string[] {
  if (observation === undefined || observation.names.length === 0) return [];
  if (runs === 1) return curveTable(observation.curve, stream, observation.names);
  const rows = observation.names.map((name) => {
    const range = observation.ranges[name];
    const values = [observation.values[name], range?.min, range?.max];
    return [name, ...values.map(formatObserved), formatThousands(range?.runs ?? 0)];
  });
  const titles = ["in the last round", "mean", "min", "max", "runs"];
  return table(
    titles.map((title, index) => ({ title, right: index > 0 })),
    rows,
    stream,
  );
}

/** Returns a table with the last values and the curves of one run. It omits names that never had a value. */
export function curveTable(
  curve: readonly ObservedRound[],
  stream: Output,
  order: readonly string[] = namesOf(curve),
): string[] {
  const withValue = new Set(namesOf(curve));
  const names = order.filter((name) => withValue.has(name));
  const space = { glyphs: glyphsOf(process.env), columns: columnsOf(stream) };
  const isColored = hasColor(stream, process.env);
  return observationLines({ names, curve }, space).map((line) => renderLine(line, isColored));
}

export const CURVE_OUTPUT: OutputKind = {
  name: "the curve of a run",
  matches: (start) => start.startsWith(CURVE_COLUMNS.join()),
};

/** Writes the curve of a single run, as far as it has got. @throws UserError if that fails. */
export function saveCurve({ tally, interrupted }: SweepResult<GossipTally>, path: string): void {
  const curve = interrupted?.curve ?? [];
  const observation = tally.totals.observation ?? { names: namesOf(curve), curve };
  if (observation.curve.length === 0)
    return printNotice(`note: ${path} was not written, as no round was observed`);
  writeOutput(path, formatCsv(curveCells(observation)), CURVE_OUTPUT, `the curve ${path}`);
}
