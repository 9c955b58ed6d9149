/**
 * What `hearsay glomers` does: runs the matrix and prints its table, or prints Maelstrom's commands.
 *
 * @module
 */
import { PROGRAMS } from "../../apps/glomers/programs.ts";
import { maelstromCommand } from "../../coordinator/workbench/challenges/maelstrom.ts";
import { ROWS, rowsNamed } from "../../coordinator/workbench/challenges/rows.ts";
import { verdictOfAll } from "../../coordinator/workbench/challenges/challenge_result.ts";
import { progressOn } from "../../coordinator/ui/terminal/progress.ts";
import { hasColor } from "../../coordinator/ui/terminal/terminal.ts";
import { failureReport } from "../../coordinator/workbench/report/failure_report.ts";
import { Matrix } from "./matrix.ts";
import { type GlomersFlags, goingOn, reportGlomers } from "./report.ts";
import { Interruption } from "../shared/signals.ts";
import { exitCodeOf, randomSeed } from "../workbench/run.ts";

/** Runs the matrix, or prints how to run it under Maelstrom; returns the exit code. */
export async function performGlomers(flags: GlomersFlags): Promise<number> {
  const rows = flags.only === undefined ? ROWS : rowsNamed(flags.only);
  if (flags.printMaelstrom === true) {
    process.stdout.write(rows.map((row) => `${maelstromCommand(row)}\n`).join(""));
    return 0;
  }
  const interruption = new Interruption();
  const progress = progressOn(process.stderr);
  const { console: before } = globalThis;
  try {
    const seed = flags.seed ?? randomSeed();
    const whole = { ...flags, seed };
    const matrix = new Matrix(whole, PROGRAMS, interruption.signal, progress);
    const results = await matrix.run(rows);
    progress.close();
    reportGlomers(results, whole);
    const rest = interruption.exitCode === undefined ? undefined : goingOn(results, whole);
    if (rest !== undefined) process.stderr.write(`hearsay: interrupted; go on with: ${rest}\n`);
    const { last } = matrix;
    const isOne = rows.length === 1 && flags.seeds === 1 && flags.json !== true;
    if (isOne && last !== undefined && last.tested.outcome.valid !== true) {
      const color = hasColor(process.stdout, process.env);
      process.stdout.write(`\n${failureReport(last.tested.outcome, { ...last, color })}`);
    }
    return interruption.exitCode ?? exitCodeOf(verdictOfAll(results));
  } finally {
    globalThis.console = before;
    progress.close();
    interruption.forget();
  }
}
