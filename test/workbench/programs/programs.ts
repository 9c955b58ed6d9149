/**
 * Writes small programs for simulated hosts into temporary directories.
 *
 * @module
 */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import type { ProgramRun } from "../../../workbench/programs/run.ts";

/** Writes files by relative path until the test ends, and returns the path of the first one. */
export function writeProgram(files: Readonly<Record<string, string>>): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "hearsay-program-")));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return join(directory, Object.keys(files)[0]!);
}

/** Returns the lines that the hosts printed, or throws the failure of the run. */
export function outputOf({ lines, failure }: ProgramRun): string[] {
  if (failure !== undefined) throw failure.error;
  return lines.filter(({ text }) => text.startsWith("> ")).map(({ text }) => text.slice(2));
}
