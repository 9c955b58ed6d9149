/** Tests that the page, `hearsay faults`, the terminal and the report tell the same story. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";

import { formatDuration } from "../../lib/format.ts";
import { randomBelow, seededRandom } from "../../lib/random.ts";
import type { RunResult } from "../../results/run_result.ts";
import { openWatched, startChromium } from "../../tools/chromium.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { eventually } from "../support/eventually.ts";
import { onSharedRedis, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";

const FLAGS =
  "--robots 4 --control --no-live --loss 0.02 --duplicate 0.1 --duplicate-count 4 --corrupt 0.05";
const PARTITION = "drop messages between {r1, r2} and all others";

const listOf = (sentence: string) => sentence.slice("Faults: ".length, -1).split("; ");
const withoutTimes = (words: string) => words.replace(/ \((from|until) .*\)$/, "");

it("agree after a random sequence of controls", () => expectAgreement("1", 12));

it.for(["2", "3", "4", "5", "6"])("agree after the longer sequence %s", LONG, (seed) =>
  expectAgreement(seed, 30),
);

async function expectAgreement(seed: string, steps: number): Promise<void> {
  const name = freshRun();
  const dir = tempDirectory();
  const at = onSharedRedis(name, dir);
  const run = startHearsay(["run", ...at, "--seed", seed, ...FLAGS.split(" ")]);
  const command = async (verb: string, ...args: string[]) =>
    (await hearsayInProcess([verb, name, ...args, ...at.slice(2)])).stdout.trim();
  const browser = await startChromium();
  onTestFinished(() => browser.close());
  await eventually(() => /live at (\S+)/.test(run.stdout()));
  const { page, errors } = await openWatched(browser);
  await page.goto(/live at (\S+)/.exec(run.stdout())![1]!);
  const text = async (selector: string) => (await page.textContent(selector))!;
  await page.click("#start");
  await eventually(async () => /\d+ messages sent/.test(await text("#figures")));

  // The model maps each control to the words of its fault, and knows nothing of plans or events.
  const model = new Map([
    ["loss", "drop 2% of messages"],
    ["duplicate", "deliver 10% of messages 4 times"],
    ["corrupt", (await command("faults")).split("\n")[2]!],
  ]);
  const begun = [...model.values()];
  const set = (control: string, words: string | false) => {
    if (words && words !== model.get(control)) begun.push(words);
    if (words) model.set(control, words);
    else model.delete(control);
  };
  const random = seededRandom(seed);
  const slide = async (id: string, describe: (value: number) => string, least = 0) => {
    const value = 15 * (least + randomBelow(random, 3));
    await page.fill(`#${id}`, `${value}`);
    set(id, value > 0 && describe(value));
  };
  let killedAtMs = 0;
  const killOrRevive = async () => {
    await page.click("#kill");
    killedAtMs = performance.now();
    set("kill", !model.has("kill") && "kill r1");
  };
  const actions = [
    () => slide("loss", (value) => `drop ${value}% of messages`),
    () => slide("duplicate", (value) => `deliver ${value}% of messages 4 times`, 1),
    () => slide("delayMs", (value) => `delay all messages by ${value} to ${2 * value} ms`),
    async () => {
      await page.click("#cut");
      set("cut", !model.has("cut") && PARTITION);
    },
    killOrRevive,
    async () => {
      await command("faults", ...(model.has("cut") ? ["heal"] : ["partition", "r1,r2"]));
      set("cut", !model.has("cut") && PARTITION);
    },
    async () => {
      await command("kill", "r3");
      begun.push("kill r3");
    },
  ];
  // A killed robot restarts by itself after 30 s, which a busy machine reaches within a few steps.
  const mustRevive = () => model.has("kill") && performance.now() - killedAtMs > 10_000;
  for (let step = 0; step < steps || mustRevive(); step++) {
    await (mustRevive() ? killOrRevive : actions[randomBelow(random, actions.length)]!)();
    const active = [...model.values()].sort();
    const labels = [model.has("cut") ? "Heal" : "Partition", model.has("kill") ? "Revive" : "Kill"];
    await expect
      .poll(
        async () => [
          listOf(await text("#faults-in-effect")).sort(),
          [(await text("#cut")).split(" ")[0], (await text("#kill")).split(" ")[0]],
        ],
        { timeout: 60_000 },
      )
      .toEqual([active, labels]);
    const rules = active.filter((words) => words !== "kill r1");
    expect((await command("faults")).split("\n").sort()).toEqual(rules);
  }

  await page.click("#end");
  await eventually(async () => (await text("#status")).includes("report.html"));
  await eventually(() => run.stdout().includes("report.html"));
  const { page: report } = await openWatched(browser);
  await report.goto(pathToFileURL(join(dir, name, "report.html")).href);
  await report.locator("#window", { hasText: "dropped" }).waitFor();
  const watch = startHearsay(["watch", name, ...at.slice(2), "--bind", "0"]);
  await eventually(() => /http:\S+/.test(watch.stdout() + watch.stderr()));
  const { page: later } = await openWatched(browser);
  await later.goto(/http:\S+/.exec(watch.stdout() + watch.stderr())![0]);
  await later.locator("#status", { hasText: "report.html" }).waitFor();
  const terminal = run.stdout().replace(/\s+/g, " ");

  const answer = (await report.textContent("h1"))!;
  expect(answer).toMatch(/^Stopped: /);
  expect(terminal).toContain(answer);
  const faults = (await report.textContent("#faults-in-effect"))!;
  expect(listOf(faults).map(withoutTimes)).toEqual(begun);
  expect(
    listOf(faults)
      .filter((words) => !words.includes("until"))
      .map(withoutTimes)
      .sort(),
  ).toEqual([...model.values()].sort());
  const changes = listOf(faults).filter((words) => words !== withoutTimes(words));
  for (const words of changes.slice(0, 10)) expect(terminal).toContain(words);

  // The log of the events is an independent source of the totals.
  const events = readFileSync(join(dir, name, "events.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { kind: string; count?: number });
  const [sent, lost, corrupted] = ["sent", "lost", "corrupted"].map((kind) =>
    events
      .reduce((sum, event) => sum + (event.kind === kind ? (event.count ?? 1) : 0), 0)
      .toLocaleString("en-US"),
  );
  expect(terminal).toMatch(new RegExp(`faults ${lost} lost .* ${corrupted} corrupted`));
  expect(await report.innerText(".figures")).toMatch(
    new RegExp(`messages lost\\s+${lost}\\s[^]*messages sent\\s+${sent}\\s`),
  );
  const endS = await report.getAttribute("#axis", "aria-valuemax");
  const { result } = JSON.parse(readFileSync(join(dir, name, "run.json"), "utf8")) as {
    result: RunResult;
  };
  expect(await report.innerText(".figures")).toContain(formatDuration(result.elapsedMs));
  for (const each of [page, later, report]) {
    expect(await each.textContent("#window")).toContain(
      `; ${sent} messages, ${lost} dropped, ${corrupted} corrupted`,
    );
    if (each === report) continue;
    expect((await each.textContent("#status"))!.split("; the full report")[0]).toBe(answer);
    expect(await each.textContent("#faults-in-effect")).toBe(faults);
    expect(await each.textContent("#figures")).toContain(
      `${sent} messages sent, ${lost} lost, ${corrupted} corrupted, ${result.restarts} restart`,
    );
    // Each process has its own estimate of the clock of Redis.
    expect(Number(await each.getAttribute("#axis", "aria-valuemax"))).toBeCloseTo(Number(endS), 1);
  }
  expect(errors).toEqual([]);
  for (const { process } of [run, watch]) process.kill("SIGINT");
  await Promise.all([run.finished, watch.finished]);
}
