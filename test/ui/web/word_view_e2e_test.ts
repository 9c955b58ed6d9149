/** Tests in Chromium that reports explain a run. Expected paths come from the messages, not the events. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gunzipSync } from "node:zlib";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";

import { writeReport } from "../../../cli/sim/single_run.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import { RunReport } from "../../../coordinator/results/report.ts";
import { GossipTally } from "../../../results/gossip_tally.ts";
import { verdictOf } from "../../../results/verdict.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { toWordSet } from "../../../lib/knowledge.ts";
import { dealShares } from "../../support/shares.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import {
  expectAccessible,
  expectFitsWithWideFont,
  expectOnFirstScreen,
} from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { hearsay, onSharedRedis, resultOf, tempDirectory } from "../../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../../support/redis.ts";
import { finishedFacts, RUN_CONFIG } from "../../support/run_config.ts";
import { REPORTED_WORDS_MAX } from "../../../lib/knowledge.ts";

let browser: Browser;
beforeAll(async () => {
  browser = await startChromium();
});
afterAll(() => browser.close());

async function open(file: string): Promise<Page> {
  const { page, errors } = await openWatched(browser, { reducedMotion: "reduce" });
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.goto(pathToFileURL(file).href);
  await page.waitForSelector("#status:empty", { state: "attached" });
  return page;
}

async function realRun(flags: string, ...more: string[]) {
  const run = freshRun();
  const directory = tempDirectory();
  const result = resultOf(
    await hearsay([
      "run",
      ...flags.split(" "),
      ...more,
      "--json",
      ...onSharedRedis(run, directory),
    ]),
  );
  const file = join(directory, run, "report.html");
  return { run, result, file, page: await open(file) };
}

async function simulatedRun(scenario: RobotScenario): Promise<Page> {
  const file = join(tempDirectory(), "report.html");
  const report = { path: file, command: "hearsay sim", tally: new GossipTally(scenario) };
  await writeReport({ scenario, thread: {}, repeatCommand: report.command, report });
  return open(file);
}

/** Returns the sorted rows of a word's tree, without their times. */
async function treeOf(page: Page, word: number): Promise<string[]> {
  await page.fill("#word", String(word));
  const rows = await page.locator("#tree button").allTextContents();
  return rows.map((row) => row.replace(/ \S+ ms$/, "")).sort();
}

/** Returns the number of robots that are not running, followed by the number at each level. */
async function distributionOf(page: Page): Promise<number[]> {
  const cells = await page.locator("#distribution td:nth-child(2)").allTextContents();
  return cells.map((text) => Number(text.replaceAll(",", "")));
}

async function rewind(page: Page): Promise<void> {
  await page.press("#axis", "Home");
  await eventually(async () => (await page.textContent("#rings"))!.includes(" at "));
}

it("shows the trees that the inboxes of a real run imply, and the rounds that ran", async () => {
  const words = Array.from({ length: 60 }, (_, i) => `${i % 10}`);
  // Messages this small stay in the history of the inboxes.
  const { run, result, page } = await realRun(
    "--robots 4 --copies 1 --seed 1 --loss 0.3 --wait-for-all --show-secret --secret",
    words.join(" "),
  );
  const { stdout } = await hearsay([
    "inspect",
    run,
    "--redis",
    redisUrl(),
    ..."--stream inbox --count 1000 --json".split(" "),
  ]);
  type Entry = { robot: string; from: string; messages: { update?: { index: number }[] }[] };
  const entries = stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Entry);
  const shares = dealShares(60, { robots: 4, copies: 1, seed: "1" });
  for (let word = 0; word < 60; word += 7) {
    const carriers = entries.filter(({ messages }) =>
      messages.some(({ update }) => update?.some(({ index }) => index === word)),
    );
    const expected = shares.map((share, i) => {
      const first = carriers.find(({ robot }) => robot === `r${i + 1}`);
      return `r${i + 1} ${share.includes(word) ? "its share" : `from ${first?.from}`}`;
    });
    expect(await treeOf(page, word)).toEqual(expected);
  }
  expect(await page.textContent("#round")).toBe(
    `round ${Number(result.measurements!.end.rounds.toFixed(1))}`,
  );
  await page.click('[data-index="17"]');
  expect(await page.textContent("#tree-title")).toBe("The tree of word 17, “7”: 4 of 4 robots");
  await page.selectOption("#robot", "r3");
  expect(await page.locator("#secret-words .known").count()).toBe(60);
  await rewind(page);
  expect(await page.locator("#secret-words .known").allTextContents()).toEqual(
    shares[2]!.map((word) => words[word]),
  );
});

