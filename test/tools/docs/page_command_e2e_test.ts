/**
 * Tests the command-line handling of the scripts that generate measurement pages.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";

describe.each(["experiments", "reconciliation"])("npm run docs:%s", (name) => {
  const script = join(import.meta.dirname, `../../../tools/docs/${name}.ts`);

  test("prints usage with --help", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [script, "--help"]);
    expect(stdout).toContain(`npm run docs:${name}`);
    expect(stdout).toContain("--quick");
  });

  test("exits with code 2 and a one-line error on an unknown option", async () => {
    await expect(promisify(execFile)(process.execPath, [script, "--fast"])).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringMatching(new RegExp(`^docs:${name}: .*--fast.*\\n$`)),
    });
  });
});
