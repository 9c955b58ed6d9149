/** Tests, on any system, for mistakes that would break a clone only on macOS or Windows. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { tempDirectory } from "./support/hearsay.ts";

function git(...args: string[]): string[] {
  const cwd = join(import.meta.dirname, "..");
  return execFileSync("git", args, { cwd, encoding: "utf8" }).trim().split("\n");
}

test("scripts keep their line endings in a checkout made with core.autocrlf=true", () => {
  const directory = tempDirectory();
  const scripts = git("grep", "--files-with-matches", "^#!/");
  expect(scripts).toEqual(expect.arrayContaining(["bin/hearsay", "bin/hearsay.mjs", ".ci/run"]));
  git("-c", "core.autocrlf=true", "checkout-index", `--prefix=${directory}/`, ...scripts);
  expect(scripts.filter((path) => readFileSync(join(directory, path)).includes("\r"))).toEqual([]);
});

test("only tests that are skipped on other systems use Linux's process file system", () => {
  const paths = git("grep", "--files-with-matches", "-E", "[\"'`]/pro[c][\"'`/]", "test");
  expect(paths, "use test/support/processes.ts").toEqual([
    "test/lib/platform/make_directories_test.ts",
    // Its programs run in a simulation, which hides that file system on every system.
    "test/workbench/programs/probes_test.ts",
    "test/workbench/programs/redis/lockstep_server_e2e_test.ts",
  ]);
});
