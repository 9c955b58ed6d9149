/**
 * The matrix as a table, or as one JSON object.
 *
 * @module
 */
import {
  type SeedResult,
  type ChallengeResult,
  verdictOf,
  verdictOfAll,
  worstFigures,
} from "../../coordinator/workbench/challenges/challenge_result.ts";
import type { Challenge } from "../../coordinator/workbench/challenges/challenge.ts";
import { counted, percent } from "../../robots/engine/format.ts";
import { clipped, figure, msOf } from "../../coordinator/workbench/words.ts";
import type { RowRequest } from "./plan.ts";
import {
  type Cell,
  type Column,
  styled,
  type TableStyle,
  table,
} from "../../coordinator/ui/terminal/table.ts";

export interface GlomersFlags extends RowRequest {
  readonly virtual?: boolean;
  readonly seeds: number;
  readonly seed?: number;
  readonly only?: readonly string[];
  /** `false`: keep nothing. */
  readonly store: string | false;
  readonly printMaelstrom?: boolean;
  readonly json?: boolean;
}

/** With the first seed decided. */
export type SeededFlags = GlomersFlags & { readonly seed: number };

/** Shown of an anomaly. */
const COMPLAINT_COLUMNS = 200;

/** The command that repeats the test of a row with a seed. */
export function repeating(
  flags: GlomersFlags,
  { id }: Pick<Challenge, "id">,
  seed: string,
): string {
  const { delivery, nemesis, nemesisInterval, loss, duplicate } = flags;
  const parts = ["npx hearsay glomers --only", id, "--seed", seed];
  if (flags.virtual === true) parts.push("--virtual");
  if (flags.strict === true) parts.push("--strict");
  if (delivery === "exact") parts.push("--delivery", delivery);
  if (nemesis.length > 0) parts.push("--nemesis", nemesis.join(","));
  if (nemesisInterval !== undefined) parts.push("--nemesis-interval", String(nemesisInterval));
  if (loss > 0) parts.push("--loss", String(loss));
  if (duplicate > 0) parts.push("--duplicate", String(duplicate));
  return parts.join(" ");
}

/** The command that runs what an interruption has left; undefined when nothing is left. */
export function goingOn(
  results: readonly ChallengeResult[],
  flags: SeededFlags,
): string | undefined {
  const left = results.filter(
    ({ missing, done }) => missing === undefined && done.length < flags.seeds,
  );
  if (left.length === 0) return undefined;
  const id = left.map(({ row }) => row.id).join(",");
  const seeds = flags.seeds === 1 ? "" : ` --seeds ${flags.seeds}`;
  return `${repeating(flags, { id }, String(flags.seed))}${seeds}`;
}

export function reportGlomers(
  results: readonly ChallengeResult[],
  flags: SeededFlags,
  stream: NodeJS.WritableStream = process.stdout,
): void {
  if (flags.json === true) {
    stream.write(`${JSON.stringify(asJson(results, flags))}\n`);
    return;
  }
  const lines = [
    headOf(results, flags),
    ...tableOf(results, flags, stream),
    "",
    ...results.flatMap((result) => failureLines(result, flags)),
    summaryOf(results, stream),
  ];
  stream.write(`${lines.join("\n")}\n`);
}

function headOf(
  results: readonly ChallengeResult[],
  { seeds, seed, virtual, strict }: SeededFlags,
): string {
  const time = virtual === true ? "virtual" : "real";
  const drawn = seeds === 1 ? `seed ${seed}` : `seeds ${seed} to ${seed + seeds - 1}`;
  const judged = strict === true ? "strict" : "compat";
  return `${counted(results.length, "row")} in ${time} time, ${drawn}, judged ${judged}`;
}

