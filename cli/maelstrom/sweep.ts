/**
 * Reports the results of running a test with many seeds: how many passed, which failed, and how
 * much each metric varied.
 *
 * @module
 */
import { formatList, formatThousands } from "../../lib/format.ts";
import { stringifyJson } from "../../lib/json.ts";
import { type Verdict, worst } from "../../workbench/checkers/history.ts";
import { messagesPerOperation } from "../../workbench/maelstrom/record/net_tally.ts";
import type { TestOutcome } from "../../workbench/maelstrom/record/record.ts";
import {
  maelstromNotes,
  type SeedEvidence,
  seedEvidence,
  totalEvidence,
} from "../../workbench/maelstrom/report/coverage.ts";
import {
  evidenceLines,
  formatRows,
  type LoggedError,
  loggedErrorRows,
  loggedErrors,
  reportPath,
} from "../../workbench/maelstrom/report/failure_summary.ts";
import type { SingleRunResult } from "./single_run.ts";
import { table, styled } from "../../ui/terminal/table.ts";
import { printText } from "../../ui/terminal/wrap.ts";
import { colorOf } from "../shared/exit_code.ts";
import { formatMetric } from "../../workbench/maelstrom/format.ts";

const LISTED_FAILURES_MAX = 10;

export interface SweepRow extends SeedEvidence {
  readonly seed: string;
  /** Name of the first anomaly found. */
  readonly anomaly: string | undefined;
  /** Description of the first anomaly found. */
  readonly what: string | undefined;
  readonly directory: string | undefined;
  /** The errors that the nodes logged. Empty if the run passed. */
  readonly loggedErrors: readonly LoggedError[];
  /** The reason why the verdict is not a plain pass, if there is one. */
  readonly warning: string | undefined;
  /** Whether the warning includes violations that strict mode finds. */
  readonly hasViolations: boolean;
  /** Metric values, keyed by name. A value is `undefined` if the run did not measure it. */
  readonly figures: Readonly<Record<string, number | undefined>>;
}

export function sweepRow({ tested: { outcome }, directory }: SingleRunResult): SweepRow {
  const [first] = outcome.problems;
  const { seed } = outcome.record.plan;
  return {
    seed,
    ...seedEvidence(outcome),
    anomaly: first?.anomaly,
    what: first?.what,
    directory,
    loggedErrors: outcome.valid === true ? [] : loggedErrors(outcome.record),
    warning: outcome.warning,
    hasViolations: outcome.strictViolations.length > 0,
    figures: sweepMetrics(outcome),
  };
}

function sweepMetrics({ record, net, availability, workload }: TestOutcome): SweepRow["figures"] {
  const invocations = record.history.filter(({ type }) => type === "invoke").length;
  const results = workload.results as {
    readonly "stable-latencies"?: Record<string, number> | null;
  };
  const stable = results["stable-latencies"];
  return {
    "servers.msgs-per-op": messagesPerOperation(net.servers, invocations),
    "stable p50 ms": stable?.["0.5"],
    "stable max ms": stable?.["1"],
    availability: availability.okFraction,
    operations: invocations,
  };
}

/** Prints the results and returns the overall verdict. */
export function reportSweep(
  rows: readonly SweepRow[],
  { json, runs }: { readonly json: boolean; readonly runs: number },
): Verdict {
  const verdict = rows.length === 0 ? "unknown" : worst(rows.map(({ valid }) => valid));
  const passed = rows.filter(({ valid }) => valid === true).length;
  const spreads = spreadsOf(rows);
  const evidence = totalEvidence(rows);
  const warned = rows.filter(({ valid, warning }) => valid === true && warning !== undefined);
  if (json) {
    const failed = rows.filter(({ valid }) => valid !== true);
    const warnings = warned.map(({ seed, warning }) => ({ seed, warning }));
    const result = {
      "valid?": verdict,
      runs,
      done: rows.length,
      passed,
      warnings,
      notes: maelstromNotes(rows),
      evidence,
      figures: spreads,
      failed,
    };
    process.stdout.write(`${stringifyJson(result)}\n`);
    return verdict;
  }
  const lines = [`${formatThousands(passed)} of ${formatThousands(rows.length)} seeds passed`];
  if (warned.length > 0) lines[0] += `, ${formatThousands(warned.length)} of them with warnings`;
  if (rows.length < runs) lines[0] += `, ${formatThousands(runs - rows.length)} were not run`;
  const worstWarning = (warned.find(({ hasViolations }) => hasViolations) ?? warned[0])?.warning;
  if (worstWarning !== undefined) lines[0] += `: ${worstWarning}`;
  lines[0] = styled(colorOf(verdict, warned.length > 0), lines[0]!, process.stdout);
  lines.push(...maelstromNotes(rows), ...failures(rows), ...warningLines(warned));
  lines.push(...evidenceLines(evidence, verdict), ...metricLines(spreads));
  printText(`${lines.join("\n")}\n`);
  return verdict;
}

function failures(rows: readonly SweepRow[]): string[] {
  const failed = rows.filter(({ valid }) => valid !== true);
  const firstLogged = failed.find((row) => row.loggedErrors.length > 0);
  const lines = failed
    .slice(0, LISTED_FAILURES_MAX)
    .flatMap(({ seed, valid, anomaly = "", what = "", directory }) => {
      const where = directory === undefined ? "" : ` (${reportPath(directory)})`;
      return [
        `  seed ${seed}: ${valid === false ? "invalid" : "unknown"}, ${anomaly}: ${what}${where}`,
        ...formatRows(loggedErrorRows(seed === firstLogged?.seed ? firstLogged.loggedErrors : [])),
      ];
    });
  const more = failed.length - LISTED_FAILURES_MAX;
  return more > 0 ? [...lines, `  and ${formatThousands(more)} more`] : lines;
}

/** Returns one line for each distinct warning, with the seeds that have it. */
function warningLines(warned: readonly SweepRow[]): string[] {
  return [...Map.groupBy(warned, ({ warning }) => warning)].map(([warning, rows]) => {
    const seeds = formatList(rows.map(({ seed }) => seed));
    return `  ${rows.length === 1 ? "seed" : "seeds"} ${seeds}: ${warning}`;
  });
}

interface Spread {
  readonly min: number;
  readonly median: number;
  readonly max: number;
}

function spreadsOf(rows: readonly SweepRow[]): Record<string, Spread> {
  const spreads: Record<string, Spread> = {};
  for (const name of Object.keys(rows[0]?.figures ?? {})) {
    const values = rows
      .map(({ figures }) => figures[name])
      .filter((value) => value !== undefined)
      .toSorted((a, b) => a - b);
    if (values.length === 0) continue;
    const median = values[Math.floor((values.length - 1) / 2)]!;
    spreads[name] = { min: values[0]!, median, max: values.at(-1)! };
  }
  return spreads;
}

const COLUMNS = [
  { title: "" },
  { title: "min", right: true },
  { title: "median", right: true },
  { title: "max", right: true },
];

function metricLines(spreads: Readonly<Record<string, Spread>>): string[] {
  const body = Object.entries(spreads).map(([name, { min, median, max }]) => [
    name,
    ...[min, median, max].map(formatMetric),
  ]);
  return body.length === 0 ? [] : table(COLUMNS, body, process.stdout);
}
