/** Tests that docs/contributing/strict.md is up to date. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { strictPage } from "../../../tools/docs/strict_page.ts";
import { LONG } from "../../support/runs.ts";

it("docs/contributing/strict.md matches the output of npm run docs:strict", LONG, () => {
  expect(
    readFileSync(join(import.meta.dirname, "../../../docs/contributing/strict.md"), "utf8"),
  ).toBe(strictPage());
});
