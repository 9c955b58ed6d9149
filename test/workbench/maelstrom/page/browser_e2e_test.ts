/**
 * Tests the script of the results page in Chromium.
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

import { renderPage } from "../../../../workbench/maelstrom/page/page.ts";
import type { MessageEvent } from "../../../../workbench/maelstrom/record/record.ts";
import { openWatched, startChromium } from "../../../../tools/chromium.ts";
import { BOUNDED_MS } from "../../../support/eventually.ts";
import { event, HISTORY, outcomeOf } from "./outcome.ts";

const POLL = { timeout: BOUNDED_MS };

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
});
afterAll(() => browser.close());

/** Opens a results page and waits until its script has loaded the data or failed. */
async function open(
  messages: readonly MessageEvent[],
  edit = (html: string) => html,
): Promise<Page> {
  const { page, errors } = await openWatched(browser);
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.setContent(
    edit(await renderPage({ outcome: outcomeOf(HISTORY), reportText: "", messages })),
  );
  await page.locator("#status", { hasNotText: "JavaScript" }).waitFor();
  return page;
}

/**
 * Redraws the diagram. Returns its labels and the number of pixel columns showing a dropped
 * message.
 */
function inspectDiagram(page: Page): Promise<{ labels: string[]; dropColumns: number }> {
  return page.locator("#diagram").evaluate(async (canvas: HTMLCanvasElement) => {
    const context = canvas.getContext("2d")!;
    const labels: string[] = [];
    context.fillText = (text) => void labels.push(text);
    window.dispatchEvent(new Event("resize"));
    await new Promise(requestAnimationFrame);
    // As a reference, paint the first pixel in the color used for dropped messages.
    context.fillStyle = getComputedStyle(canvas).getPropertyValue("--bad");
    context.fillRect(0, 0, 1, 1);
    const pixels = new Uint32Array(
      context.getImageData(0, 0, canvas.width, canvas.height).data.buffer,
    );
    const columns = new Set<number>();
    for (let i = 1; i < pixels.length; i++)
      if (pixels[i] === pixels[0]) columns.add(i % canvas.width);
    return { labels, dropColumns: columns.size };
  });
}

test("draws a dropped message in the error color and labels it with the reason", async () => {
  const page = await open([event(0, 1, "sent"), event(0, 2, "lost")]);
  expect(await page.textContent("#status")).toBe("Loaded 1 message and 2 operations.");
  const { labels, dropColumns } = await inspectDiagram(page);
  expect(labels).toContain("gossip: partition");
  expect(dropColumns).toBeGreaterThan(10);
});

test("highlights the only dropped message in a log of 15,000 messages", async () => {
  const sent = Array.from({ length: 15_000 }, (_, i) => event(i, i / 5000, "sent"));
  const arrived = sent.map(({ id }) =>
    event(id, 3 + id / 15_000, id === 7500 ? "lost" : "received"),
  );
  const page = await open([...sent, ...arrived]);
  expect((await inspectDiagram(page)).dropColumns).toBe(1);
  expect(await page.textContent("#window")).toContain("15,000 messages, 1 dropped");
});

test("navigates from an anomaly to its operations and messages", async () => {
  const page = await open([
    event(0, 1.1, "sent", { type: "broadcast", message: 17, note: "Straße" }),
    event(0, 1.2, "received"),
    event(1, 4, "sent"),
  ]);
  await page.click("button[data-events]");
  expect(await page.textContent("#operation")).toContain("ok  broadcast");
  await expect.poll(() => page.textContent("#window"), POLL).toMatch(/^0\.9\d+ s to 1\.5\d+ s/);
  expect(await page.inputValue("#query")).toBe("=17");
  await page.click("#next");
  expect(await page.textContent("#message")).toMatch(/"message": 17,\s+"note": "Straße"/);
});

test("zooms, pans and selects with the keyboard", async () => {
  const page = await open([event(0, 1, "sent"), event(0, 2, "received")]);
  await page.press("#diagram", "+");
  await page.press("#diagram", "ArrowRight");
  await expect.poll(() => page.textContent("#window"), POLL).toMatch(/^1\.60 s to 4\.60 s/);
  await page.press("#diagram", "Home");
  await page.press("#diagram", "n");
  expect(await page.textContent("#message")).toContain("n0 -> n1");
  await page.press("#timeline", "n");
  expect(await page.textContent("#operation")).toContain("broadcast");
});

test("shows an error when the embedded data is corrupted", async () => {
  const page = await open([], (html) => html.replace(/(?<=id="metadata">)[^<]*/, "no data"));
  expect(await page.textContent("#status")).toMatch(/^Cannot display the replay: /);
});
