/**
 * `hearsay sim` of one run or many: runs them, reports the results, and shrinks the first failure.
 *
 * @module
 */
import type { Command } from "commander";
import { countSeeds, describeSeeds } from "../../coordinator/simulator/experiment/seeds.ts";
import { scenarioOf } from "../../coordinator/simulator/experiment/series.ts";
import { sweep, type SweepResult } from "../../coordinator/simulator/experiment/sweep.ts";
import { counted } from "../../robots/engine/format.ts";
import { progressOn, type ProgressView } from "../../coordinator/ui/terminal/progress.ts";
import { commandLine } from "../shared/shared_options.ts";
import { Interruption } from "../shared/signals.ts";
import { settleFailure, type Settled } from "./failure.ts";
import { printReport } from "./report.ts";
import type { SimFlags, Simulation } from "./request.ts";

export async function runSimulation(
  command: Command,
  simulation: Simulation,
  flags: SimFlags,
  simulator: URL | undefined,
): Promise<number> {
  const interruption = new Interruption();
  const progress = progressOn(process.stderr);
  try {
    const result = await runSeeds(simulation, simulator, interruption.signal, progress);
    const failure = await follow(result, simulation, progress, {
      simulator,
      shrink: flags.shrink && interruption.exitCode === undefined,
      out: flags.out,
      signal: interruption.signal,
    });
    progress.close();
    printReport(simulation, result, failure, flags.json === true);
    if (result.next !== undefined) printRest(command, simulation, result);
    if (interruption.exitCode !== undefined && result.next !== undefined)
      return interruption.exitCode;
    return result.tally.failures > 0 || result.died !== undefined ? 1 : 0;
  } finally {
    progress.close();
    interruption.forget();
  }
}

function runSeeds(
  { series, seeds, jobs, heapMb }: Simulation,
  simulator: URL | undefined,
  signal: AbortSignal,
  progress: ProgressView,
): Promise<SweepResult> {
  const total = countSeeds(seeds);
  return sweep({
    series,
    seeds,
    jobs,
    heapMb,
    simulator,
    signal,
    onProgress: ({ done, failures, elapsedMs }) => {
      const note = failures > 0 ? { note: counted(failures, "failure") } : {};
      progress.show({ done, total, elapsedMs, noun: "seed", ...note });
    },
  });
}

async function follow(
  { tally }: SweepResult,
  { series, heapMb }: Simulation,
  progress: ProgressView,
  options: Omit<Parameters<typeof settleFailure>[1], "progress">,
): Promise<Settled | undefined> {
  const [first] = tally.found;
  if (first === undefined) return undefined;
  const scenario = scenarioOf({ ...series, seed: first.seed }, 0);
  return settleFailure(scenario, { ...options, heapMb, progress });
}

/** Reports why the sweep is incomplete, and how to continue. */
function printRest(
  command: Command,
  { series, seeds }: Simulation,
  { died, next }: SweepResult,
): void {
  if (died !== undefined) process.stderr.write(`hearsay: ${died}\n`);
  else if (series.seed !== undefined) process.stderr.write("hearsay: interrupted\n");
  else {
    const rest = describeSeeds({ first: next!, last: seeds.last });
    const line = commandLine(command, { seeds: rest });
    process.stderr.write(`hearsay: interrupted before seed ${next}; go on with: ${line}\n`);
  }
}
