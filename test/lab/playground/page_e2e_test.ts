/**
 * Tests the playground by opening its file in a real browser. The page's run must match the
 * run from the `hearsay sim` command that it displays.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";

import { protocolSources } from "../../../lab/playground/page.ts";
import { PROTOCOL_NAMES } from "../../../robots/protocols/choice.ts";
import { openWatched, startChromium, type WatchedPage } from "../../../tools/chromium.ts";
import { buildPlayground } from "../../../tools/docs/playground.ts";
import { MANIFEST } from "../../../tools/entries.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { redisUrl } from "../../support/redis.ts";
import { requires } from "../../support/requirements.ts";
import { byTier, LONG } from "../../support/runs.ts";

const ROOT = join(import.meta.dirname, "../../..");

/** Page script that lists the essential elements that are off screen or covered. */
const FIND_OBSCURED = `[...document.querySelectorAll("#protocol, #step-title, #step-next, #play, #secret-words, #rings canvas, .faults button:not([hidden])")]
  .filter((each) => each.checkVisibility())
  .filter((each) => {
    const { top, bottom, left, right } = each.getBoundingClientRect();
    const front = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
    return top < 0 || bottom > innerHeight || right > innerWidth || !each.contains(front);
  })
  .map((each) => each.outerHTML)`;

interface SimReport {
  readonly answer: string;
  readonly traceHash: string;
  readonly messages: { readonly sent: number };
  readonly violations: readonly unknown[];
}

let browser: Browser;
let pageUrl: string;
/** The directory of the page and its downloads, in which the commands run. */
let directory: string;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-playground-"));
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
  await page.press("#axis", "Home");
}

/** Uses a shell to run a command copied from the page. */
async function runInShell(command: string): Promise<SimReport> {
  const line = command.replace(/^npx hearsay/, '"$NODE" "$ROOT/bin/hearsay.mjs"');
  const env = { ...process.env, NODE: process.execPath, ROOT };
  const options = { cwd: directory, env };
  // A run that does not converge exits with code 3.
  const { stdout } = await promisify(execFile)(
    "sh",
    ["-c", `${line} --json || [ $? = 3 ]`],
    options,
  );
  return JSON.parse(stdout) as SimReport;
}

const SOURCES = protocolSources();
const PUSH_SUM = SOURCES["push-sum"]!;
const EDITING = "protocol=push-sum&isEditing=true";

async function runDraft(page: Page, text: string): Promise<void> {
  await page.press(".cm-content", "ControlOrMeta+a");
  await page.keyboard.insertText(text);
  await page.keyboard.press("ControlOrMeta+Enter");
}

async function expectText(page: Page, selector: string, hasText: string | RegExp): Promise<void> {
  await page.locator(selector, { hasText }).waitFor();
}

/** Downloads the editor's file, and checks that the page's command gives the page's trace. */
async function expectDownloadRepeats(page: Page): Promise<void> {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.press("#download", "Enter"),
  ]);
  await download.saveAs(join(directory, download.suggestedFilename()));
  const { traceHash } = await runInShell((await page.textContent("#command"))!);
  expect(await page.textContent("#trace")).toBe(`trace ${traceHash}`);
}

