/** Tests in Chromium that reports and the live page draw what a protocol's `show` returns. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

import { openRunPage } from "../../../coordinator/page/run_page.ts";
import type { RunResult } from "../../../results/run_result.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { finish, protocolWith, setUp } from "../../e2e/protocols/fixture.ts";
import {
  expectAccessible,
  expectFitsWithWideFont,
  expectOnFirstScreen,
} from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { hearsay, tempDirectory } from "../../support/hearsay.ts";
import { redisUrl } from "../../support/redis.ts";
import { byTier } from "../../support/runs.ts";

let browser: Browser;
beforeAll(async () => void (browser = await startChromium()));
afterAll(() => browser.close());

async function open(url: string): Promise<Page> {
  const { page, errors } = await openWatched(browser);
  onTestFinished(async () => {
    const found = [...errors];
    await page.close();
    expect(found).toEqual([]);
  });
  await page.goto(url);
  return page;
}

async function openReport(path: string): Promise<Page> {
  const page = await open(pathToFileURL(path).href);
  await page.waitForSelector(".appearances li");
  return page;
}

async function simulated(flags: string): Promise<Page> {
  const file = join(tempDirectory(), "report.html");
  await hearsay(["sim", ...flags.split(" "), "--report", file]);
  return openReport(file);
}

/** Presses keys that move the playhead, and returns the legend of the next frame. */
async function legendAfter(page: Page, ...keys: string[]): Promise<string[]> {
  for (const key of keys) await page.press("#axis", key);
  await page.evaluate("new Promise(requestAnimationFrame)");
  return page.locator(".appearances li").allTextContents();
}

