/**
 * Vitest reporters that say where the time went, and which tests did not run.
 *
 * @module
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Reporter, TestCase, TestModule, TestSpecification, TestSuite } from "vitest/node";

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
 * else will run them here. It also fails a run that selects no test, which Vitest would pass.
 */
export class SkipReporter implements Reporter {
  #selectsLines = false;

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.#selectsLines = specifications.some(({ testLines }) => (testLines?.length ?? 0) > 0);
  }

  onTestRunEnd(modules: readonly TestModule[], _errors: unknown, outcome: string): void {
    const all = modules.flatMap((file) => [...file.children.allTests()]);
    const skipped = all.filter((test) => test.result().state === "skipped");
    if (skipped.length === 0 || outcome === "interrupted") return;
    const reasonOf = (test: TestCase): string =>
      statedReasonOf(test) ?? exclusionOf(test, this.#selectsLines);
    const groups = [...Map.groupBy(skipped, reasonOf)];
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
    if (outcome === "passed" && skipped.length === all.length && !skipped.some(statedReasonOf)) {
      lines.push("FAILED: this command selects no test");
      process.exitCode = 1;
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
function exclusionOf(test: TestCase, selectsLines: boolean): string {
  const { config } = test.project;
  if (test.options.mode === "run") return hasFailedHook(test.parent) ? "a hook failed" : NO_REASON;
  if (config.tagsFilter?.[0] === GATE_FILTER) {
    const tag = config.tags.findLast(({ name }) => test.tags.includes(name));
    if (tag !== undefined) return `tagged ${tag.name}, ${tag.description}`;
  } else if (config.tagsFilter !== undefined) return NOT_SELECTED;
  return selectsLines || config.testNamePattern !== undefined ? NOT_SELECTED : NO_REASON;
}

function hasFailedHook(suite: TestSuite | TestModule): boolean {
  return suite.errors().length > 0 || (suite.type === "suite" && hasFailedHook(suite.parent));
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
