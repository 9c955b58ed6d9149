/**
 * One simulated run step by step: `hearsay sim --trace`, and `--replay` of a failure.
 *
 * @module
 */
import { dirname } from "node:path";
import type { Command } from "commander";
import { narrate } from "../../coordinator/simulator/experiment/narrate.ts";
import {
  SCENARIO_REPLAY,
  type ScenarioReplay,
} from "../../coordinator/simulator/experiment/scenario_replay.ts";
import { loadSimulator } from "../../coordinator/simulator/experiment/load_simulator.ts";
import { scenarioOf } from "../../coordinator/simulator/experiment/series.ts";
import { type Simulate, trial } from "../../coordinator/simulator/experiment/trial.ts";
import type { SimulationOutcome } from "../../coordinator/simulator/world/outcome.ts";
import type { Scenario } from "../../coordinator/simulator/world/scenario.ts";
import type { SimulationStep } from "../../coordinator/simulator/world/step.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { VERSION } from "../../robots/platform/version.ts";
import { endOnClosedPipe } from "../shared/signals.ts";
import { readReplay } from "../shared/read_input.ts";
import { sizeOf } from "./failure.ts";
import { systemAt } from "./system.ts";
import { shellQuote } from "../../coordinator/ui/terminal/printable.ts";
import { writeSimulationPage } from "./page.ts";
import { violationText } from "./report.ts";
import {
  checkScenario,
  givenOption,
  type SimFlags,
  type SimEnvironment,
  type Simulation,
} from "./request.ts";

/** Options that go with --replay; the file decides everything else. */
const WITH_REPLAY = new Set(["replay", "json", "report"]);

/** Characters written at once: a trace may have many thousand lines. */
const CHUNK_CHARS = 1 << 16;

/**
 * Shows a failure again; returns the exit code: 1 if it still fails.
 *
 * @throws UserError (2) for a file that cannot be used, and for flags that the file decides.
 */
export async function replayFailure(
  command: Command,
  path: string,
  { json = false, report }: SimFlags,
  environment: SimEnvironment,
): Promise<number> {
  const stray = givenOption(command, (name) => !WITH_REPLAY.has(name));
  if (stray !== undefined) {
    throw new UserError(`cannot use ${stray} with --replay: the file decides everything`, 2);
  }
  const replay = readReplay(path, SCENARIO_REPLAY);
  checkScenario(replay.scenario, `the replay file ${path}`, environment);
  const print = new Printer(json);
  if (!json) print.line(`seed ${replay.scenario.seed}: ${sizeOf(replay.scenario)}`);
  const { simulator = await systemAt(replay.scenario.system, dirname(path)) } = environment;
  const run = await loadSimulator(simulator?.href);
  if (report !== undefined) {
    const line = `hearsay sim --replay ${shellQuote(path)}`;
    await writeSimulationPage(replay.scenario, run, report, line);
  }
  const outcome = show(replay.scenario, print, run);
  if (json) print.line(JSON.stringify(verdictJson(replay, outcome)));
  else for (const line of verdict(replay, outcome)) print.line(line);
  print.flush();
  return outcome.violations.length > 0 ? 1 : 0;
}

export async function traceRun(
  { series }: Simulation,
  { json = false }: SimFlags,
  simulator: URL | undefined,
): Promise<number> {
  const print = new Printer(json);
  const outcome = show(scenarioOf(series, 0), print, await loadSimulator(simulator?.href));
  const { traceHash, violations } = outcome;
  if (json) print.line(JSON.stringify({ kind: "end", traceHash, violations }));
  else {
    print.line(`trace ${traceHash}`);
    for (const violation of violations) print.line(`violation: ${violationText(violation)}`);
  }
  print.flush();
  return violations.length > 0 ? 1 : 0;
}

function show(scenario: Scenario, print: Printer, run: Simulate): SimulationOutcome {
  const recorder = (step: SimulationStep): void => print.step(step, scenario);
  return trial(scenario, run, { recorder });
}

/** Writes lines in large pieces. */
class Printer {
  readonly #json: boolean;
  #text = "";

  constructor(json: boolean) {
    this.#json = json;
    endOnClosedPipe();
  }

  step(step: SimulationStep, { plan }: Scenario): void {
    this.line(this.#json ? JSON.stringify(step) : narrate(step, plan));
  }

  line(text: string): void {
    this.#text += `${text}\n`;
    if (this.#text.length >= CHUNK_CHARS) this.flush();
  }

  flush(): void {
    process.stdout.write(this.#text);
    this.#text = "";
  }
}

function verdict(replay: ScenarioReplay, outcome: SimulationOutcome): string[] {
  const { trace, hearsay } = replay;
  const found = same(replay, outcome);
  const other =
    hearsay === VERSION
      ? "the program has changed"
      : `hearsay ${hearsay} wrote the file, this is ${VERSION}`;
  return [
    outcome.traceHash === trace
      ? `the trace is as recorded: ${trace}`
      : `the trace is another one: ${outcome.traceHash} instead of ${trace} (${other})`,
    found
      ? `the violation came again: ${violationText(replay.violation)}`
      : `the violation did not come again: ${violationText(replay.violation)}`,
    ...outcome.violations
      .filter((each) => !found || each.checker !== replay.violation.checker)
      .map((each) => `there is also: ${violationText(each)}`),
  ];
}

function verdictJson(replay: ScenarioReplay, outcome: SimulationOutcome): unknown {
  return {
    kind: "end",
    traceHash: outcome.traceHash,
    sameTrace: outcome.traceHash === replay.trace,
    sameViolation: same(replay, outcome),
    violations: outcome.violations,
  };
}

/** Whether the recorded violation is among those of `outcome`. */
function same({ violation }: ScenarioReplay, { violations }: SimulationOutcome): boolean {
  return violations.some(
    ({ checker, what }) => checker === violation.checker && what === violation.what,
  );
}
