/**
 * Tests the playground by opening its file in a real browser. The page's run must match the
 * run from the `hearsay sim` command that it displays.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";

import { openWatched, startChromium, type WatchedPage } from "../../../tools/chromium.ts";
import { buildPlayground } from "../../../tools/docs/playground.ts";
import { MANIFEST } from "../../../tools/entries.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { requires } from "../../support/requirements.ts";
import { byTier, LONG } from "../../support/runs.ts";

const ROOT = join(import.meta.dirname, "../../..");

/** Page script that lists the essential elements that are off screen or covered. */
const FIND_OBSCURED = `[...document.querySelectorAll("#step-title, #step-next, #play, #secret-words, #rings canvas, .faults button:not([hidden])")]
  .filter((each) => {
    const { top, bottom, left, right } = each.getBoundingClientRect();
    const front = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
    return top < 0 || bottom > innerHeight || right > innerWidth || !each.contains(front);
  })
  .map((each) => each.outerHTML)`;

interface SimReport {
  readonly traceHash: string;
  readonly messages: { readonly sent: number };
  readonly roundsMax: number | null;
  readonly violations: readonly unknown[];
}

let browser: Browser;
let pageUrl: string;
beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-playground-"));
  const file = join(directory, "playground.html");
  writeFileSync(file, await buildPlayground());
  pageUrl = pathToFileURL(file).href;
  browser = await startChromium();
  return () => rmSync(directory, { recursive: true });
});
// A page that is left open keeps playing, which slows down the remaining tests.
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
afterAll(() => browser.close());

async function open(settings: string): Promise<WatchedPage> {
  const watched = await openWatched(browser);
  await watched.page.goto(`${pageUrl}#${settings}`);
  await eventually(async () => /\w{16}/.test((await watched.page.textContent("#trace")) ?? ""));
  return watched;
}

/** Pauses and rewinds playback, regardless of how far it has advanced. */
async function pauseAtStart(page: Page): Promise<void> {
  // If playback has already ended, the first click restarts it.
  await page.evaluate('play.click(); if (play.dataset.playing === "true") play.click()');
  await page.keyboard.press("Home");
}

/** Uses a shell to run a command copied from the page. */
async function runInShell(command: string): Promise<SimReport> {
  const line = command.replace(/^npx hearsay/, '"$NODE" bin/hearsay.mjs');
  const env = { ...process.env, NODE: process.execPath };
  const options = { cwd: ROOT, env };
  // A run that does not converge exits with code 3.
  const { stdout } = await promisify(execFile)(
    "sh",
    ["-c", `${line} --json || [ $? = 3 ]`],
    options,
  );
  return JSON.parse(stdout) as SimReport;
}

