/**
 * Default mode of `hearsay sim`. Runs one simulation per seed, reduces the first failure to a
 * minimal case and prints a report.
 *
 * @module
 */
import type { Command } from "commander";
import { DETERMINISTIC } from "../../lab/simulator/experiment/program_report.ts";
import { countSeeds } from "../../lab/simulator/experiment/seeds.ts";
import { scenarioOf } from "../../lab/simulator/experiment/series.ts";
import { sweep, type SweepResult } from "../../lab/simulator/experiment/sweep.ts";
import { pluralize } from "../../lib/format.ts";
import { createProgressView, type ProgressView } from "../../ui/terminal/progress.ts";
import { exitCodeOf } from "../shared/exit_code.ts";
import { commandLine } from "../shared/shared_options.ts";
import { Interruption } from "../shared/signals.ts";
import { saveFailure, type SavedFailure } from "./failure.ts";
import { whySweepIsInconclusive } from "./inconclusive.ts";
import { printReport } from "./report.ts";
import type { SimFlags, SimRequest } from "./request.ts";
import { printTestReport } from "./test_file.ts";
import { shellQuote } from "../../ui/terminal/printable.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

export async function runSimulation(
  command: Command,
  simulation: SimRequest,
  flags: SimFlags,
  simulator: URL | undefined,
): Promise<number> {
  const interruption = new Interruption();
  const progress = createProgressView(process.stderr);
  try {
    const result = await runSeeds(simulation, simulator, interruption.signal, progress);
    const failure = await saveFirstFailure(result, simulation, progress, {
      simulator,
      shrink: flags.shrink && interruption.exitCode === undefined,
      out: flags.out,
      signal: interruption.signal,
    });
    progress.close();
    const print = simulation.series.base.program === undefined ? printReport : printTestReport;
    print(simulation, result, failure, flags.json === true);
    const reason = interruption.exitCode === undefined ? "reached --duration" : "interrupted";
    if (result.next !== undefined) printIncomplete(command, simulation, result, reason);
    if (interruption.exitCode !== undefined && result.next !== undefined)
      return interruption.exitCode;
    const { tally, died } = result;
    if (tally.failures > 0 || died !== undefined) return exitCodeOf(false);
    const isConclusive = whySweepIsInconclusive(simulation.series.base, tally) === undefined;
    return exitCodeOf(isConclusive || "unknown");
  } finally {
    progress.close();
    interruption.dispose();
  }
}

function runSeeds(
  { series, seeds, jobs, heapMb, durationMs }: SimRequest,
  simulator: URL | undefined,
  signal: AbortSignal,
  progress: ProgressView,
): Promise<SweepResult> {
  const total = countSeeds(seeds);
  return sweep({
    series,
    seeds,
    jobs,
    durationMs,
    heapMb,
    simulator,
    signal,
    onProgress: ({ done, failures, elapsedMs }) => {
      const note = failures > 0 ? { note: pluralize(failures, "failure") } : {};
      progress.show({ done, total, elapsedMs, durationMs, noun: "seed", ...note });
    },
  });
}

async function saveFirstFailure(
  { tally }: SweepResult,
  { series, heapMb }: SimRequest,
  progress: ProgressView,
  options: Omit<Parameters<typeof saveFailure>[1], "progress">,
): Promise<SavedFailure | undefined> {
  const [first] = tally.found;
  if (first === undefined || first.violation.checker === DETERMINISTIC) return undefined;
  const scenario = scenarioOf({ ...series, seed: first.seed }, 0);
  return saveFailure(scenario, { ...options, heapMb, progress });
}

/** Prints why some seeds were not simulated and how to resume. */
function printIncomplete(
  command: Command,
  { series, seeds }: SimRequest,
  { died, next }: SweepResult,
  reason: string,
): void {
  if (died !== undefined) printNotice(died);
  else if (series.seed !== undefined) printNotice("interrupted");
  else {
    const rest = `${next}..${seeds.last}`;
    const options = commandLine(command, { seed: undefined, seeds: rest });
    const line = [options, ...command.args.map(shellQuote)].join(" ");
    printNotice(`${reason} before seed ${next}; resume with: ${line}`);
  }
}
