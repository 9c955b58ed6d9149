/**
 * Accessibility assertions for browser tests, using axe-core.
 *
 * @module
 */

import axe, { type Result } from "axe-core";
import type { Page } from "playwright-core";
import { expect } from "vitest";

/** Asserts that the page, in its current state and viewport, violates none of axe-core's default rules. */
export async function expectAccessible(page: Page): Promise<void> {
  // Unlike a script tag, `evaluate` is exempt from the page's Content Security Policy.
  await page.evaluate(axe.source);
  const violations = await page.evaluate<Result[]>(
    `axe.run({ resultTypes: ["violations"] }).then((results) => results.violations)`,
  );
  const failures = violations.flatMap(({ id, nodes }) =>
    nodes.map(({ target, failureSummary }) => `${id} at ${target.join(" ")}: ${failureSummary}`),
  );
  expect(failures).toEqual([]);
}
