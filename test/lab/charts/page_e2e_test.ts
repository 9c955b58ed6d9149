/** Tests the page of an experiment, and the files that it saves, in Chromium. */
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseHTML } from "linkedom";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";

import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { chartSvg } from "../../../lab/charts/charts.ts";
import { renderExperimentPage } from "../../../lab/charts/page.ts";
import type { ExperimentSummary } from "../../../lab/charts/summary.ts";
import {
  expectAccessible,
  expectFitsWithWideFont,
  expectOnFirstScreen,
} from "../../support/accessibility.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { experiment, recount } from "../../cli/experiment/support.ts";
import { SUMMARIES } from "./summaries.ts";

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
});
afterAll(() => browser.close());

async function open(summary: ExperimentSummary): Promise<Page> {
  const file = join(tempDirectory(), "experiment.html");
  writeFileSync(file, await renderExperimentPage(summary));
  // On a low-resolution screen, Plot shifts its marks by half a pixel, which it does not do in Node.
  const { page, errors } = await openWatched(browser, { deviceScaleFactor: 2 });
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.goto(pathToFileURL(file).href);
  return page;
}

function texts(page: Page, selector: string): Promise<string[]> {
  return page.locator(selector).allTextContents();
}

/** Returns the vertical center of each matching element, in pixels. */
function heights(page: Page, selector: string): Promise<number[]> {
  return page.$$eval(selector, (elements) =>
    elements.map((each) => each.getBoundingClientRect()).map(({ y, height }) => y + height / 2),
  );
}

/** Asserts that the elements are within two pixels of where the y axis has the given values. */
async function expectAt(
  page: Page,
  chart: string,
  selector: string,
  values: number[],
  scale: (value: number) => number = Number,
): Promise<void> {
  const axis = `${chart} .y-axis text`;
  const [a, b] = (await texts(page, axis)).map((text) => scale(Number(text)));
  const [yA, yB] = await heights(page, axis);
  const actual = await heights(page, `${chart} ${selector}`);
  expect(actual).toHaveLength(values.length);
  for (const [i, value] of values.entries()) {
    const expected = yA! + ((yB! - yA!) * (scale(value) - a!)) / (b! - a!);
    expect(Math.abs(actual[i]! - expected)).toBeLessThan(2);
  }
}

async function save(page: Page, chart: string): Promise<string> {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.click(`#${chart} button`),
  ]);
  const file = join(tempDirectory(), download.suggestedFilename());
  await download.saveAs(file);
  return file;
}

it("draws sizes on log-log axes, with theory only where there is a prediction", async () => {
  const page = await open(SUMMARIES.sizes);
  expect(await page.textContent("#measurement .figure")).toContain("robots, log scale");
  await expectAt(
    page,
    "#measurement",
    ".simulated.color-1",
    [50, 500, 5000, 100, 1000, 10_000],
    Math.log,
  );
  await expectAt(page, "#measurement", ".theory[class*=color]", [Math.sqrt(8 * 14)], Math.log);
  await expectAt(page, "#cost", ".simulated.color-0", [14, 20, 26, 28, 40, 52], Math.log);
});

it("draws each run at its own value, even beyond the intervals", async () => {
  const page = await open(SUMMARIES.real);
  await expectAt(page, "#measurement", ".run-dots.color-1 circle", [4, 6, 5.6, 8.4, 7.2, 10.8]);
  await expectAt(page, "#cost", ".run-dots.color-0 circle", [8, 12, 9.6, 14.4, 11.2, 16.8]);
  expect(await heights(page, "#coverage .run-line.color-0")).toHaveLength(4);
});

it("marks a mean of only some runs with their count", async () => {
  const page = await open(SUMMARIES.dyingOut);
  await expectAt(page, "#measurement", ".partial", [11, 8, 8]);
  await expectAt(page, "#measurement", ".interval.color-1", [10, 11]);
  expect(await texts(page, "#measurement .label.color-1")).toEqual([
    expect.stringMatching(/^17\/20/),
    "0/20",
  ]);
  expect(await page.locator("tr").nth(5).innerText()).toContain(
    "17 converged, 3 died out\t11.0 ± 1.1 (17/20)",
  );
  expect(await page.innerText("#warnings")).toBe("Some runs died out.");
});

it("draws residue against traffic, with a place for zero on the log scale", async () => {
  const page = await open(SUMMARIES.residue);
  expect(await page.textContent("#cost .figure")).toMatch(
    /against traffic[^]*theory[^]*residue, log scale[^]*clipped/,
  );
  expect(await page.textContent("#cost .y-axis text")).toBe("0");
  const [zero] = await heights(page, "#cost .y-axis text");
  const points = await heights(page, "#cost .simulated.color-0");
  expect(Math.abs(points[4]! - zero!)).toBeLessThan(2);
});

it("draws real and overloaded runs with their own symbols", async () => {
  const page = await open(SUMMARIES.real);
  await expectAt(page, "#measurement", ".real.color-1", [5, 7]);
  expect(await texts(page, "#measurement .overloaded title")).toEqual([
    "robots 100, real: rounds 9.00 ± 0.90",
  ]);
});