it("shows the receipt of every delivered duplicate, however many a batch has", async () => {
  const { result, page } = await realRun(
    "--robots 2 --copies 1 --duplicate 1 --ticks timer --gossip-interval 10ms",
  );
  const { sent, duplicated, delivered } = result.messages;
  expect(await page.textContent("#window")).toContain(
    `; ${sent.toLocaleString("en-US")} messages, 0 dropped`,
  );
  // The list holds only a hundred rows, so step through all copies instead.
  const copies = await page.evaluate<string[]>(`Array.from({ length: ${sent + duplicated} }, () => {
    document.querySelector("#next").click();
    return document.querySelector("#message").textContent;
  })`);
  expect(copies.filter((text) => text.includes(", received "))).toHaveLength(delivered);
  expect(copies.join()).not.toContain("in flight");
});

it("describes a hidden binary file in chunks and bytes, and includes none of it", async () => {
  const secret = join(tempDirectory(), "secret.bin");
  writeFileSync(secret, Buffer.alloc(10_000, "hush\0 a "));
  const { run, file, page } = await realRun("--robots 2 --copies 1 --secret-file", secret);
  const log = await (await openRedis()).lrange(`hearsay:{${run}}:log`, 0, -1);
  expect(log.join()).toMatch(/learned \d chunks? from r\d \(has 3 of 3 chunks/);
  expect(await page.innerText("main")).toContain("3 chunks (10,000 bytes)");
  expect(await treeOf(page, 2)).toHaveLength(2);
  for (const part of [".player", "#follow"]) expect(await page.innerText(part)).not.toMatch(/word/);
  const blocks = readFileSync(file, "utf8").matchAll(/octet-stream[^>]*>([^<]*)/g);
  const data = Array.from(blocks, ([, text]) => gunzipSync(Buffer.from(text!, "base64"))).join();
  expect(data).toContain('"learnings":');
  expect(data).not.toMatch(/hush|68757368/);
});

it("shows the distribution of a grouped run, and the summary's number of complete robots", async () => {
  const { result, page } = await realRun(
    "--robots 601 --robots-per-process 300 --quiet-period 1ms",
  );
  expect(await page.textContent("#rings strong")).toBe(`${result.robotsComplete} of 601`);
  const counts = await distributionOf(page);
  expect([counts[0], counts.at(-1)]).toEqual([0, result.robotsComplete]);
  expect(await page.isVisible("#rings canvas")).toBe(false);
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
});

it.each([150, 2001])("shows the distribution of %i simulated robots over time", async (robots) => {
  const page = await simulatedRun({ ...DEFAULT_SCENARIO, robots, words: 3, copies: 1 });
  expect(await distributionOf(page)).toEqual([0, 0, 0, 0, robots]);
  await rewind(page);
  expect(await distributionOf(page)).toEqual([0, robots - 3, 3, 0, 0]);
});

/** Follows a word through the messages of a simulation, and returns each robot's paths. */
function expectedPaths(steps: readonly SimulationStep[], word: number) {
  type Path = { robot: number; names: string[]; lost: number; atMs: number; waitMs: number };
  const paths: Path[] = [];
  const current = new Map<number, Path>();
  const sent = new Map<string, Path>();
  const names: string[] = [];
  const losses: number[] = [];
  for (const step of steps) {
    if (!("robot" in step)) continue;
    const { robot, atMs, kind } = step;
    const learn = (path: Omit<Path, "robot" | "atMs">): void => {
      current.set(robot, { ...path, robot, atMs, names: [...path.names, names[robot]!] });
      paths.push(current.get(robot)!);
    };
    if (kind === "generation-ended" && current.delete(robot)) losses[robot] = 0;
    if (kind === "generation-started") {
      names[robot] = `r${robot + 1}${step.generation > 1 ? ` (start ${step.generation})` : ""}`;
      if (step.knows!.includes(word)) learn({ names: [], lost: 0, waitMs: 0 });
    }
    if (kind === "undelivered" && sent.has(step.messageId))
      losses[step.peer] = (losses[step.peer] ?? 0) + 1;
    if (!("update" in step) || !step.update?.includes(word)) continue;
    const own = current.get(robot);
    const carried = sent.get(step.messageId)!;
    if (kind === "sent")
      sent.set(step.messageId, { ...own!, waitMs: own!.waitMs + atMs - own!.atMs });
    if (kind === "lost") losses[step.peer] = (losses[step.peer] ?? 0) + 1;
    if (kind === "received" && !own)
      learn({ ...carried, lost: carried.lost + (losses[robot] ?? 0) });
  }
  return paths.filter((path) => path.names.length > 1);
}

it("shows the paths, waits and losses of a simulation with restarts", async () => {
  const scenario: RobotScenario = {
    ...DEFAULT_SCENARIO,
    robots: 6,
    words: 1100,
    faultsMs: 2000,
    convergenceRoundsMax: 100,
    plan: {
      rules: [
        { kind: "loss", rate: 0.3 },
        { kind: "duplicate", rate: 0.3, copies: 1 },
        { kind: "crash", everyMs: 400, downMs: 100 },
      ],
    },
  };
  const steps: SimulationStep[] = [];
  simulate(scenario, { recorder: (step) => steps.push(step) });
  const page = await simulatedRun(scenario);
  // The words must have a path with both a loss and a restart, which depends on the deal.
  const words = Array.from({ length: scenario.words }, (_, word) => word).filter((word) =>
    expectedPaths(steps, word).some(
      ({ lost, names }) => lost > 0 && names.join().includes("start"),
    ),
  );
  expect(words.at(-1)).toBeGreaterThan(REPORTED_WORDS_MAX);
  for (const word of [words[0]!, words.at(-1)!]) {
    const paths = expectedPaths(steps, word);
    await page.fill("#word", String(word));
    for (const { robot, names, lost, waitMs } of paths) {
      await page.selectOption("#robot", `r${robot + 1}`);
      const has = page.getByText(`Path: ${names.join(" › ")}`, { exact: true });
      const path = page.locator("#path > div", { has });
      expect(await path.allTextContents()).toEqual([
        expect.stringContaining(`The word waited ${Math.round(waitMs).toLocaleString("en-US")} ms`),
      ]);
      expect(await path.innerText()).not.toMatch(/waited 0 ms(,| at)/);
      expect(await path.locator(".lost").count()).toBe(lost);
      expect(/restarted at/.test(await path.innerText())).toBe(names.join().includes("start"));
    }
  }
  const carriers = steps.filter(
    (step) => step.kind === "sent" && "update" in step && step.update?.includes(1099),
  );
  await page.fill("#query", "=1099");
  expect(await page.textContent("#window")).toContain(`; ${carriers.length} matching`);
});

it("does not say that robots talked across a partition, or hide a wait in an inbox", async () => {
  const page = await simulatedRun({
    ...DEFAULT_SCENARIO,
    robots: 6,
    words: 8,
    copies: 1,
    faultsMs: 3000,
    heal: false,
    plan: {
      rules: [
        { kind: "partition", groups: [["r1", "r2"]] },
        { kind: "delay", delayMs: 100 },
        { kind: "pause", robots: ["r6"], everyMs: 100, forMs: 50 },
      ],
    },
  });
  let text = "";
  for (let word = 0; word < 8; word++) {
    await page.fill("#word", String(word));
    for (const robot of ["r3", "r6"]) {
      await page.selectOption("#robot", robot);
      text += await page.innerText("#path");
    }
  }
  expect(text).toContain("talked to");
  expect(text).not.toMatch(/talked to [^.]*r[12]/);
  expect(text).toContain("waiting until r6 could read it");
});

it("follows a word with the keyboard, and refuses one that does not exist", async () => {
  const page = await simulatedRun({ ...DEFAULT_SCENARIO, words: 8 });
  await page.focus("#secret-words");
  for (const key of ["ArrowRight", "Tab", "Tab", "Tab", "ArrowDown"])
    await page.keyboard.press(key);
  expect(await page.textContent("#path")).toContain(
    `${await page.textContent(":focus b")} got word 1 at`,
  );
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
  await page.fill("#word", "8");
  expect(await page.textContent("#word-error")).toBe("Enter a number from 0 to 7.");
  expect(await page.isVisible("#path")).toBe(false);
});

it("does not guess how a killed robot got a word that it passed on", async () => {
  const names = ["r1", "r2", "r3"];
  const config = { ...RUN_CONFIG, robots: 3 };
  const report = new RunReport({ config, names, faults: { rules: [] }, killEveryMs: undefined });
  const none = toWordSet([]);
  const events: HearsayEvent[] = [
    { kind: "started", robot: "r1" },
    { kind: "started", robot: "r2", learned: none },
    { kind: "started", robot: "r3", learned: none },
    { kind: "died", cause: "injected", robot: "r2" },
    { kind: "started", robot: "r2", generation: 2, learned: none },
    { kind: "merged", robot: "r2", generation: 2, messageIds: ["r1-1-9"] },
    { kind: "merged", robot: "r3", messageIds: ["r2-1-4"] },
  ];
  report.start(30);
  for (const [i, event] of events.entries()) {
    report.onEvent({
      generation: 1,
      seq: i + 1,
      atMs: 15 * i,
      ...(event.kind !== "died" && { learned: toWordSet([0]) }),
      ...event,
    } as HearsayEvent);
  }
  const times = { startedAtMs: 30, startup: { durationMs: 30, absent: [] }, endedAtMs: 200 };
  const facts = finishedFacts({
    ...config,
    ...times,
    end: { cause: "won" },
    run: "x",
    tally: new RunTally(names),
  });
  const file = join(tempDirectory(), "report.html");
  writeFileSync(file, await report.page(facts, verdictOf(facts)));
  const page = await open(file);
  expect(await treeOf(page, 0)).toEqual([
    "r1 its share",
    "r2 (start 2) from r1",
    "r2 unknown ?",
    "r3 from r2",
  ]);
  await page.selectOption("#robot", "r3");
  expect(await page.textContent("#path h3")).toBe("Path: ? › r2 › r3");
  expect(await page.textContent("#path")).toContain("no record of how r2 got it: r2 went down");
});

it("opens a stream at its last word, whose tree Plumtree has learned", async () => {
  const { series } = planSimulation({
    protocol: "plumtree",
    robots: 20,
    topology: "random-regular:degree=6",
    publishEveryMs: 500,
    words: 10,
    sources: "1",
    latency: "30ms",
  });
  const page = await simulatedRun(series.base);
  expect(await page.textContent("#tree-title")).toMatch(
    /word 9: 20 of 20 robots, with 19 messages/,
  );
  const rows = await page.locator("#tree button").allTextContents();
  expect(rows[0]).toMatch(/^r\d+ publisher 0 ms$/);
  expect(rows.filter((row) => row.endsWith(" 30 ms"))).toHaveLength(6);
  await page.fill("#word", "0");
  expect(await page.textContent("#tree-title")).toContain("with 101 messages");
  expect(await page.textContent("h1")).toMatch(
    / robots received 100% of the words, with a median latency/,
  );
  expect(await page.textContent("#deliveries")).toContain("Delivered: 100% (190 of 190)");
  await expectOnFirstScreen(page, "#rings", "#play", "#axis-title", "#deliveries");
  expect(await page.locator("main").innerText()).not.toMatch(/secret|winner/i);
  await expectAccessible(page);
});
