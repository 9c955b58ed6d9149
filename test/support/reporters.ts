/**
 * Vitest reporters that say where the time went, and which tests did not run.
 *
 * @module
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Reporter, TestCase, TestModule } from "vitest/node";

/** Selects the tests of the gate, in the syntax of `--tags-filter`. */
export const GATE_FILTER = "not long and not nightly";

const NO_REASON = "no reason given";
const NOT_SELECTED = "not selected by this command";

/** If a file has more skipped tests with the same reason, only their number is printed. */
const NAMED_TESTS_MAX = 5;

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

/**
 * Counts the skipped tests by reason. It names those that this machine cannot run, because nothing
 * else will run them here.
 */
export class SkipReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const skipped = modules.flatMap((file) => [...file.children.allTests("skipped")]);
    if (skipped.length === 0) return;
    const groups = [...Map.groupBy(skipped, (test) => statedReasonOf(test) ?? exclusionOf(test))];
    const lines = ["Skipped tests:"];
    for (const [reason, tests] of groups.sort(([, a], [, b]) => b.length - a.length)) {
      lines.push(`${String(tests.length).padStart(7)}  ${reason}`);
      if (statedReasonOf(tests[0]!) === undefined && reason !== NO_REASON) continue;
      for (const [file, inFile] of Map.groupBy(tests, (test) => test.module)) {
        lines.push(`${" ".repeat(11)}${file.relativeModuleId}`);
        const names =
          inFile.length > NAMED_TESTS_MAX
            ? [`${inFile.length} tests`]
            : inFile.map(({ name }) => name);
        lines.push(...names.map((name) => `${" ".repeat(13)}${name}`));
      }
    }
    process.stdout.write(`${lines.join("\n")}\n`);
  }
}

/** Returns the reason given to `context.skip()`, or by the options in requirements.ts. */
function statedReasonOf(test: TestCase): string | undefined {
  const result = test.result();
  return (result.state === "skipped" ? result.note : undefined) ?? test.meta().skipReason;
}

/** Returns why a test that states no reason was left out of this run. */
function exclusionOf({ tags, options, module, project: { config } }: TestCase): string {
  if (options.mode === "run" && !module.ok()) return "a hook failed";
  if (config.tagsFilter?.[0] === GATE_FILTER) {
    const tag = config.tags.findLast(({ name }) => tags.includes(name));
    if (tag !== undefined) return `tagged ${tag.name}, ${tag.description}`;
  } else if (config.tagsFilter !== undefined) return NOT_SELECTED;
  return config.testNamePattern === undefined ? NO_REASON : NOT_SELECTED;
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
