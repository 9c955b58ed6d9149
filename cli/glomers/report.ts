/**
 * Formats challenge results as a table or a JSON object.
 *
 * @module
 */
import { ownCommand } from "../../lib/platform/own_command.ts";
import { formatExpectation, formatMeasured } from "../../workbench/maelstrom/expectation.ts";
import { commandOf } from "../../workbench/maelstrom/page/plan_flags.ts";
import type { TargetFlags } from "../maelstrom/target.ts";
import { totalEvidence } from "../../workbench/maelstrom/report/coverage.ts";
import {
  evidenceLines,
  formatRows,
  loggedErrorRows,
  reportPath,
} from "../../workbench/maelstrom/report/failure_summary.ts";
import {
  type SeedResult,
  type ChallengeResult,
  challengeNotes,
  challengeWarnings,
  verdictOf,
  verdictOfAll,
  worstFigures,
  worstTargets,
} from "../../workbench/maelstrom/challenges/challenge_result.ts";
import type { Challenge } from "../../workbench/maelstrom/challenges/challenge.ts";
import { durationArgument, formatList, pluralize, percent } from "../../lib/format.ts";
import { clip, formatMetric, formatLatency } from "../../workbench/maelstrom/format.ts";
import { planForChallenge, type RowRequest } from "./plan.ts";
import { type Cell, type Column, styled, table } from "../../ui/terminal/table.ts";
import type { SeedFlags } from "../shared/seed_flags.ts";
import type { TextStyle } from "../../ui/terminal/line.ts";
import type { Output, Terminal } from "../../ui/terminal/terminal.ts";
import { printText } from "../../ui/terminal/wrap.ts";
import { colorOf } from "../shared/exit_code.ts";

export interface GlomersFlags extends RowRequest, SeedFlags, TargetFlags {
  /** Arguments for the nodes of the user's solution. */
  readonly args?: readonly string[];
  readonly virtual?: boolean;
  readonly only?: readonly string[];
  /** Directory in which to save results, or `false` to disable saving. */
  readonly store: string | false;
  readonly printMaelstrom?: boolean;
  readonly json?: boolean;
}

/** Command-line flags with the first seed and the number of seeds filled in. */
export interface SeededFlags extends Omit<GlomersFlags, keyof SeedFlags> {
  readonly seed: number;
  readonly seeds: number;
}

interface ReportFlags extends SeededFlags {
  /** Whether the run's full report has been printed, so that its details need no repeating. */
  readonly hasFullReport?: boolean;
}

/** Maximum length of a printed failure description, in terminal columns. */
const PROBLEM_COLUMNS = 200;

/** Explains the columns whose meaning depends on the workload. */
const LATENCY_NOTE = [
  "Median and max are the time to answer a request; for broadcast (3a to 3e) and",
  "g-set, the time until a value is visible on every node.",
];

/** Returns whether the user's solution runs instead of the bundled ones. */
export function hasSolution({ bin, module }: TargetFlags): boolean {
  return (bin ?? module) !== undefined;
}

export function isVirtual({ virtual, module }: SeededFlags): boolean {
  return virtual === true || module !== undefined;
}

/** Returns the command that reruns a challenge with `seeds` seeds, starting at `seed`. */
export function rerunCommand(
  flags: Omit<GlomersFlags, keyof SeedFlags>,
  { id }: Pick<Challenge, "id">,
  seed: string,
  seeds = 1,
): string {
  const { delivery, nemesis, nemesisIntervalMs, loss, duplicate, args = [] } = flags;
  const options = {
    "--only": id,
    "--seed": seed,
    "--bin": flags.bin,
    "--module": flags.module,
    "--virtual": flags.virtual,
    "--compat": flags.compat,
    "--delivery": delivery === "exact" && delivery,
    "--nemesis": nemesis.join(",") || undefined,
    "--nemesis-interval": nemesisIntervalMs && durationArgument(nemesisIntervalMs),
    "--loss": loss > 0 && loss,
    "--duplicate": duplicate > 0 && duplicate,
    "--seeds": seeds > 1 && seeds,
  };
  return ownCommand("glomers", options, args.length > 0 && ["--", args]);
}

/** Returns the command that runs the unfinished challenges, or `undefined` if all have finished. */
export function resumeCommand(
  results: readonly ChallengeResult[],
  flags: SeededFlags,
): string | undefined {
  const unfinished = results.filter(
    ({ missing, done }) => missing === undefined && done.length < flags.seeds,
  );
  if (unfinished.length === 0) return undefined;
  const id = unfinished.map(({ row }) => row.id).join(",");
  return rerunCommand(flags, { id }, String(flags.seed), flags.seeds);
}