function tableOf(
  results: readonly ChallengeResult[],
  flags: SeededFlags,
  stream: NodeJS.WritableStream,
): string[] {
  const isSweep = flags.seeds > 1;
  const columns: Column[] = [
    { title: "challenge" },
    { title: "" },
    { title: "verdict" },
    ...(isSweep ? [{ title: "passed", right: true }] : []),
    { title: "msgs/op", right: true },
    { title: "median ms", right: true },
    { title: "max ms", right: true },
    { title: "available", right: true },
    { title: "faults" },
  ];
  const rows = results.map((result): Cell[] => {
    const { row, faults, done } = result;
    const { msgsPerOp, medianMs, maxMs, availability } = worstFigures(done);
    return [
      row.id,
      row.title,
      verdictCell(result),
      ...(isSweep ? [`${passedOf(done)}/${flags.seeds}`] : []),
      shown(msgsPerOp, figure),
      shown(medianMs, msOf),
      shown(maxMs, msOf),
      shown(availability, percent),
      faults,
    ];
  });
  const note = isSweep ? ["Each figure is the worst of its row's seeds."] : [];
  return [...table(columns, rows, stream), ...note];
}

function shown(value: number | undefined, told: (value: number) => string): string {
  return value === undefined ? "-" : told(value);
}

const LOOKS: readonly (readonly [what: string, style: TableStyle])[] = [
  ["valid", "green"],
  ["invalid", "red"],
  ["missing", "red"],
  ["not run", "yellow"],
  ["unknown", "yellow"],
];

function verdictCell(result: ChallengeResult): Cell {
  const text = verdictWord(result);
  const [, style] = LOOKS.find(([what]) => what === text)!;
  return { text, style };
}

function verdictWord(result: ChallengeResult): string {
  if (result.missing !== undefined) return "missing";
  const verdict = verdictOf(result);
  if (verdict === "unknown") return result.done.length === 0 ? "not run" : "unknown";
  return verdict ? "valid" : "invalid";
}

/** What is wrong with a row, of the first seed with which it is; nothing when all is well. */
function failureLines(result: ChallengeResult, flags: SeededFlags): string[] {
  const { row, missing, done } = result;
  if (missing !== undefined) return [`${row.id}: ${clipped(missing, COMPLAINT_COLUMNS)}`];
  const bad = firstBad(done);
  if (bad === undefined) return [];
  const { complaint, directory, seed } = bad;
  const what = complaint === undefined ? "" : clipped(complaint.what, COMPLAINT_COLUMNS);
  const lines = [`${row.id}, seed ${seed}: ${complaint?.anomaly ?? "unknown"}: ${what}`];
  lines.push(`  again: ${repeating(flags, row, seed)}`);
  if (directory !== undefined) lines.push(`  files: ${directory}`);
  return lines;
}

/** A failure says more than an unknown verdict. */
function firstBad(done: readonly SeedResult[]): SeedResult | undefined {
  return done.find(({ valid }) => valid === false) ?? done.find(({ valid }) => valid !== true);
}

function summaryOf(results: readonly ChallengeResult[], stream: NodeJS.WritableStream): string {
  const passed = results.filter((result) => verdictOf(result) === true).length;
  const text = `${passed} of ${counted(results.length, "row")} passed`;
  return styled(passed === results.length ? "green" : "red", text, stream);
}

function passedOf(done: readonly SeedResult[]): number {
  return done.filter(({ valid }) => valid === true).length;
}

function asJson(results: readonly ChallengeResult[], flags: SeededFlags): object {
  return {
    "valid?": verdictOfAll(results),
    time: flags.virtual === true ? "virtual" : "real",
    judgement: flags.strict === true ? "strict" : "compat",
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
        missing: missing ?? null,
        done: done.length,
        passed: passedOf(done),
        faults,
        figures: {
          "msgs-per-op": msgsPerOp ?? null,
          "median-ms": medianMs ?? null,
          "max-ms": maxMs ?? null,
          availability: availability ?? null,
        },
        failed: failed.map(({ seed, valid, complaint, directory }) => ({
          seed,
          "valid?": valid,
          anomaly: complaint?.anomaly ?? null,
          what: complaint?.what ?? null,
          directory: directory ?? null,
          again: repeating(flags, row, seed),
        })),
      };
    }),
  };
}
