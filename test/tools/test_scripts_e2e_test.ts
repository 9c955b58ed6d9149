/** Runs the test scripts of package.json, with the real configuration, on a tiny project. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";

import { ROOT } from "../../tools/entries.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

const FILES = {
  "bin/setup.mjs": "",
  "lib/half.ts": "export function used() { return 1; }\nexport function unused() { return 2; }",
  "mesh/never_loaded.ts": "export function unused() { return 3; }",
  "test/quick_test.ts": 'import { test } from "vitest"; test("quick", () => {});',
  "test/sample_test.ts": `import { appendFileSync } from "node:fs";
    import { describe, test } from "vitest";
    import { used } from "../lib/half.ts";
    import { requires } from "./support/requirements.ts";
    import { byTier, LONG, NIGHTLY } from "./support/runs.ts";
    const record = (name) => appendFileSync("ran.txt", name + " ");
    for (const [rows, tier] of byTier(["gate"], ["long"], ["nightly"]))
      test.each(rows)("%s", tier, record);
    describe("a long suite", LONG, () => test("both", NIGHTLY, () => record("both")));
    describe("a suite", requires("a GPU", false), () => test("renders", () => record("GPU")));
    test("prints", ({ skip }) => skip("requires a printer"));
    test("counts", requires("a CPU", true), used);`,
};

async function runScript(name: string, filter = "sample_test") {
  const cwd = tempDirectory();
  for (const [path, content] of Object.entries(FILES)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), content);
  }
  for (const path of ["package.json", "vitest.config.ts"])
    cpSync(join(ROOT, path), join(cwd, path));
  for (const path of ["node_modules", "test/support"])
    symlinkSync(join(ROOT, path), join(cwd, path));
  const args = ["run", name, "--", filter, "--no-cache"];
  const env = { PATH: process.env["PATH"], NO_COLOR: "1" };
  const { stdout } = await promisify(execFile)("npm", args, { cwd, env });
  return { stdout, ran: readFileSync(join(cwd, "ran.txt"), "utf8").trim() };
}

describe("the scripts", REQUIRES_POSIX, () => {
  test("npm test runs no tagged test, and says why it skipped each", async () => {
    const { stdout, ran } = await runScript("test");
    expect(ran).toBe("gate");
    expect(stdout).toContain("2 passed | 5 skipped");
    expect(stdout.split("Skipped tests:\n")[1]!.trim().split(/\n */)).toEqual([
      "2  tagged nightly, run by `npm run test:nightly`",
      "1  tagged long, run by `npm run test:long`",
      "1  requires a GPU",
      "test/sample_test.ts",
      "renders",
      "1  requires a printer",
      "test/sample_test.ts",
      "prints",
    ]);
  });

  test.each([
    ["test:long", "long"],
    ["test:nightly", "gate long nightly both"],
  ])("%s runs the tests: %s", async (script, expected) => {
    expect((await runScript(script)).ran).toBe(expected);
  });

  test("test:long fails if it selects no test", async () => {
    await expect(runScript("test:long", "quick_test")).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringContaining("selects no test"),
    });
  });

  test("coverage counts by directory, including files that no test loads", async () => {
    const { stdout } = await runScript("coverage");
    expect(stdout).toMatch(/^lib +50\.0% +50\.0% .*\nmesh +0\.0% .*\ntotal +33\.3% /m);
  });
});