export function reportGlomers(
  results: readonly ChallengeResult[],
  flags: ReportFlags,
  stream: Output & Terminal = process.stdout,
): void {
  if (flags.json === true) {
    stream.write(`${JSON.stringify(asJson(results, flags))}\n`);
    return;
  }
  const lines = [
    formatHeading(results, flags),
    ...tableOf(results, flags, stream),
    "",
    ...(flags.hasFullReport === true ? [] : [...results.flatMap(evidenceOf), ""]),
    ...targetTable(results, stream),
    ...results.flatMap((result) =>
      challengeNotes(result).map((text) => `${result.row.id}: note: ${text}`),
    ),
    ...results.flatMap((result) => failureLines(result, flags)),
    ...results.flatMap((result) =>
      challengeWarnings(result).map((text) => `${result.row.id}: warning: ${text}`),
    ),
    summaryOf(results, stream),
  ];
  printText(`${lines.join("\n")}\n`, stream);
}

function formatHeading(results: readonly ChallengeResult[], flags: SeededFlags): string {
  const { seeds, seed, compat } = flags;
  const time = isVirtual(flags) ? "virtual" : "real";
  const seedText = seeds === 1 ? `seed ${seed}` : `seeds ${seed} to ${seed + seeds - 1}`;
  const mode = compat === true ? ", compat mode" : "";
  const warned = results.filter((result) => challengeWarnings(result).length > 0);
  const note =
    warned.length === 0 ? "" : `; warnings for ${formatList(warned.map(({ row }) => row.id))}`;
  return `${pluralize(results.length, "test")} in ${time} time, ${seedText}${mode}${note}`;
}

function tableOf(
  results: readonly ChallengeResult[],
  flags: SeededFlags,
  stream: Output & Terminal,
): string[] {
  const isSweep = flags.seeds > 1;
  const columns: Column[] = [
    { title: "test" },
    { title: "", isOptional: true },
    { title: "verdict" },
    ...(isSweep ? [{ title: "passed", right: true }] : []),
    { title: "msgs/op", right: true },
    { title: "median ms", right: true },
    { title: "max ms", right: true },
    { title: "available", right: true },
  ];
  const rows = results.map((result): Cell[] => {
    const { row, done } = result;
    const { msgsPerOp, medianMs, maxMs, availability } = worstFigures(done);
    return [
      row.id,
      row.title,
      verdictCell(result),
      ...(isSweep ? [`${countPassed(done)}/${flags.seeds}`] : []),
      formatOptional(msgsPerOp, formatMetric),
      formatOptional(medianMs, formatLatency),
      formatOptional(maxMs, formatLatency),
      formatOptional(availability, percent),
    ];
  });
  const note = isSweep ? ["Each metric is the worst value across the test's seeds."] : [];
  return [...table(columns, rows, stream), ...LATENCY_NOTE, ...note];
}

/** Lists the outcomes of a test's operations and the effects of its faults, over all seeds. */
function evidenceOf(result: ChallengeResult): string[] {
  const { row, done } = result;
  if (done.length === 0) return [];
  return [`${row.id}: ${row.title}`, ...evidenceLines(totalEvidence(done), verdictOf(result))];
}

function targetTable(results: readonly ChallengeResult[], stream: Output & Terminal): string[] {
  const rows = results.flatMap(({ row, done }) =>
    worstTargets(done).map(({ expectation, actual, met }): Cell[] => [
      row.id,
      formatExpectation(expectation),
      formatOptional(actual, (value) => formatMeasured(expectation, value)),
      met ? { text: "met", style: "green" } : { text: "missed", style: "red" },
    ]),
  );
  const columns = [
    { title: "test" },
    { title: "target" },
    { title: "measured", right: true },
    { title: "result" },
  ];
  return rows.length === 0 ? [] : [...table(columns, rows, stream), ""];
}

/** Returns the `hearsay test` command that runs a user's solution in the same way. */
function testCommandOf(row: Challenge, seed: string, flags: SeededFlags): string {
  return commandOf(planForChallenge(row, seed, flags), flags);
}

function formatOptional(value: number | undefined, format: (value: number) => string): string {
  return value === undefined ? "-" : format(value);
}

const VERDICT_STYLES: readonly (readonly [what: string, style: TextStyle])[] = [
  ["valid", "green"],
  ["warning", "yellow"],
  ["invalid", "red"],
  ["missing", "red"],
  ["not run", "yellow"],
  ["unknown", "yellow"],
];