describe("playground", () => {
  for (const [rows, tier] of byTier(
    [
      "seed=it's&robots=20&words=9&fanout=2&exchange=pull&loss=30&duplicate=20&delayMs=35",
      "robots=12&words=3&cut=100-700&kill=r3:150-400&kill=r9:200-&exchange=push&delayMs=0",
      "robots=20&topology=grid&loss=20&kill=r7:447-",
      "protocol=rumor&protocol.k=6&protocol.fanout=2&topology=small-world&degree=6&rewire=0.25&robots=20&words=3",
    ],
    [
      "seed=7",
      "topology=line&robots=100&exchange=push",
      "topology=tree&children=3&robots=20&exchange=pull&cut=100-400&kill=r2:50-300",
      "protocol=flood&topology=scale-free&links=3&robots=40&delayMs=0",
      "robots=20&loss=90",
      "robots=2&kill=r1:300-&kill=r2:400-",
      "protocol=swim&robots=20&crash=5&crashAtMs=1000&kill=r1:2000-",
      "protocol=push-sum&kill=r3:300-800&kill=r5:400-",
      "protocol=plumtree&topology=grid&words=3&kill=r4:5100-",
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
        expect(await page.textContent("#result")).toBe(`${report.answer}.`);
        expect(report.violations).toEqual([]);
        expect(errors).toEqual([]);
      },
    );

  it("shows only the controls with an effect, and explains an impossible graph and a die-out", async () => {
    const { page, errors } = await open("robots=5");
    const shown = (): Promise<unknown> =>
      page.evaluate(`[...document.querySelectorAll("#exchange, #fanout, #parameters input, #degree, #rewire")]
        .filter((each) => each.checkVisibility()).map((each) => each.id || each.name).join()`);
    expect(await shown()).toBe("exchange,fanout");
    await page.selectOption("#protocol", "rumor");
    await page.fill("#robots", "1");
    await page.selectOption("#topology", "random-regular");
    await eventually(async () => (await shown()) === "k,fanout,degree");
    await page.fill("#degree", "3");
    expect(await page.textContent("#problem:not(:empty)")).toBe(
      "Cannot use the topology random-regular:degree=3: an odd degree needs an even number of robots, got 5.",
    );
    expect(await page.isVisible("#rings")).toBe(false);
    await page.evaluate('location.hash = "protocol=flood&topology=line&cut=0-"');
    await page.locator("#result", { hasText: "died out when 5 of 10 robots" }).waitFor();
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
    await page.press("#axis", "End");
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
    for (let round = 0; round < 9; round++) await page.press("#axis", "PageDown");
    expect(await known.count()).toBe(10);
    await page.press("#axis", "End");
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
    const { page } = await open("robots=2&kill=r1:5000-&kill=r2:5000-");
    expect(await page.textContent("#result")).toMatch(
      /^Inconclusive: a fault undid the convergence/,
    );
    expect(await page.textContent("#notice")).toContain("A run needs a survivor");
  });

  it("clicking a message shows its content", async () => {
    // Robots are drawn in a circle, so with two robots every message passes through the center.
    const { page, errors } = await open("robots=2&delayMs=100");
    await pauseAtStart(page);
    await page.press("#axis", "PageDown");
    await eventually(async () => {
      await page.press("#axis", "ArrowRight");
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
    await page.press("#axis", "PageDown");
    const before = await page.textContent("#trace");
    await page.click("#cut");
    await eventually(async () => (await page.textContent("#trace")) !== before);
    expect(await page.evaluate("location.hash")).toMatch(/&cut=\d+-$/);
    expect(await page.textContent("#cut")).toBe("Heal partition");
    await page.press("#axis", "PageDown");
    await page.click("#cut");
    expect(await page.evaluate("location.hash")).toMatch(/&cut=\d+-\d+$/);
    await page.click("#undo");
    await eventually(async () => (await page.textContent("#trace")) === before);
  });

  it("leaves a paused run unchanged if a partition is started and immediately healed", async () => {
    const { page } = await open("robots=20");
    await pauseAtStart(page);
    await page.press("#axis", "PageDown");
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
    { width: 1366, height: 768 },
  ])(
    "each lesson step waits, withholds its result, adds controls and fits a screen $width pixels wide",
    async (viewport) => {
      const { page, errors } = await openWatched(browser, { viewport });
      await page.goto(pageUrl);
      let trace: string | null = "";
      for (const controls of [1, 2, 3, 5, 3, 3]) {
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
        await page.press("#play", "End");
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

  it("each lesson step ends with its result in a short time, and shows only what it has explained", async () => {
    const { page, errors } = await openWatched(browser, { viewport: { width: 1366, height: 768 } });
    await page.goto(pageUrl);
    const steps = [
      { rounds: 4, keys: 2, secondsMax: 10 },
      { rounds: 12, keys: 0, secondsMax: 10 },
      { rounds: 10, keys: 3, secondsMax: 10 },
      { rounds: 13, keys: 3, secondsMax: 10 },
      { rounds: 30, keys: 2, secondsMax: 30 },
      { rounds: 87, keys: 3, secondsMax: 30 },
    ];
    let trace: string | null = "";
    for (const { rounds, keys, secondsMax } of steps) {
      const previous = trace;
      await eventually(async () => (await page.textContent("#trace")) !== previous);
      trace = await page.textContent("#trace");
      await page.locator("#rings canvas").first().press("ArrowDown");
      await page.press("#axis", "End");
      expect(await page.textContent("#round")).toBe(`round ${rounds}`);
      expect(rounds / Number(await page.inputValue("#speed"))).toBeLessThanOrEqual(secondsMax);
      expect(await page.locator(".legend li:visible").count()).toBe(keys);
      expect(await page.textContent("#about")).toContain("r1 is up");
      await page.click("#step-next");
    }
    expect(errors).toEqual([]);
  });

  it("after Kill, the survivors converge, and after Revive, all robots do", async () => {
    const { page, errors } = await open("robots=40&loss=30");
    await pauseAtStart(page);
    for (let round = 0; round < 4; round++) await page.press("#axis", "PageDown");
    await page.click("#kill");
    await expectText(page, "#result .passed", "All 39 survivors");
    await page.press("#axis", "PageDown");
    await page.getByRole("button", { name: "Revive r1" }).click();
    await expectText(page, "#result .passed", "All 40 robots");
    expect(errors).toEqual([]);
  });

  it("does not offer to kill a robot that the slider has crashed", async () => {
    const { page } = await open("protocol=swim&robots=2&crash=50&crashAtMs=1000");
    await pauseAtStart(page);
    await page.press("#rings canvas", "ArrowDown");
    expect(await page.isEnabled("#kill")).toBe(true);
    await page.press("#axis", "End");
    await expectText(page, "#about", "r1 has crashed for good");
    expect(await page.isEnabled("#kill")).toBe(false);
  });

  it("Back and Forward go through steps and protocols, and a slider adds no entry", async () => {
    const { page, errors } = await openWatched(browser);
    await page.goto(pageUrl);
    const length = await page.evaluate<number>("history.length");
    await page.press("#step-next", "Enter");
    for (let i = 0; i < 2; i++) await page.press("#robots", "ArrowLeft");
    await page.press("#step-next", "Enter");
    expect(await page.evaluate("history.length")).toBe(length + 2);
    await page.goBack();
    await expectText(page, "#step-number", "step 2");
    expect(await page.textContent("#robots-shown")).toBe("10");
    await page.goForward();
    await expectText(page, "#step-number", "step 3");
    await page.evaluate("history.go(-2)");
    await expectText(page, "#step-number", "step 1");
    await page.press("#step-skip", "Enter");
    expect(await page.evaluate("document.activeElement.id")).toBe("step-title");
    await page.selectOption("#protocol", "rumor");
    await page.goBack();
    await expectText(page, "#step-title", "Anti-entropy");
    expect(errors).toEqual([]);
  });

  it("a long drag of a slider leaves its last value in the URL", async () => {
    const { page } = await open("robots=2");
    // Chromium ignores all but 200 changes of the history in ten seconds, and Safari throws.
    const writes = await page.evaluate(`{
      let writes = 0;
      const replace = history.replaceState.bind(history);
      history.replaceState = (...args) => (writes++, replace(...args));
      for (let i = 0; i < 250; i++) {
        loss.value = 5 * (i % 10);
        loss.dispatchEvent(new Event("input"));
      }
      loss.dispatchEvent(new Event("change"));
      writes;
    }`);
    expect(writes).toBe(1);
    expect(await page.evaluate("location.hash")).toContain("&loss=45&");
  });

  it.each(["Space", "PageDown", "End"])(
    "%s scrolls, unless the player has the focus",
    async (key) => {
      const { page } = await open("robots=40&loss=50");
      await page.setViewportSize({ width: 390, height: 844 });
      await pauseAtStart(page);
      await page.click("#step-text");
      await page.evaluate("scrollTo(0, 0)");
      await page.keyboard.press(key);
      await eventually(() => page.evaluate<boolean>("scrollY > 0"));
      expect(await page.textContent("#seconds")).toBe("0.00 s");
      await page.press("#axis", key);
      await eventually(async () => (await page.textContent("#seconds")) !== "0.00 s");
    },
  );

  it.for([390, 1280])(
    "names all three curves of step 2 on a screen %i pixels wide",
    async (width) => {
      const { page } = await openWatched(browser, { viewport: { width, height: 844 } });
      await page.goto(`${pageUrl}#lesson=2&robots=40&exchange=all&seed=2`);
      await page.locator(".ring .name").nth(2).waitFor();
      await page.evaluate(
        `window.texts = []; axis.getContext("2d").fillText = (text) => texts.push(text); 0`,
      );
      await page.press("#axis", "End");
      await eventually(() => page.evaluate<boolean>("texts.length > 0"));
      expect(await page.evaluate("texts")).toEqual(
        expect.arrayContaining(["push", "pull", "push-pull"]),
      );
    },
  );

  it("Kill repeats a finished run with a robot down, until Revive brings it back", async () => {
    const { page, errors } = await open("protocol=push-sum");
    await pauseAtStart(page);
    await page.press("#axis", "End");
    await page.click("#kill");
    await expectText(page, "#rings", "9 of 10");
    expect(page.url()).toMatch(/kill=r1%3A0-$/);
    expect(await page.textContent("#notice")).toContain("starts over with this fault");
    await page.getByRole("button", { name: "Revive r1" }).click();
    await expectText(page, "#rings", "10 of 10");
    expect(errors).toEqual([]);
  });

  it.for([
    { viewport: { width: 1366, height: 768 }, colorScheme: "light" },
    { viewport: { width: 390, height: 844 }, colorScheme: "dark" },
  ] as const)(
    "each protocol opens with the robots and Play in view, values and no flags, $viewport.width pixels wide",
    async (options) => {
      const { page, errors } = await openWatched(browser, options);
      await page.goto(pageUrl);
      await page.click("#step-skip");
      for (const protocol of PROTOCOL_NAMES) {
        await page.selectOption("#protocol", protocol);
        await expectText(page, "#setup", protocol);
        await page.evaluate("back.click()");
        await page.press("#axis", "End");
        await page.evaluate("scrollTo(0, 0)");
        await page.evaluate("new Promise(requestAnimationFrame)");
        // On a phone, the fault buttons and the secret may need scrolling.
        const obscured = await page.evaluate<string[]>(FIND_OBSCURED);
        expect(
          obscured.filter((each) => !/id="(cut|kill|secret-words)"/.test(each)),
          protocol,
        ).toEqual([]);
        expect(await page.innerText("#step-text")).toContain("Watch");
        expect(await page.innerText("main")).not.toMatch(/no value|Not measured|Warning| --[a-z]/);
        const rounds = 10 * Number.parseFloat(await page.innerText("#seconds"));
        expect(rounds / Number(await page.inputValue("#speed")), protocol).toBeLessThan(75);
      }
      await expectAccessible(page);
      expect(errors).toEqual([]);
    },
  );

  it("a link keeps its own settings, and says what to watch only once the example is restored", async () => {
    const { page, errors } = await open("protocol=swim&robots=5");
    await expectText(page, "#rings", "5 of 5");
    expect(await page.innerText("#step-text")).not.toContain("Watch");
    expect(await page.innerText("#curves")).toContain("Not measured in this run: detected,");
    expect(await page.innerText("main")).not.toMatch(/no value| --[a-z]/);
    await page.click("#step-reset");
    await expectText(page, "#rings", "of 20");
    expect(await page.innerText("#step-text")).toContain("Watch one robot crash");
    expect(await page.isVisible("#step-reset")).toBe(false);
    expect(errors).toEqual([]);
  });

  it("names no flags in notes, warnings and errors", async () => {
    const { page } = await open("protocol=cyclon");
    for (const [settings, text] of [
      ["protocol=cyclon", /so nothing is sampled\.$/m],
      ["protocol=rumor&delayMs=100", "in its paper's model."],
      ["protocol=gossipsub&protocol.joinMs=9000", "9 s (joinMs)."],
      ["protocol=plumtree&protocol.graftAfterMs=9000&words=3&loss=30&topology=grid", "no delivery"],
    ] as const) {
      await page.evaluate(`location.hash = "${settings}"`);
      await eventually(async () => (await page.innerText("main")).split(text).length > 1);
      expect(await page.innerText("main")).not.toMatch(/--[a-z]/);
    }
    await page.evaluate(`location.hash = "${EDITING}"`);
    await runDraft(
      page,
      `export default { promisesConvergence: false, upkeep: ["ping"], start: (robot) => ({
        onTick: () => robot.send(robot.neighbors[0], "ping"), isIdle: () => true }) };`,
    );
    await expectText(page, "#problem", /upkeep needs a stream of words( \(push_sum.ts:2\))?\.$/);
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
    for (let round = 0; round < 3; round++) await page.press("#axis", "PageDown");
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

describe("playground editor", () => {
  it("a change to push-sum by keyboard changes its curve, and the download has the same trace", async () => {
    const { page, errors } = await open("protocol=push-sum");
    const { keyboard } = page;
    await pauseAtStart(page);
    const curve = await page.getAttribute("#curves .trend", "d");
    const trace = await page.textContent("#trace");
    await page.press("#edit", "Enter");
    await expectText(page, "#command", "push_sum.ts");
    expect(await page.textContent("#trace")).toBe(trace);
    await keyboard.press("ControlOrMeta+a");
    await keyboard.insertText(PUSH_SUM.replace("weight < WEIGHT_MIN", "robot.random() < SKIP"));
    await keyboard.type("const SKIP = 0.5;");
    await keyboard.press("Tab");
    expect(await page.evaluate("document.activeElement.id")).toBe("run");
    await keyboard.press("Enter");
    await expectText(page, "#curves", "previous run");
    expect(await page.getAttribute("#curves .trend", "d")).not.toBe(curve);
    expect(await page.textContent("#trace")).not.toBe(trace);
    await expectDownloadRepeats(page);
    expect(page.url()).not.toContain("SKIP");
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await expectAccessible(page);
    }
    await expectFitsWithWideFont(page);
    expect(errors).toEqual([]);
  });

  it("opens a template for the user's own protocol, and keeps its draft while another is chosen", async () => {
    const { page, errors } = await open("");
    await page.click("#step-skip");
    await page.selectOption("#protocol", { label: "write your own" });
    await expectText(page, "#result", /^(10|0) of 10 robots prefer tea/);
    await runDraft(page, SOURCES["my-protocol"]!.replaceAll("coffee", "cocoa"));
    await expectText(page, ".player", "cocoa");
    await expectDownloadRepeats(page);
    await page.selectOption("#protocol", "anti-entropy");
    await page.selectOption("#protocol", { label: "write your own" });
    await expectText(page, ".cm-content", "cocoa");
    expect(errors).toEqual([]);
  });

  it("runs a stream with crashes and a changed parameter as the command does", async () => {
    const { page, errors } = await open("protocol=gossipsub&isEditing=true&words=5&crash=20");
    await pauseAtStart(page);
    await page.getByLabel("D", { exact: true }).fill("3");
    await page.keyboard.press("Enter");
    await expectText(page, "#setup", "gossipsub.ts:D=3");
    await expectText(page, "#curves", "Delivered: 100% (35 of 35)");
    await expectDownloadRepeats(page);
    expect(errors).toEqual([]);
  });

  it.each(Object.keys(SOURCES))("the download of %s runs on real robots", LONG, async (name) => {
    const { page } = await open(`protocol=${name}&isEditing=true&robots=2`);
    await pauseAtStart(page);
    await expectDownloadRepeats(page);
    const command = `${await page.textContent("#real-command")} --redis ${redisUrl()}`;
    expect((await runInShell(command)).messages.sent).toBeGreaterThan(0);
  });

  it("marks the line of an error in the syntax, the top level, a handler and an observer", async () => {
    const { page, errors } = await open(EDITING);
    await pauseAtStart(page);
    for (const [original, wrong] of [
      ["let lowest = Infinity;", "let lowest = ;"],
      ["1e-300", "Math.random()"],
      ["sum += data[0]", 'robot.send(99, "half")'],
      // A worker has these two globals, but Node.js does not.
      ["weight += data[1]", 'if (name === "half") weight++'],
      ["weight /= parts", "weight /= origin"],
      ["started.add(id)", "started.push(id)"],
    ] as const) {
      await runDraft(page, PUSH_SUM.replace(original, wrong));
      const line = PUSH_SUM.split("\n").findIndex((text) => text.includes(original)) + 1;
      await expectText(page, "#problem", `(push_sum.ts:${line})`);
      await expectText(page, ".error-line", wrong);
    }
    expect(errors).toEqual([]);
  });

  it("finds text outside the visible lines, in light and dark", async () => {
    const { page, errors } = await open("protocol=gossipsub&isEditing=true");
    await pauseAtStart(page);
    await page.press(".cm-content", "ControlOrMeta+f");
    await page.keyboard.type("export default");
    await page.keyboard.press("Enter");
    await expectText(page, ".cm-line", "export default gossipsub");
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await expectAccessible(page);
    }
    expect(errors).toEqual([]);
  });

  it.each(["my-protocol", "gossipsub&isEditing=true"])(
    "choosing a protocol after %s closes the editor, and opens its example",
    async (protocol) => {
      const { page } = await open(`protocol=${protocol}&loss=10`);
      await page.selectOption("#protocol", "flood");
      await expectText(page, "#setup", /flood.*grid/);
      expect(await page.isVisible("#editor")).toBe(false);
      expect(await page.textContent("#step-title")).toBe("Flooding");
      expect(await page.textContent("#command")).not.toMatch(/flood\.ts|--publish-every|--loss/);
    },
  );

  it("the template and the error say what a protocol without an observer needs", async () => {
    const { page } = await open("protocol=my-protocol");
    const template = SOURCES["my-protocol"]!;
    expect(template).toContain("promisesConvergence");
    await runDraft(page, template.replace(/ {2}observe: [^]*\n {2}\},\n/, ""));
    await expectText(page, "#problem", /needs an observe function.* true if .* false if/);
  });

  it("gives a wrapper of gossipsub a stream, for as long as it is the draft", async () => {
    const { page, errors } = await open("protocol=flood&isEditing=true");
    await pauseAtStart(page);
    await runDraft(page, readFileSync(join(ROOT, "docs/examples/silent_peers.mjs"), "utf8"));
    await expectText(page, "#publishEveryMs-shown", "100 ms");
    await expectText(page, "#curves", "honest_delivered");
    await expectDownloadRepeats(page);
    await runDraft(page, SOURCES["flood"]!);
    await expectText(page, "#publishEveryMs-shown", "off");
    expect(errors).toEqual([]);
  });

  it("says that the bytes of a draft's stream count declared sizes", async () => {
    const { page } = await open("protocol=flood&isEditing=true&publishEveryMs=200");
    await runDraft(page, SOURCES["flood"]!.replace("words: batch", "words: batch, sizeBytes: 1e6"));
    await expectText(page, "#curves", "Sizes: declared by the protocol for all messages");
  });

  it.for([
    { stream: 200, text: "Delivered: 100%" },
    { stream: 0, text: "99% after" },
  ])("shows a draft's words beside its observer's numbers: $text", async ({ stream, text }) => {
    const { page } = await open(`protocol=flood&isEditing=true&publishEveryMs=${stream}`);
    await runDraft(
      page,
      `import { flood } from "hearsay/protocol";
      export default { ...flood,
        start: (robot) => ({ ...flood.start(robot, {}), report: () => robot.known.length }),
        observe: () => (reports) => ({ fewest: Math.min(...reports.values()) }) };`,
    );
    await expectText(page, "#curves", "fewest");
    await expectText(page, "#curves", text);
    await expectDownloadRepeats(page);
  });

  it("a draft can wrap a built-in protocol, but cannot import a file", async () => {
    const { page, errors } = await open(EDITING);
    await pauseAtStart(page);
    await runDraft(page, '\nimport "./other.ts";');
    await expectText(page, "#problem", /the playground has only one file.*push_sum\.ts:2/);
    await runDraft(
      page,
      `import { type Protocol, pushSum } from "hearsay/protocol";
      export default { ...pushSum, start: (robot, all) => pushSum.start({ ...robot, id: robot.id % 2 }, all) };`,
    );
    await expectText(page, "#curves", "previous run");
    await expectDownloadRepeats(page);
    expect(errors).toEqual([]);
  });

  it("a draft that sends rounded logarithms has the same trace in a terminal", async () => {
    const { page } = await open("protocol=my-protocol&robots=40");
    await pauseAtStart(page);
    expect(await page.isVisible("#rounding")).toBe(false);
    await runDraft(page, PUSH_SUM.replace("robot.id", "Math.fround(Math.log(robot.random()))"));
    await page.waitForSelector("#rounding");
    await expectText(page, "#curves", "spread");
    await expectDownloadRepeats(page);
  });

  it("stops an endless loop, and restores that draft after a reload without running it", async () => {
    const { page, errors } = await open(EDITING);
    for (const draft of [PUSH_SUM.replace("sum /= parts;", "for (;;);"), `for (;;);${PUSH_SUM}`]) {
      await runDraft(page, draft);
      await eventually(async () => (await page.isEnabled("#stop")) && page.workers().length === 1);
      for (const outdated of ["#problem", "#result", "#trace"])
        expect(await page.isVisible(outdated), outdated).toBe(false);
      const closed = page.workers()[0]!.waitForEvent("close");
      await page.click("#stop");
      await expectText(page, "#problem", "Stopped");
      await closed;
    }
    await page.reload();
    await expectText(page, "#problem", "Your draft was restored");
    await expectText(page, "#notice", "never carries code, so this is your own draft");
    // Playwright dismisses a confirmation that has no listener.
    await page.click("#restore");
    await expectText(page, ".cm-content", "for (;;);");
    page.on("dialog", (dialog) => void dialog.accept());
    await page.click("#restore");
    await expectText(page, "#result", "robots agree on");
    await page.reload();
    await expectText(page, "#notice", "never carries code, so this is the built-in source");
    expect(errors).toEqual([]);
  });

  it("without storage, keeps a draft across protocols, the lesson and links, and warns before leaving", async () => {
    const { page, errors } = await openWatched(browser);
    await page.addInitScript(
      'Object.defineProperty(window, "localStorage", { get() { throw new Error("denied"); } })',
    );
    await page.goto(`${pageUrl}#${EDITING}`);
    await runDraft(page, "// mine");
    await expectText(page, "#draft-status", "cannot save");
    await page.selectOption("#protocol", "flood");
    await page.click("#edit");
    await expectText(page, ".cm-content", "Flooding");
    await page.click("#step-next");
    expect(await page.isVisible("#code")).toBe(false);
    await page.evaluate(`location.hash = "${EDITING}"`);
    await expectText(page, ".cm-content", "// mine");
    const dialogs: string[] = [];
    page.on("dialog", (dialog) => {
      dialogs.push(dialog.type());
      void dialog.accept();
    });
    await page.reload();
    expect(dialogs).toEqual(["beforeunload"]);
    expect(errors).toEqual([]);
  });

  it("follows the edits of a draft in another tab", async () => {
    const context = await browser.newContext();
    const pages = await Promise.all([context.newPage(), context.newPage()]);
    for (const page of pages) await page.goto(`${pageUrl}#${EDITING}`);
    await runDraft(pages[1], "// mine");
    await expectText(pages[0], ".cm-content", "// mine");
  });

  it("a draft that obtains the real globals reaches neither the page, the network nor the next run", async () => {
    let requests = 0;
    const server = createServer((_, response) => response.end(`${++requests}`));
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { page } = await open(EDITING);
    for (const run of [1, 2]) {
      await runDraft(
        page,
        `export default {
          start: () => ({ report: () => 0 }),
          observe: () => () => {
            const real = (() => {}).constructor("return this")();
            const request = new real.XMLHttpRequest();
            try { request.open("GET", "${url}", false); request.send(); } catch {}
            try { real.importScripts("${url}"); } catch {}
            const note = "<b>${run}</b> " + typeof real.document + " " + real.leak;
            real.leak = 1;
            return { note, violation: "<b>broken</b>" };
          },
        };`,
      );
      await expectText(page, "#curves", `<b>${run}</b> undefined undefined`);
    }
    await expectText(page, "#result", "<b>broken</b>");
    expect(requests).toBe(0);
  });
});
