/**
 * Tests the scripts that generate measurement pages.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { ROOT } from "../../../tools/entries.ts";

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
