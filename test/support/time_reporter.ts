/**
 * A vitest reporter that records how long each test file takes, so that a slow gate can be traced
 * to its files.
 *
 * @module
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Reporter, TestModule } from "vitest/node";

const DIRECTORY = ".cache/test_times";

/** Number of files to print. Runs with fewer files, such as a single file, are not recorded. */
const PRINTED_FILES = 10;

/** Writes one table per tier to `.cache/test_times/`, and prints the slowest files. */
export class TimeReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length < PRINTED_FILES) return;
    const sorted = modules.toSorted((a, b) => secondsOf(b) - secondsOf(a));
    for (const [project, files] of Map.groupBy(sorted, (file) => file.project)) {
      const directory = join(project.config.root, DIRECTORY);
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, `${project.name}.txt`), tableOf(files));
    }
    const slowest = tableOf(sorted.slice(0, PRINTED_FILES));
    process.stdout.write(`Slowest test files (all are listed in ${DIRECTORY}/):\n${slowest}`);
  }
}

function secondsOf(file: TestModule): number {
  const { collectDuration, duration } = file.diagnostic();
  return (collectDuration + duration) / 1000;
}

function tableOf(files: readonly TestModule[]): string {
  return files
    .map((file) => `${secondsOf(file).toFixed(1).padStart(7)} s  ${file.relativeModuleId}\n`)
    .join("");
}