/** Selects each robot in turn, and returns the page's sentences about it. */
async function describeRobots(page: Page, count: number): Promise<string[]> {
  const sentences: string[] = [];
  for (let i = 0; i < count; i++) {
    await page.press("#rings canvas", "ArrowDown");
    sentences.push(await page.innerText("#about"));
  }
  return sentences.sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

test("a report counts the robots in each state, and takes a state's name as text", async () => {
  const file = join(tempDirectory(), "leader.mjs");
  writeFileSync(
    file,
    `export default { observe: () => (reports) => ({ done: new Set(reports.values()).size === 1 }),
      start(robot) { let leader = robot.id; return {
        onTick: () => robot.send(robot.randomNeighbors(1)[0], "leader", { data: leader }),
        onMessage({ data }) { leader = Math.max(leader, data); },
        report: () => leader,
        show: () => ({ value: "<b>r" + leader }),
      }; } };`,
  );
  const page = await simulated(`--protocol ${file} --robots 12`);
  expect(await legendAfter(page)).toEqual(["<b>r12: 12"]);
  const first = await legendAfter(page, "Home");
  expect(first.filter((text) => /^<b>r\d+: 1$/.test(text))).toHaveLength(5);
  expect(first.at(-1)).toBe("7 other states: 7");
  const shapes = await page
    .locator(".appearances path")
    .evaluateAll((paths) => paths.map((path) => path.getAttribute("d")));
  expect(new Set(shapes).size).toBe(5);
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
});

test("a state is gray only if all robots have one, and close numbers get enough digits", async () => {
  const file = join(tempDirectory(), "p.mjs");
  const value = '[null, "leader", 1e6 + 1, 1e6 + 3][robot.id - 1]';
  writeFileSync(
    file,
    protocolWith(`return { onMessage() {}, show: () => ({ value: ${value} }) };`),
  );
  const page = await simulated(`--protocol ${file} --robots 4`);
  expect(await legendAfter(page)).toEqual([
    "leader: 1",
    "10000011000003",
    "now 1000001 to 1000003",
  ]);
  expect(await page.getAttribute(".appearances .state", "style")).toContain("rgb");
});

test("a report of an overlay counts the links to dead robots as the observer does", async () => {
  const flags =
    "--protocol cyclon:size=3:swap=2:rounds=21 --robots 24 --topology ring --crash 0.25 --crash-at 2s";
  const { stdout } = await hearsay(["sim", ...flags.split(" "), "--json"]);
  const deadLinks = (JSON.parse(stdout) as RunResult).observation!.values["dead_links"];
  expect(deadLinks).toBeGreaterThan(1);
  const page = await simulated(flags);
  expect(await legendAfter(page)).toContain(`${deadLinks} links to robots that are down`);
  expect(await legendAfter(page, "Home")).toEqual(["24 links"]);
  expect((await describeRobots(page, 1))[0]).toBe("r1 is up. Links: r2, r24.");
});

/**
 * Each observer repeats the robots' reports as numbers, and is done only after a kill. It gets no
 * context, because it would then wait for the robot to return.
 */
const WATCHED = {
  pushSum: {
    reported: "report",
    sentenceOf: (value: number) => `Value: ${Number(value.toPrecision(6))}.`,
    legend: /^now /,
  },
  swim: {
    reported: "report.dead.length",
    sentenceOf: (dead: number) => `State: ${dead > 0 ? "declared r1 dead" : "trusts all peers"}.`,
    legend: /^trusts all peers: \d/,
  },
};

for (const [rows, tier] of byTier<[keyof typeof WATCHED, number]>(
  [["pushSum", 4]],
  [
    ["pushSum", 10],
    ["swim", 10],
  ],
))
  test.each(rows)(
    "%s on %d processes is drawn live while one is killed, and ends as the observer saw it",
    tier,
    async (name, robots) => {
      const { reported, sentenceOf, legend } = WATCHED[name];
      const {
        start,
        cwd,
        name: run,
      } = await setUp({
        "p.mjs": `import { ${name} as inner } from "hearsay/protocol";
          export default { ...inner, observe(count, parameters) {
            const observer = inner.observe(count, { ...parameters, epsilon: 1e-10 });
            return (reports, round, timeMs) => ({
              ...Object.fromEntries([...reports].map(([id, report]) => ["r" + id, ${reported}])),
              done: observer(reports, round, timeMs).done && reports.size < count,
            });
          } };`,
      });
      const running = start(
        `run --run ${run} --protocol p.mjs --robots ${robots} --robots-per-process 1 --control`,
      );
      await eventually(() => running.stdout().includes("http:"));
      const page = await open(/http:\S+/.exec(running.stdout())![0]);
      await page.click("#start");
      const legends = page.locator(".appearances li");
      await legends.filter({ hasText: legend }).waitFor();
      await expectOnFirstScreen(page, "#rings canvas", "#play");
      await page.press("#rings canvas", "ArrowDown");
      await page.click("#kill");
      if (name === "swim") await legends.getByText(/links to robots that are down/).waitFor();
      await page.waitForSelector("#status:has-text('report.html')", { timeout: 60_000 });
      await page.press("#axis", "End");

      const { result } = JSON.parse(readFileSync(join(cwd, "runs", run, "run.json"), "utf8")) as {
        result: RunResult;
      };
      const expected = Object.entries(result.observation!.values).map(
        ([robot, value]) => `${robot} is up. ${sentenceOf(value)}`,
      );
      expect(expected).toHaveLength(robots - 1);
      for (const each of [page, await openReport(join(cwd, "runs", run, "report.html"))]) {
        expect(await describeRobots(each, robots)).toEqual(["r1 is down.", ...expected]);
        await expectAccessible(each);
      }
    },
  );

test("the pages of a real run end with the observer's last round, although the robots went on", async () => {
  const { run, cwd, name } = await setUp({
    "p.mjs": `export default {
      observe: () => (reports, round) => ({ r1: reports.get(1), r2: reports.get(2), done: round >= 10 }),
      start(robot) { let inputs = 0; return {
        onTick() { inputs += 1; robot.send(3 - robot.id, "ping"); },
        onMessage() { inputs += 1; },
        report: () => inputs,
        show: () => ({ value: inputs }),
      }; } };`,
  });
  const { observation } = await finish(run("--protocol p.mjs --robots 2"));
  const address = { host: "127.0.0.1", port: 0 };
  const server = await openRunPage({ run: name, redisUrl: redisUrl(), control: false, ...address });
  onTestFinished(() => server.close());
  const live = await open(server.url);
  await live.waitForSelector("#status:has-text('done')");
  await live.press("#axis", "End");
  for (const page of [live, await openReport(join(cwd, "runs", name, "report.html"))])
    expect(await describeRobots(page, 2)).toEqual(
      Object.entries(observation!.values).map(([id, value]) => `${id} is up. Value: ${value}.`),
    );
});

test("a real run ends with one error if show fails, unless its robots are not drawn", async () => {
  const files = { "p.js": protocolWith("return { onMessage() {}, show: () => 1 };") };
  const flags = "--protocol p.js --robots 2 --words 1 --copies 2 --quiet-period 0";
  const drawn = await setUp(files);
  const { stderr } = await finish(drawn.run(flags), 2);
  expect(stderr.match(/show must return an object.*\(p\.js:2\)/g)).toHaveLength(1);
  const { run, start } = await setUp(files);
  await finish(run(`${flags} --robots-per-process 2`));
  const experiment = await start(`experiment --real --seeds 1 ${flags}`).finished;
  expect(experiment.code, experiment.stderr).toBe(0);
});