describe("playground", () => {
  for (const [rows, tier] of byTier(
    [
      "seed=it's&robots=20&words=9&fanout=2&exchange=pull&loss=30&duplicate=20&delayMs=35",
      "robots=12&words=3&cut=100-700&kill=r3:150-400&kill=r9:200-&exchange=push&delayMs=0",
      "protocol=rumor&k=6&fanout=2&topology=small-world&degree=6&rewire=0.25&robots=20&words=3",
    ],
    [
      "seed=7",
      "topology=line&robots=100&exchange=push",
      "topology=tree&children=3&robots=20&exchange=pull&cut=100-400&kill=r2:50-300",
      "protocol=plumtree&graftAfterMs=200&topology=scale-free&links=3&robots=40&delayMs=0",
      "robots=20&loss=90",
      "robots=300&words=2&seed=3&loss=10",
      "robots=20&words=20&exchange=pull&loss=10&cut=100-400",
    ],
  ))
    it.each(rows)(
      "produces the same trace as the command line shown on the page: %s",
      tier,
      async (settings) => {
        const { page, errors } = await open(settings);
        // Playback would compete with the command for the processor.
        await pauseAtStart(page);
        const command = (await page.textContent("#command"))!;
        const report = await runInShell(command);
        expect(await page.textContent("#trace")).toBe(`trace ${report.traceHash}`);
        const [, messages] = /; ([\d,]+) messages/.exec((await page.textContent("#window"))!)!;
        expect(Number(messages!.replace(",", ""))).toBe(report.messages.sent);
        expect(await page.textContent("#result")).toContain(
          report.roundsMax === null
            ? "does not converge"
            : `converges in ${report.roundsMax} rounds`,
        );
        expect(report.violations).toEqual([]);
        expect(errors).toEqual([]);
      },
    );

  it("shows only the controls with an effect, and explains an impossible graph and a die-out", async () => {
    const { page, errors } = await open("robots=5");
    const shown = (): Promise<unknown> =>
      page.evaluate(`[...document.querySelectorAll("#exchange, #fanout, #k, #graftAfterMs, #degree, #rewire")]
        .filter((each) => each.checkVisibility()).map((each) => each.id).join()`);
    expect(await shown()).toBe("exchange,fanout");
    await page.selectOption("#protocol", "rumor");
    await page.selectOption("#topology", "random-regular");
    expect(await shown()).toBe("degree,k,fanout");
    await page.fill("#degree", "3");
    expect(await page.textContent("#problem")).toBe(
      "Cannot use the topology random-regular: an odd degree needs an even number of robots, got 5.",
    );
    expect(await page.isVisible("#rings")).toBe(false);
    await page.evaluate('location.hash = "protocol=flood&topology=line&cut=0-"');
    await page.locator("#result", { hasText: "died out: 5 of 10 robots" }).waitFor();
    expect(await page.textContent("#about")).toContain("A partition cuts 1 edge,");
    expect(await page.isVisible("#rings")).toBe(true);
    expect(errors).toEqual([]);
  });

  it("refuses a run that is too large to record, and keeps its command", LONG, async () => {
    const { page, errors } = await openWatched(browser);
    await page.goto(`${pageUrl}#protocol=flood&robots=1000`);
    await page.locator("#problem", { hasText: "too large for the playground" }).waitFor();
    expect(await page.textContent("#command")).toContain("--protocol flood");
    expect(errors).toEqual([]);
  });

  it("shows the word spreading from one robot to all ten", async () => {
    const { page, errors } = await open("robots=10&lesson=1");
    await pauseAtStart(page);
    await eventually(async () => (await page.textContent("#rings")) === "1 of 10 know the word");
    await page.keyboard.press("End");
    await eventually(async () => (await page.textContent("#rings")) === "10 of 10 know the word");
    expect(errors).toEqual([]);
  });

  it("fills in the secret during the lesson, and draws the chart only as far as it has played", async () => {
    const { page, errors } = await open("lesson=4&robots=20&words=20&seed=4&cut=0-1000");
    const known = page.locator("#secret-words .known");
    // Counts the strongly blue pixels in the right half of the chart. Smoothed text has a few.
    const curvePixels = `new Promise(requestAnimationFrame).then(() => axis.getContext("2d")
      .getImageData(axis.width / 2, 0, axis.width / 2, axis.height).data
      .filter((blue, i, all) => i % 4 === 2 && blue - all[i - 2] > 40).length)`;
    expect(await page.textContent("#step-number")).toContain("hearsay");
    expect(await known.count()).toBe(1);
    expect(await page.evaluate(curvePixels)).toBeLessThan(100);
    for (let round = 0; round < 9; round++) await page.keyboard.press("PageDown");
    expect(await known.count()).toBe(10);
    await page.keyboard.press("End");
    expect(await known.count()).toBe(20);
    await eventually(async () => (await page.evaluate<number>(curvePixels)) > 100);
    expect(errors).toEqual([]);
  });

  // With a homepage, the link leads to the site instead.
  it(
    "the documentation link keeps the settings",
    requires("a package without a homepage", MANIFEST.homepage === undefined),
    async () => {
      const { page, errors } = await open("robots=5&seed=4");
      const settings = page.url();
      await page.click("#docs-link");
      expect([page.url(), await page.evaluate("document.activeElement.id")]).toEqual([
        settings,
        "docs",
      ]);
      expect(errors).toEqual([]);
    },
  );

  it("does not deny that a run converged before a fault that never ends", async () => {
    const { page } = await open("robots=5&kill=r2:5000-");
    expect(await page.textContent("#result")).toMatch(/converges in \d+ rounds, but a later fault/);
  });

  it("clicking a message shows its content", async () => {
    // Robots are drawn in a circle, so with two robots every message passes through the center.
    const { page, errors } = await open("robots=2&delayMs=100");
    await pauseAtStart(page);
    await page.keyboard.press("PageDown");
    await eventually(async () => {
      await page.keyboard.press("ArrowRight");
      await page.click("#rings canvas");
      return /^r\d to r\d, received after \d+\.\d ms: \{.*"words"/.test(
        (await page.textContent("#about"))!,
      );
    });
    expect(errors).toEqual([]);
  });

  it("lets the user start, heal and undo a partition at the current playback position", async () => {
    const { page } = await open("robots=20&delayMs=20");
    await pauseAtStart(page);
    await page.keyboard.press("PageDown");
    const before = await page.textContent("#trace");
    await page.click("#cut");
    await eventually(async () => (await page.textContent("#trace")) !== before);
    expect(await page.evaluate("location.hash")).toMatch(/&cut=\d+-$/);
    expect(await page.textContent("#cut")).toBe("Heal partition");
    await page.keyboard.press("PageDown");
    await page.click("#cut");
    expect(await page.evaluate("location.hash")).toMatch(/&cut=\d+-\d+$/);
    await page.click("#undo");
    await eventually(async () => (await page.textContent("#trace")) === before);
  });

  it("leaves a paused run unchanged if a partition is started and immediately healed", async () => {
    const { page } = await open("robots=20");
    await pauseAtStart(page);
    await page.keyboard.press("PageDown");
    const pausedAt = await page.textContent("#seconds");
    const before = await page.textContent("#trace");
    await page.click("#cut");
    await eventually(async () => (await page.textContent("#trace")) !== before);
    await page.click("#cut");
    expect(await page.evaluate("location.hash")).not.toContain("cut");
    await eventually(async () => (await page.textContent("#trace")) === before);
    expect(await page.textContent("#seconds")).toBe(pausedAt);
  });

  it.each([
    { width: 375, height: 812 },
    { width: 1200, height: 850 },
  ])(
    "each lesson step waits, withholds its result, adds controls and fits a screen $width pixels wide",
    async (viewport) => {
      const { page, errors } = await openWatched(browser, { viewport });
      await page.goto(pageUrl);
      let trace: string | null = "";
      for (const controls of [1, 2, 3, 5, 6, 7]) {
        const previous = trace;
        await eventually(async () => (await page.textContent("#trace")) !== previous);
        trace = await page.textContent("#trace");
        await page.evaluate("new Promise(requestAnimationFrame)");
        expect(await page.getAttribute("#play", "aria-label")).toBe("Play");
        expect(await page.textContent("#seconds")).toBe("0.00 s");
        expect(await page.locator(".slider:visible, .faults button:visible").count()).toBe(
          controls,
        );
        expect(await page.evaluate(FIND_OBSCURED)).toEqual([]);
        expect(await page.textContent("#result")).toBe("");
        expect(await page.textContent("#rings")).not.toContain("kB");
        await page.keyboard.press("End");
        await page.locator("#result .conclusion").waitFor();
        await page.click("#play");
        await page.click("#step-next");
      }
      await pauseAtStart(page);
      await expectAccessible(page);
      await expectFitsWithWideFont(page);
      expect(errors).toEqual([]);
    },
  );

  it("each lesson step ends with its result within ten seconds, and shows only what it has explained", async () => {
    const { page, errors } = await openWatched(browser, { viewport: { width: 1366, height: 768 } });
    await page.goto(pageUrl);
    const steps = [
      { rounds: 4, keys: 2, r1: "is up" },
      { rounds: 10, keys: 0, r1: "is up" },
      { rounds: 8, keys: 3, r1: "is up" },
      { rounds: 13, keys: 3, r1: "is up" },
      { rounds: 18, keys: 4, r1: "is up" },
      { rounds: 7.5, keys: 6, r1: "is quiescent" },
    ];
    let trace: string | null = "";
    for (const { rounds, keys, r1 } of steps) {
      const previous = trace;
      await eventually(async () => (await page.textContent("#trace")) !== previous);
      trace = await page.textContent("#trace");
      await page.locator("#rings canvas").first().press("ArrowDown");
      await page.keyboard.press("End");
      expect(await page.textContent("#round")).toBe(`round ${rounds}`);
      expect(rounds / Number(await page.inputValue("#speed"))).toBeLessThanOrEqual(10);
      expect(await page.locator(".legend li:visible").count()).toBe(keys);
      expect(await page.textContent("#about")).toContain(`r1 ${r1}`);
      await page.click("#step-next");
    }
    expect(errors).toEqual([]);
  });

  it("Kill repeats the last lesson step with a robot down, until Revive lets it finish", async () => {
    const { page, errors } = await open("lesson=6&words=20&quietMs=300&seed=6");
    await page.selectOption("#speed", "50");
    await page.click("#step-play");
    await page.locator("#result", { hasText: "Now press Kill" }).waitFor();
    await page.click("#kill");
    await page.locator("#result", { hasText: /within 100 rounds.*Press Revive/ }).waitFor();
    expect(await page.textContent("#rings")).toMatch(/^0 of 10 know all 20 words/);
    await page.getByRole("button", { name: "Revive r1" }).click();
    await page.locator("#result", { hasText: "This run converges" }).waitFor();
    expect(errors).toEqual([]);
  });

  it("gives each compared run its own color and command", LONG, async () => {
    const { page } = await open("exchange=all&loss=20&lesson=2");
    await page.locator(".ring .name").nth(2).waitFor();
    const colors = `new Set([...document.querySelectorAll(".ring .name")].map((name) => getComputedStyle(name).color)).size`;
    expect(await page.evaluate(colors)).toBe(3);
    const [, pull] = (await page.textContent("#command"))!.split("\n\n");
    const { traceHash } = await runInShell(pull!);
    expect(await page.textContent("#trace")).toContain(`, ${traceHash}, `);
  });

  it("in a side-by-side comparison, the robot details describe the focused panel", async () => {
    const { page, errors } = await open("seed=2&exchange=all");
    await pauseAtStart(page);
    for (let round = 0; round < 3; round++) await page.keyboard.press("PageDown");
    const descriptions: (string | null)[] = [];
    for (const ring of [1, 3]) {
      await page.evaluate(`document.querySelector("#rings > :nth-child(${ring}) canvas").focus()`);
      await page.keyboard.press("ArrowDown");
      await page.keyboard.press("ArrowUp");
      descriptions.push(await page.textContent("#about"));
    }
    expect(descriptions).toEqual([
      "push: r10 is up and knows 0 of 1 words.",
      "push-pull: r10 is up and knows 1 of 1 words.",
    ]);
    expect(errors).toEqual([]);
  });

  it(
    "shows 'Simulating…' during a large run and cancels the run when the URL changes",
    LONG,
    async () => {
      const { page, errors } = await openWatched(browser);
      await page.goto(`${pageUrl}#robots=1000&words=100&exchange=all&fanout=3&loss=50`);
      await eventually(async () => (await page.textContent("#status")) === "Simulating…");
      expect(await page.textContent("#trace")).toBe("");
      await page.evaluate(`location.hash = "robots=7"`);
      await eventually(async () => /of 7 know/.test((await page.textContent("#rings"))!));
      expect(await page.textContent("#status")).toBe("");
      expect(errors).toEqual([]);
    },
  );
});
