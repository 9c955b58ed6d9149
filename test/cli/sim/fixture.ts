/**
 * Helpers that run `hearsay sim` in-process, with real worker threads and an optional fake
 * simulator.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";

import { simCommand } from "../../../cli/sim/command.ts";
import type { SimEnvironment } from "../../../cli/sim/request.ts";
import { type CommandResult, runInProcess } from "../in_process.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { FAKE_SIMULATOR, type Script, script } from "../../lab/sweep/fake_simulator.ts";

/** Runs `hearsay sim ARGS` in this process. */
export function sim(
  args: readonly string[],
  environment: SimEnvironment = {},
): Promise<CommandResult> {
  return runInProcess(simCommand(environment), args);
}

export const fake: SimEnvironment = { simulator: FAKE_SIMULATOR };

/** Writes a temporary file and returns its path. */
export function writeTempFile(content: string): string {
  const path = join(tempDirectory(), "file.json");
  writeFileSync(path, content);
  return path;
}

export function planFile(plan: FaultPlan): string {
  return writeTempFile(JSON.stringify(plan));
}

/** Returns command-line flags that make the fake simulator follow the given script. */
export function scriptFlags(
  content: Script,
  rules: FaultPlan["rules"] = [{ kind: "loss", rate: 0.5 }],
): string[] {
  return ["--faults", planFile({ seed: script(content), rules })];
}

/** Switches the working directory to a new temporary directory for the rest of the test. */
export function enterTempDirectory(): string {
  const before = process.cwd();
  const directory = tempDirectory();
  process.chdir(directory);
  onTestFinished(() => process.chdir(before));
  return directory;
}
