/** Tests in Chromium that reports and the live page show a run's protocol and topology. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";

import { openRunPage } from "../../../coordinator/page/run_page.ts";
import type { RunVerdict } from "../../../lib/gossip/result.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { protocolWith } from "../../e2e/protocols/fixture.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../../support/hearsay.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { LONG } from "../../support/runs.ts";

/** Sends one message to each neighbor. It has no words, but its name and data suggest that it does. */
const MISLEADING_PROTOCOL = `export default {
  promisesConvergence: false,
  parameters: { note: "<img src=x>" },
  start(robot, { note }) {
    for (const peer of robot.neighbors)
      robot.send(peer, "words", { indexes: [0], data: { words: "0", note } });
    return { onMessage() {} };
  },
};`;

const ONE_WORD = ["--words", "1", "--copies", "1", "--seed", "1"];

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
});
afterAll(() => browser.close());

async function open(url: string): Promise<Page> {
  const { page, errors } = await openWatched(browser, { reducedMotion: "reduce" });
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.goto(url);
  await page.waitForSelector("#window:not(:empty)", { state: "attached" });
  return page;
}

async function simulated(...flags: string[]): Promise<Page> {
  const file = join(tempDirectory(), "report.html");
  await hearsay(["sim", ...ONE_WORD, ...flags, "--report", file]);
  return open(pathToFileURL(file).href);
}

/** Serves the live page of a finished run, and returns its URL and that of the report. */
async function pagesOf(run: RunName, directory: string): Promise<string[]> {
  const server = await openRunPage({
    run,
    redisUrl: redisUrl(),
    host: "127.0.0.1",
    port: 0,
    control: false,
  });
  onTestFinished(() => server.close());
  return [server.url, pathToFileURL(join(directory, run, "report.html")).href];
}

it("shows a simulated protocol's own names and data as text, and that it died out", async () => {
  const file = join(tempDirectory(), "misleading.ts");
  writeFileSync(file, MISLEADING_PROTOCOL);
  const page = await simulated("--protocol", file, "--topology", "grid", "--robots", "9");
  expect(await page.textContent("h1")).toContain("died out when 1 of 9 robots had the secret");
  expect(await page.textContent("#setup")).toBe(
    `Protocol: ${file}:note=<img src=x>. Topology: grid, with 12 edges and 2 to 4 neighbors per robot.`,
  );
  expect(await page.textContent("[data-row=messages]")).toBe("Messages: 24 words.");
  expect(await page.textContent("#window")).toContain("24 messages (24 words)");
  expect(await page.textContent("#list td:last-child")).toBe(
    '{"type":"words","indexes":"0","data":{"words":"0","note":"<img src=x>"}}',
  );
  const legend = await page.locator(".legend li:visible").allTextContents();
  expect(legend.slice(0, 3)).toEqual(["words known", "payload", "metadata: words"]);
  await page.click("#rings canvas");
  expect(await page.textContent("#about")).toMatch(/^r5 .* Neighbors: r2, r4, r6, r8\.$/);
  expect(await page.content()).toContain("Mike Bostock");
});

it("shows the edge list, names and die-out of a real run, live and in its report", async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const edges = join(directory, "triangle.txt");
  writeFileSync(edges, "1 2\n2 3\n3 1\n");
  const faults = JSON.stringify({ rules: [{ kind: "loss", rate: 1 }] });
  const flags = ["--protocol", "flood", "--topology", edges, "--faults", faults, "--wait-for-all"];
  await hearsay(["run", ...ONE_WORD, ...flags, ...onSharedRedis(run, directory)]);
  for (const url of await pagesOf(run, directory)) {
    const page = await open(url);
    await page.locator("#status, h1", { hasText: /^Gossip died out when 1 of 3 robots/ }).waitFor();
    await page.locator("#window", { hasText: "2 messages (2 flood), 2 dropped" }).waitFor();
    expect(await page.textContent("#figures, [data-row=messages]")).toContain("2 flood");
    expect(await page.textContent("#payload-names")).toBe(": flood");
    expect(await page.textContent("#setup")).toBe(
      `Protocol: flood. Topology: ${edges}, with 3 edges and 2 neighbors per robot.`,
    );
  }
});

it("shows every caveat of an inconclusive run, live and in its report", async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const rules = [1, 2, 3, 4, 5].map((i) => ({ kind: "loss", rate: i / 1e6 }));
  const stream = "--robots 2 --words 2 --publish-every 50ms --warm-up 0 --cool-down 1s --json";
  const flags = [...stream.split(" "), "--faults", JSON.stringify({ rules })];
  const { stdout } = await hearsay(["run", ...flags, ...onSharedRedis(run, directory)]);
  const facts = (JSON.parse(stdout) as RunVerdict).caveats.map(({ fact }) => fact);
  expect(facts.length).toBeGreaterThanOrEqual(rules.length);
  for (const url of await pagesOf(run, directory)) {
    const page = await open(url);
    await page.locator("#status, h1", { hasText: `Inconclusive: ${facts[0]}` }).waitFor();
    for (const fact of facts) expect(await page.innerText("main")).toContain(fact);
  }
});

it("shows a protocol's error on the live page and in the report", LONG, async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const file = join(directory, "faulty.js");
  writeFileSync(file, protocolWith('return { onTick() { throw new Error("<b>oops"); } };', true));
  await hearsay(["run", "--robots", "2", "--protocol", file, ...onSharedRedis(run, directory)]);
  for (const url of await pagesOf(run, directory)) {
    const page = await open(url);
    expect(await page.getByText(`<b>oops (${file}:2)`).textContent()).toContain("failed on r");
  }
});

it("shows the cut edges but no prediction for anti-entropy on a ring", LONG, async () => {
  const rules = [{ kind: "partition", groups: [["r1-r5"]], untilMs: 500 }];
  const page = await simulated("--topology", "ring", "--faults", JSON.stringify({ rules }));
  await page.press("#axis", "Home");
  expect(await page.textContent("#about")).toContain("A partition cuts 2 edges");
  expect(await page.isVisible(".legend li:has(.expected)")).toBe(false);
  expect(await page.textContent("#follow")).toContain("among their neighbors");
  await expectAccessible(page);
  await page.setViewportSize({ width: 375, height: 812 });
  await expectFitsWithWideFont(page);
});

it("gives the facts of a graph that is too large to draw", LONG, async () => {
  const page = await simulated("--protocol", "flood", "--topology", "star", "--robots", "3000");
  expect(await page.textContent("#setup")).toContain(
    "star, with 2,999 edges and 1 to 2,999 neighbors per robot. The graph is not drawn",
  );
  expect(await page.textContent("[data-row=messages]")).toContain("2,999 flood");
});

it("reports only counts if a small simulation sends too many messages", LONG, async () => {
  const page = await simulated("--topology", "line", "--robots", "900");
  expect(await page.textContent("main")).toContain("records only counts");
  expect(await page.textContent("#setup")).toContain("not recorded individually");
});

it("counts a corrupted message that its receiver rejects apart from the dropped ones", async () => {
  const page = await simulated(..."--protocol flood --robots 3 --corrupt 1".split(" "));
  expect(await page.textContent("#window")).toContain(
    "2 messages (2 flood), 0 dropped, 2 rejected",
  );
});
