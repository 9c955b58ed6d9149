/** Opens the reports of `hearsay check` and `hearsay test` in Chromium. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { check, op } from "./fixture.ts";

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
});
afterAll(() => browser.close());

/** Opens a report, and checks that it is accessible and shows the offending operation at both widths. */
async function open(file: string): Promise<Page> {
  const { page, errors } = await openWatched(browser);
  onTestFinished(() => expect(errors).toEqual([]));
  for (const width of [1280, 375]) {
    await page.setViewportSize({ width, height: 800 });
    await page.goto(pathToFileURL(file).href);
    await expectAccessible(page);
    await expectFitsWithWideFont(page);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(width);
    const box = (await page.locator(".offending text").first().boundingBox())!;
    expect(box.x).toBeGreaterThan(0);
    expect(box.x + box.width).toBeLessThan(width);
  }
  return page;
}

it("check draws the longest valid prefix, its states and only one offending operation", async () => {
  const file = join(tempDirectory(), "check.html");
  const writes = op("write", '"<b>"').repeat(30) + op("write", "1");
  const sources = [writes + op("read", "nil", "1"), writes + op("read", "nil", "2"), "", "{"];
  const { stdout } = await check(`cas-register --report ${file}`, ...sources);
  expect(stdout).toContain(`report: ${file}`);
  const page = await open(file);
  const textsOf = (selector: string) => page.locator(selector).allTextContents();
  expect(await textsOf("h1")).toEqual([
    "cas-register: 1 valid, 1 invalid, 1 unknown, 1 not checked",
  ]);
  const verdicts = (await textsOf(".verdict")).map((text) => text.split(":")[0]);
  expect(verdicts).toEqual(["INVALID", "VALID", "UNKNOWN", "NOT CHECKED"]);
  expect((await textsOf(".linearized text")).slice(-2)).toEqual(['write "<b>"', "write 1"]);
  expect(await textsOf(".state text")).toEqual(['"<b>"', "1"]);
  expect(await textsOf(".offending text")).toEqual(["× read 2"]);
});

it("check lists the transactions of a cycle", async () => {
  const file = join(tempDirectory(), "check.html");
  const history =
    op("txn", "[[:append 1 1] [:r 2 nil]]", "[[:append 1 1] [:r 2 [1]]]") +
    op("txn", "[[:append 2 1] [:r 1 nil]]", "[[:append 2 1] [:r 1 [1]]]");
  await check(`list-append --consistency-models serializable --report ${file}`, history);
  const { page } = await openWatched(browser);
  await page.goto(pathToFileURL(file).href);
  const rows = await page.locator("ol.cycle").first().locator("li code").allTextContents();
  expect(rows).toEqual([expect.stringContaining("append"), expect.stringContaining("append")]);
});

it("a failed test names a report that opens with the shrunk case and its replay command", async () => {
  const cwd = tempDirectory();
  const module = join(
    import.meta.dirname,
    "../../workbench/maelstrom/broken/lin_kv_stale_reads.ts",
  );
  const flags = "-w lin-kv --node-count 1 --concurrency 4 --rate 50 --time-limit 1 --seed 1".split(
    " ",
  );
  const { stdout } = await hearsayInProcess(["test", "--module", module, ...flags], { cwd });
  const page = await open(join(cwd, /Report: (.*)\n$/.exec(stdout)![1]!));
  expect(await page.textContent("h1 + .verdict")).toBe("INVALID: nonlinearizable");
  expect(await page.textContent(".verdict + h3")).toMatch(/^Smallest failing test: \d operations/);
  expect((await page.locator(".chart .tick").first().boundingBox())!.height).toBeGreaterThan(8);
  expect(await page.locator(".sequence .delivered").count()).toBeGreaterThan(1);
  const command = (await page.textContent(".verdict + h3 + pre"))!.split(" ");
  const replayed = await hearsayInProcess(command.slice(command.indexOf("test")), { cwd });
  expect(replayed.code).toBe(1);
  expect(replayed.stderr).toMatch(/^hearsay: this replay runs the code in .+\n$/);
});

it("the report of a lost value shows the dropped messages on its first screen", async () => {
  const cwd = tempDirectory();
  const module = join(
    import.meta.dirname,
    "../../workbench/maelstrom/broken/broadcast_no_retry.ts",
  );
  const flags = "-w broadcast --node-count 3 --time-limit 5 --nemesis partition --seed 1".split(
    " ",
  );
  await hearsayInProcess(["test", "--module", module, ...flags], { cwd });
  const { page, errors } = await openWatched(browser);
  await page.setViewportSize({ width: 1366, height: 650 });
  await page.goto(pathToFileURL(join(cwd, "store/latest/results.html")).href);
  const sentence = page.locator("li li", { hasText: "sent it once, dropped by a partition" });
  const arrow = page.locator(".sequence .dropped", { hasText: "dropped by a partition" });
  for (const locator of [sentence, arrow]) {
    const { y, height } = (await locator.first().boundingBox())!;
    expect(y + height).toBeLessThan(650);
  }
  expect(await page.locator(".anomalies p").first().textContent()).not.toMatch(/\d s\b/);
  const link = page.locator("button[data-events]").first();
  const from = await link.getAttribute("data-from");
  const to = await link.getAttribute("data-to");
  expect(Number(to) - Number(from)).toBeCloseTo(1);
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
  expect(errors).toEqual([]);
});