function verdictCell(result: ChallengeResult): Cell {
  const text = verdictWord(result);
  const [, style] = VERDICT_STYLES.find(([what]) => what === text)!;
  return { text, style };
}

function verdictWord(result: ChallengeResult): string {
  if (result.missing !== undefined) return "missing";
  const verdict = verdictOf(result);
  if (verdict === "unknown") return result.done.length === 0 ? "not run" : "unknown";
  if (!verdict) return "invalid";
  return challengeWarnings(result).length > 0 ? "warning" : "valid";
}

/**
 * Returns the lines to print for a challenge's first failed run: the problem, the command to
 * reproduce it and the results directory, if any. If the node program could not be loaded, a single
 * line gives the reason. The array is empty if the challenge passed.
 */
function failureLines(result: ChallengeResult, flags: ReportFlags): string[] {
  const { row, missing, done } = result;
  if (missing !== undefined) return [`${row.id}: ${clip(missing, PROBLEM_COLUMNS)}`];
  const failure = firstFailure(done);
  if (failure === undefined) return [];
  const { problem, directory, seed } = failure;
  const what = problem === undefined ? "" : clip(problem.what, PROBLEM_COLUMNS);
  const lines = [`${row.id}, seed ${seed}: ${problem?.anomaly ?? "unknown"}: ${what}`];
  if (flags.hasFullReport !== true)
    lines.push(...formatRows(loggedErrorRows(failure.loggedErrors)));
  lines.push(`  rerun: ${rerunCommand(flags, row, seed)}`);
  if (hasSolution(flags)) lines.push(`  same as: ${testCommandOf(row, seed, flags)}`);
  if (directory !== undefined) lines.push(`  report: ${reportPath(directory)}`);
  return lines;
}

/**
 * Returns the first run that failed its checks. If there is none, returns the first inconclusive
 * run.
 */
function firstFailure(done: readonly SeedResult[]): SeedResult | undefined {
  return done.find(({ valid }) => valid === false) ?? done.find(({ valid }) => valid !== true);
}

function summaryOf(results: readonly ChallengeResult[], stream: Output & Terminal): string {
  const passed = results.filter((result) => verdictOf(result) === true).length;
  const warned = results.filter((result) => challengeWarnings(result).length > 0).length;
  const text = `${passed} of ${pluralize(results.length, "test")} passed`;
  const note = warned === 0 ? "" : `, ${warned} of them with warnings`;
  return styled(colorOf(verdictOfAll(results), warned > 0), text + note, stream);
}

function countPassed(done: readonly SeedResult[]): number {
  return done.filter(({ valid }) => valid === true).length;
}

function asJson(results: readonly ChallengeResult[], flags: SeededFlags): object {
  return {
    "valid?": verdictOfAll(results),
    time: isVirtual(flags) ? "virtual" : "real",
    checkMode: flags.compat === true ? "compat" : "strict",
    delivery: flags.delivery,
    seed: flags.seed,
    seeds: flags.seeds,
    rows: results.map((result) => {
      const { row, faults, missing, done } = result;
      const { msgsPerOp, medianMs, maxMs, availability } = worstFigures(done);
      const failed = done.filter(({ valid }) => valid !== true);
      return {
        id: row.id,
        title: row.title,
        program: row.program,
        "valid?": verdictOf(result),
        warnings: challengeWarnings(result),
        notes: challengeNotes(result),
        evidence: totalEvidence(done),
        missing: missing ?? null,
        done: done.length,
        passed: countPassed(done),
        faults,
        figures: {
          "msgs-per-op": msgsPerOp ?? null,
          "median-ms": medianMs ?? null,
          "max-ms": maxMs ?? null,
          availability: availability ?? null,
        },
        targets: worstTargets(done).map(
          ({ expectation: { label, comparison, bound }, actual = null, met }) => ({
            name: label,
            comparison,
            bound,
            actual,
            met,
          }),
        ),
        failed: failed.map(
          ({ seed, valid, maelstromVerdict, problem, directory, loggedErrors }) => ({
            seed,
            "valid?": valid,
            "maelstrom-verdict": maelstromVerdict,
            anomaly: problem?.anomaly ?? null,
            what: problem?.what ?? null,
            directory: directory ?? null,
            report: directory === undefined ? null : reportPath(directory),
            loggedErrors,
            again: rerunCommand(flags, row, seed),
            sameAs: hasSolution(flags) ? testCommandOf(row, seed, flags) : null,
          }),
        ),
      };
    }),
  };
}
