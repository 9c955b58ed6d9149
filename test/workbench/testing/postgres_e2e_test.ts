/** Runs docs/examples/postgres.test.mjs against a real server. */
import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../../../tools/entries.ts";
import { ConsumerProject } from "../../support/consumer_project.ts";
import { REQUIRES_POSTGRES, startPostgres } from "../../support/postgres.ts";

test("the guide identifies PostgreSQL's isolation levels", REQUIRES_POSTGRES, async () => {
  const url = await startPostgres();
  const project = await ConsumerProject.install("pg@8.23.1");
  onTestFinished(() => project.remove());
  symlinkSync(ROOT, join(project.directory, "node_modules/hearsay"));
  symlinkSync(join(ROOT, "node_modules/vitest"), join(project.directory, "node_modules/vitest"));
  const name = "postgres.test.mjs";
  project.write(name, readFileSync(join(ROOT, "docs/examples", name), "utf8"));
  const vitest = ["node", "node_modules/vitest/vitest.mjs", "run"];
  const { code, stdout, stderr } = await project.run(
    "env",
    `DATABASE_URL=${url}`,
    "NO_COLOR=1",
    ...vitest,
  );
  expect(stdout + stderr).toContain("3 passed (3)");
  expect(code).toBe(0);
});
