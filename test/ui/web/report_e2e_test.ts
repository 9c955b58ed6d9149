/** Tests in Chromium that report pages load and display the run's statistics. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { renderPage } from "../../../workbench/maelstrom/page/page.ts";
import { openWatched, startChromium, type WatchedPage } from "../../../tools/chromium.ts";
import { pluralize } from "../../../lib/format.ts";
import { expectOnFirstScreen } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory, hearsay } from "../../support/hearsay.ts";
import { event, HISTORY, outcomeOf } from "../../workbench/maelstrom/page/outcome.ts";

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
});
afterAll(() => browser.close());

async function open(file: string): Promise<WatchedPage> {
  const watched = await openWatched(browser);
  await watched.page.goto(pathToFileURL(file).href);
  return watched;
}

describe("hearsay sim --report", () => {
  it("writes a page whose statistics match the JSON output", async () => {
    const file = join(tempDirectory(), "run.html");
    const args = ["sim", "--robots", "7", "--loss", "0.3", "--seed", "5", "--duplicate", "0.2"];
    const { stdout } = await hearsay([...args, "--json", "--report", file]);
    const { traceHash, messages } = JSON.parse(stdout) as {
      traceHash: string;
      messages: { sent: number };
    };
    const { page, errors } = await open(file);
    const text = (await page.textContent("main"))!;
    expect(text).toContain(`hearsay ${args.join(" ")}`);
    expect(text).toContain(traceHash);
    expect(text).toMatch(new RegExp(`messages sent\\s+${messages.sent}\\b`));
    await eventually(async () => /7 of 7 know/.test((await page.textContent("#rings"))!));
    // Messages are loaded after the ring is first drawn.
    await eventually(async () => (await page.textContent("#window")) !== "");
    const inView = await page.textContent("#window");
    expect(inView).toMatch(/, [1-9]\d* dropped$/);
    expect(inView).toContain(`; ${pluralize(messages.sent, "message")}, `);
    // Without Ctrl, the wheel scrolls the page instead of zooming.
    const scrollWheel = (ctrlKey: boolean): Promise<unknown> =>
      page.evaluate(`document.querySelector("#diagram").dispatchEvent(
        new WheelEvent("wheel", { deltaY: -100, ctrlKey: ${ctrlKey}, cancelable: true }))`);
    expect(await scrollWheel(false)).toBe(true);
    // A rewound replay gives its time, so that it does not seem to contradict the verdict.
    await page.press("#axis", "Home");
    await eventually(async () => (await page.textContent("#rings"))!.endsWith(" at 0.00 s"));
    expect(await page.textContent("#window")).toBe(inView);
    expect(await scrollWheel(true)).toBe(false);
    await eventually(async () => (await page.textContent("#window")) !== inView);
    await page.focus("#docs-link");
    for (const control of ["#rings canvas", "#back", "#play"]) {
      await page.keyboard.press("Tab");
      expect(await page.locator(`${control}:focus`).count(), control).toBe(1);
    }
    expect(errors).toEqual([]);
  });
});

describe("results.html", () => {
  it("shows nodes being killed and restarted during playback", async () => {
    const messages = [event(0, 1, "sent"), event(0, 1.5, "received")];
    const page = await renderPage({ outcome: outcomeOf(HISTORY), reportText: "", messages });
    const file = join(tempDirectory(), "results.html");
    writeFileSync(file, page);
    const watched = await open(file);
    const ring = (): Promise<string | null> => watched.page.textContent("#rings");
    await eventually(async () => (await ring()) === "2 of 2 are up");
    // Both nodes are killed at 3 s, and one restarts at 4 s.
    for (let i = 0; i < 3; i++) await watched.page.press("#axis", "PageDown");
    await eventually(async () => (await ring()) === "0 of 2 are up");
    await watched.page.press("#axis", "PageDown");
    await eventually(async () => (await ring()) === "1 of 2 are up");
    await watched.page.setViewportSize({ width: 375, height: 812 });
    const wrappedWords = `[...document.querySelectorAll(":is(th, td):not(:has(*))")].filter((cell) => {
      const text = document.createRange();
      text.selectNodeContents(cell);
      return /^\\S{1,12}$/.test(cell.textContent) && text.getClientRects().length > 1;
    }).map((cell) => cell.textContent)`;
    expect(await watched.page.evaluate(wrappedWords)).toEqual([]);
    expect(watched.errors).toEqual([]);
  });
});

it.for([
  [10, "7 of 7"],
  [2010, "1,407 of 1,407"],
] as const)(
  "counts only the survivors in the report of %i simulated robots",
  async ([robots, count]) => {
    const file = join(tempDirectory(), "run.html");
    await hearsay([
      ...`sim --robots ${robots} --words 2 --crash 0.3 --crash-at 200ms --report`.split(" "),
      file,
    ]);
    const { page, errors } = await open(file);
    await eventually(async () => /2 words(?! at)/.test((await page.textContent("#rings"))!));
    expect(await page.textContent("#rings")).toContain(`${count} survivors know all 2 words`);
    expect(await page.textContent('[data-row="per robot"]')).toMatch(/Per robot:.* to converge/s);
    await expectOnFirstScreen(page, "#rings", "#play", "#axis");
    expect(errors).toEqual([]);
  },
);
