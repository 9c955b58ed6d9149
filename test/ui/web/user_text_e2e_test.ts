/** Tests in Chromium that pages show a user's text whole, and in its own direction. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

import { openRunPage } from "../../../coordinator/page/run_page.ts";
import { startChromium } from "../../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../../support/hearsay.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { leftToRight } from "../../support/text_order.ts";

let browser: Browser;
beforeAll(async () => void (browser = await startChromium()));
afterAll(() => browser.close());

async function open(url: string): Promise<Page> {
  const page = await browser.newPage({ reducedMotion: "reduce" });
  onTestFinished(() => page.close());
  await page.goto(url);
  return page;
}

/** Spreads a secret, and opens the run's live page and its report. */
async function pagesOf(secret: string): Promise<[live: Page, report: Page]> {
  const run = freshRun();
  const directory = tempDirectory();
  const flags = ["--robots", "2", "--show-secret", "--secret", secret];
  await hearsay(["run", ...flags, ...onSharedRedis(run, directory)]);
  const address = { host: "127.0.0.1", port: 0 };
  const server = await openRunPage({ run, redisUrl: redisUrl(), control: false, ...address });
  onTestFinished(() => server.close());
  const live = await open(server.url);
  const report = await open(pathToFileURL(join(directory, run, "report.html")).href);
  for (const page of [live, report]) await page.waitForSelector("#secret-words span");
  return [live, report];
}

const LONG_WORDS = `https://example.org/${"path/".repeat(40)}?q=1 ${"古い橋で夜明けに会いましょう。".repeat(9)}`;

test.for([
  ["one two אבג דהו end", ["one", "two", "דהו", "אבג", "end"]],
  ["אבג one two three דהו", ["דהו", "one", "two", "three", "אבג"]],
] as const)("shows %s in reading order, and long words whole", async ([start, order]) => {
  const secret = `${start} ${LONG_WORDS}`;
  for (const page of await pagesOf(secret)) {
    expect(await page.textContent("#secret-words")).toBe(secret);
    expect(await leftToRight(page, "#secret-words", start.split(" "))).toEqual(order);
    // An index that is cut off from its word makes the word's box span its neighbors.
    const gaps = `[...document.querySelectorAll("#follow #secret-words span")].slice(0, 5).filter((word) =>
      [...word.getClientRects()].reduce((sum, { width }) => sum + width, 1) < word.getBoundingClientRect().width).length`;
    expect(await page.evaluate(gaps)).toBe(0);
    await expectFitsWithWideFont(page);
    await expectAccessible(page);
  }
});

test("says that it shows only the start of a long text", async () => {
  for (const page of await pagesOf("a long text ".repeat(6000))) {
    await page.waitForSelector("#secret-title:has-text('first 16 shown')");
    expect(await page.locator("#secret-words span").count()).toBe(16);
  }
});

test("lists the values of an anomaly whole, and Hebrew ones in their order", async () => {
  const long = "x".repeat(300);
  const events = [
    { type: "invoke", value: [["r", "k", null]] },
    { type: "ok", value: [["r", "k", ["אבג", "דהו", long]]] },
  ].map((event) => JSON.stringify({ process: 0, f: "txn", ...event }));
  const history = join(tempDirectory(), "history.jsonl");
  const report = `${history}.html`;
  writeFileSync(history, events.join("\n"));
  await hearsay(["check", "--model", "list-append", history, "--report", report]);
  const page = await open(pathToFileURL(report).href);
  const operation = ".anomalies ul li";
  expect(await page.textContent(operation)).toContain(long);
  expect(await leftToRight(page, operation, ["דהו", "אבג"])).toEqual(["אבג", "דהו"]);
  await expectFitsWithWideFont(page);
});
