/**
 * Repeats every experiment of the gallery. That keeps two cores busy for about four minutes, so
 * vitest.config.ts runs this file alone.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "../../../tools/entries.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { LONG } from "../../support/runs.ts";

test("the gallery and its charts match the output of npm run docs:gallery", LONG, async () => {
  const out = tempDirectory();
  await promisify(execFile)(process.execPath, [join(ROOT, "tools/docs/gallery.ts"), "--out", out]);
  expect(readGallery(join(ROOT, "docs/results"))).toEqual(readGallery(out));
});

function readGallery(cwd: string): Record<string, string> {
  const names = globSync("gallery*", { cwd });
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(cwd, name), "utf8")]));
}
