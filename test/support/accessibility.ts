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

/**
 * Asserts that the page fits a small phone whichever fonts are installed. It widens the text by the
 * letter spacing that WCAG 1.4.12 requires pages to tolerate, which stands in for a wide font.
 */
export async function expectFitsWithWideFont(page: Page): Promise<void> {
  const viewport = page.viewportSize()!;
  await page.setViewportSize({ ...viewport, width: 320 });
  await page.evaluate(`(async () => {
    document.adoptedStyleSheets = [await new CSSStyleSheet().replace("* { letter-spacing: 0.12em }")];
    for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  })()`);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(320);
  await page.evaluate("document.adoptedStyleSheets = []");
  await page.setViewportSize(viewport);
}

/** Asserts that a small laptop shows the heading and each selector's first match without scrolling. */
export async function expectOnFirstScreen(page: Page, ...selectors: string[]): Promise<void> {
  const viewport = page.viewportSize()!;
  const laptop = { width: 1280, height: 650 };
  await page.setViewportSize(laptop);
  await page.evaluate(`(async () => {
    scrollTo(0, 0);
    for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  })()`);
  for (const selector of ["h1", ...selectors]) {
    const { y, height } = (await page.locator(selector).first().boundingBox())!;
    expect(y + height, `the bottom of ${selector}`).toBeLessThanOrEqual(laptop.height);
  }
  await page.setViewportSize(viewport);
}