it("applies the controls to the charts and to the saved file", async () => {
  const page = await open(SUMMARIES.sizes);
  await page.selectOption("[name=measure]", "time_ms");
  await page.selectOption("[name=factor]", "topology");
  await page.selectOption("[name=cost]", "bytes_per_robot");
  await page.uncheck("#measurement [name=isLogY]");
  expect(await page.isDisabled("#measurement [name=isLogX]")).toBe(true);
  expect(await page.textContent("#cost .heading")).toMatch(/^Bytes .* against time/);
  const saved = readFileSync(await save(page, "measurement"), "utf8");
  for (const svg of [saved, await page.innerHTML("#measurement .figure")]) {
    expect(svg).toContain("Time (ms) to converge, mean over runs, by topology");
    expect(svg).not.toContain("log scale");
  }
});

/** Has no ticks, and repeats its pushes with a timer. */
const RETRY_PROTOCOL = `export default {
  promisesConvergence: true,
  parameters: { retryMs: 10 },
  start(robot, { retryMs }) {
    (function push() {
      if (robot.known.length > 0) for (const peer of robot.neighbors) robot.send(peer, "push", { words: robot.known });
      robot.after(retryMs, push);
    })();
    return { onMessage() {} };
  },
};`;

function retryExperiment(options: string): ReturnType<typeof experiment> {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "retry.mjs"), RETRY_PROTOCOL);
  return experiment(`--robots 3 --topology line --loss 0.5 --jobs 1 ${options}`, cwd);
}

it("charts each percentile where the CSV file has it, and names it in the saved file", async () => {
  const { summary, rows } = await retryExperiment(
    "--protocol retry.mjs:retryMs=10,20,30 --seeds 150",
  );
  const page = await open(summary);
  expect(basename(await save(page, "measurement"))).toBe("measurement-mean.svg");
  const levels = [...Map.groupBy(rows, (row) => row["protocol_retryMs"]).values()];
  for (const [name, percent] of Object.entries({ median: 50, p95: 95, p99: 99 })) {
    await page.getByLabel("Statistic").selectOption(name);
    const values = levels.map((runs) => recount(runs, "time_ms", percent)!);
    await expectAt(page, "#measurement", ".simulated.color-0", values);
    expect(await texts(page, "#measurement .simulated title")).toEqual(
      values.map((value) => expect.stringMatching(`${name} of time_ms ${value}$`)),
    );
    const file = await save(page, "measurement");
    expect(basename(file)).toBe(`measurement-${name}.svg`);
    const svg = readFileSync(file, "utf8");
    for (const text of ["over runs, by retryMs", "of simulated runs", "of time (ms)"])
      expect(svg).toContain(`${name} ${text}`);
    expect(svg).not.toMatch(/mean|interval/);
  }
});

it("offers rounds only if a protocol has ticks, and otherwise charts costs against time", async () => {
  const page = await open(
    (await retryExperiment("--protocol retry.mjs --measure traffic")).summary,
  );
  expect(await page.textContent("main")).not.toMatch(/rounds/i);
  expect(await page.textContent("#cost .heading")).toContain("against time (ms)");
  const mixed = await open((await retryExperiment("--protocol retry.mjs,anti-entropy")).summary);
  expect(await texts(mixed, "#measurement option[value$=rounds]")).toHaveLength(4);
});

it.each(["measurement", "distribution", "coverage", "cost"] as const)(
  "saves the %s chart as valid SVG that equals the one from Node, despite hostile levels",
  async (chart) => {
    const page = await open(SUMMARIES.categorical);
    const file = await save(page, chart);
    expect(readFileSync(file, "utf8")).toBe(
      chartSvg(SUMMARIES.categorical, chart, parseHTML("<html></html>").document),
    );
    expect(await texts(page, "img")).toEqual([]);
    await page.emulateMedia({ colorScheme: "dark" });
    await page.goto(pathToFileURL(file).href);
    expect(await texts(page, "parsererror")).toEqual([]);
    expect(await page.textContent(".figure")).toContain("<img src=x>");
    expect(await page.$eval(".background", (rect) => getComputedStyle(rect).fill)).toBe(
      "rgb(18, 22, 27)",
    );
  },
);

it("is accessible in light and dark, and redraws the charts for a phone", async () => {
  const page = await open(SUMMARIES.real);
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: "dark" });
  await page.setViewportSize({ width: 360, height: 640 });
  await page.waitForSelector('#measurement .figure[width="328"]');
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
});

it("draws a curve for each observed number, and does not mention a secret", async () => {
  const { summary } = await experiment("--protocol push-sum --loss 0,0.2 --seeds 3 --jobs 1");
  const page = await open(summary);
  await expectOnFirstScreen(page, "#measurement .figure");
  expect(await texts(page, "[id^=curve-] .heading")).toEqual([
    "Observed error over time",
    "Observed spread over time",
  ]);
  expect(await page.isChecked("#curve-spread [name=isLogY]")).toBe(true);
  expect(await page.textContent("main")).not.toMatch(/secret|winner|coverage|converge|word/i);
  await expectAccessible(page);
});
