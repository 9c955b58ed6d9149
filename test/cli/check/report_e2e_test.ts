import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { expectAccessible } from "../../support/accessibility.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { check, op } from "./fixture.ts";

it("writes an accessible report with every file's result that fits a phone", async () => {
  const file = join(tempDirectory(), "check.html");
  const writes = op("write", '"<b>"').repeat(30);
  await check(`cas-register --report ${file}`, writes + op("read", "nil", "2"), writes, "", "{");
  const browser = await startChromium();
  onTestFinished(() => browser.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(pathToFileURL(file).href);
  expect(await page.textContent("h1")).toBe(
    "cas-register: 1 invalid, 1 valid, 1 unknown, 1 not checked",
  );
  expect(await page.locator("svg").first().locator(".involved text").allTextContents()).toEqual([
    "write <b>",
    "read 2",
  ]);
  for (const width of [1280, 375]) {
    await page.setViewportSize({ width, height: 800 });
    await expectAccessible(page);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(width);
  }
  expect(errors).toEqual([]);
});
