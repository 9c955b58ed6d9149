/**
 * Tests the scripts that generate measurement pages.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { ROOT } from "../../../tools/entries.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { LONG } from "../../support/runs.ts";

describe("npm run docs:gallery", () => {
  const script = join(ROOT, "tools/docs/gallery.ts");

  test("prints usage with --help", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [script, "--help"]);
    expect(stdout).toContain("npm run docs:gallery");
    expect(stdout).toContain("--quick");
  });

  test("exits with code 2 and a one-line error on an unknown option", async () => {
    await expect(promisify(execFile)(process.execPath, [script, "--fast"])).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^docs:gallery: .*--fast.*\n$/),
    });
  });
});

test("the gallery and its charts match the output of npm run docs:gallery", LONG, async () => {
  const out = tempDirectory();
  await promisify(execFile)(process.execPath, [join(ROOT, "tools/docs/gallery.ts"), "--out", out]);
  expect(readGallery(join(ROOT, "docs/results"))).toEqual(readGallery(out));
});

function readGallery(cwd: string): Record<string, string> {
  const names = globSync("gallery*", { cwd });
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(cwd, name), "utf8")]));
}
