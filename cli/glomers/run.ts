/**
 * Implementation of `hearsay glomers`.
 *
 * @module
 */
import { PROGRAMS } from "../../apps/glomers/programs.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { Challenge } from "../../workbench/maelstrom/challenges/challenge.ts";
import { maelstromCommand } from "../../workbench/maelstrom/challenges/maelstrom.ts";
import { officialRows, ROWS, rowsNamed } from "../../workbench/maelstrom/challenges/rows.ts";
import { verdictOfAll } from "../../workbench/maelstrom/challenges/challenge_result.ts";
import { createProgressView } from "../../ui/terminal/progress.ts";
import { hasColor } from "../../ui/terminal/terminal.ts";
import { failureReport } from "../../workbench/maelstrom/report/failure_report.ts";
import type { TestOutcome } from "../../workbench/maelstrom/record/record.ts";
import { Matrix } from "./matrix.ts";
import { type GlomersFlags, resumeCommand, reportGlomers } from "./report.ts";
import { Interruption } from "../shared/signals.ts";
import { exitCodeOf } from "../shared/exit_code.ts";
import { randomSeed, seedRangeOf } from "../shared/seed_flags.ts";
import { countSeeds } from "../../lib/simulation/seeds.ts";
import { printText, printNotice } from "../../ui/terminal/wrap.ts";

/** Runs the selected challenges, or prints their Maelstrom commands, and returns the exit code. */
export async function runGlomers(flags: GlomersFlags): Promise<number> {
  const rows = selectRows(flags);
  if (flags.printMaelstrom === true) {
    process.stdout.write(rows.map((row) => `${maelstromCommand(row, flags.bin)}\n`).join(""));
    return 0;
  }
  using interruption = new Interruption();
  const progress = createProgressView(process.stderr);
  const { console: originalConsole } = globalThis;
  try {
    const seeds = seedRangeOf({ seed: flags.seed, seeds: flags.seeds ?? 1 }, randomSeed())!;
    const seededFlags = { ...flags, seed: seeds.first, seeds: countSeeds(seeds) };
    const matrix = new Matrix(seededFlags, PROGRAMS, interruption.signal, progress);
    const results = await matrix.run(rows);
    progress.close();
    const { last } = matrix;
    const isSingleTest = rows.length === 1 && seededFlags.seeds === 1 && flags.json !== true;
    const hasFullReport = isSingleTest && last !== undefined && hasFindings(last.tested.outcome);
    if (hasFullReport) {
      const color = hasColor(process.stdout, process.env);
      const options = { color, ...(last.messages && { messages: last.messages }) };
      printText(`${failureReport(last.tested.outcome, options)}\n`);
    }
    reportGlomers(results, { ...seededFlags, hasFullReport });
    const rest =
      interruption.exitCode === undefined ? undefined : resumeCommand(results, seededFlags);
    if (rest !== undefined) printNotice(`interrupted; resume with: ${rest}`);
    return interruption.exitCode ?? exitCodeOf(verdictOfAll(results));
  } finally {
    globalThis.console = originalConsole;
    progress.close();
  }
}

/** @throws UserError (exit code 2) if the options do not say what to run. */
function selectRows({ only, bin, module, args = [] }: GlomersFlags): readonly Challenge[] {
  const solution = bin ?? module;
  if (solution === undefined) {
    if (args.length > 0)
      throw new UserError(`cannot pass "${args[0]}" to the nodes without --bin or --module`, 2);
    return only === undefined ? ROWS : rowsNamed(only);
  }
  if (only === undefined)
    throw new UserError(
      `cannot grade ${solution}: name its challenges, as in --only 3d or --only "3*"`,
      2,
    );
  return officialRows(only, solution, args);
}

function hasFindings({ valid, strictViolations }: TestOutcome): boolean {
  return valid !== true || strictViolations.length > 0;
}
