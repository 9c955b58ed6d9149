/** Tests that the controls on a run's page have the same effect as the CLI commands. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Queue } from "bullmq";
import { expect, it, onTestFinished } from "vitest";

import { sleep } from "../../lib/platform/deadline.ts";
import { openWatched, startChromium } from "../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../support/accessibility.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, hearsay, onSharedRedis, startHearsay } from "../support/hearsay.ts";
import { redisUrl } from "../support/redis.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { LONG } from "../support/runs.ts";
import { robotProcessesOf } from "../support/processes.ts";

it("the web page can partition the network, kill and restart robots, and set the loss rate", async () => {
  const dir = tempDirectory();
  const at = onSharedRedis("control", dir);
  const flags = "--robots 4 --loss 0 --json --control --copies 1";
  const run = startHearsay([
    "run",
    ...at,
    "--secret",
    // The hyphens keep these words from occurring by chance in the base64 data of the report.
    "hush-1 hush-2 hush-3 hush-4",
    ...flags.split(" "),
  ]);
  const faults = async (): Promise<string> =>
    (await hearsayInProcess(["faults", "control", ...at.slice(2)])).stdout;
  const address = /live at (\S+)/;
  await eventually(() => address.test(run.stderr()) || run.process.exitCode !== null);
  const browser = await startChromium();
  try {
    const { page, errors } = await openWatched(browser);
    await page.goto(address.exec(run.stderr())![1]!);
    const waitForText = (selector: string, text: string): Promise<unknown> =>
      eventually(async () => (await page.textContent(selector))!.startsWith(text));
    await waitForText("#status", "Paused");
    await waitForText("#secret-title", "The secret, as r1 knows it: 1 of 4 words · hidden");
    expect(run.stderr()).toMatch(/paused: set faults if you like, and press Start at http/);
    const status = await hearsayInProcess(["status", "control", ...at.slice(2)]);
    expect(status.stdout).toContain("paused until you press Start");

    // A double click must add only one partition. Click twice in one task, so that the button cannot
    // change to "Heal partition" in between.
    await page.evaluate("cut.click(); cut.click()");
    await waitForText("#cut", "Heal partition");
    expect((await faults()).match(/r1, r2/g)).toHaveLength(1);
    await page.click("#start");
    await waitForText("#status", "Live");
    await eventually(async () => /\d\d+ lost/.test((await page.textContent("#figures"))!));
    await waitForText("#rings", "0 of 4 know");
    await page.click("#cut");
    await waitForText("#cut", "Partition");
    await waitForText("#rings", "4 of 4 know");
    expect(await faults()).toBe("no faults\n");

    await page.click("#kill");
    await waitForText("#kill", "Revive r1");
    await waitForText("#rings", "3 of 4 know");
    await eventually(() => /r1 is down[^]*3 of 4 robots know/.test(run.stderr()));
    await page.click("#kill");
    await waitForText("#rings", "4 of 4 know");

    await eventually(async () => /r1killed/.test((await page.textContent("#restart-jobs"))!));
    expect(await page.textContent("#tick-queues")).toMatch(/ticks-1.*\d+running$/);
    expect(await page.textContent("#inboxes")).toMatch(/^(r\d \d+){4}$/);
    expect(await page.textContent("#winner-key")).toBe("GET hearsay:{control}:winner\n(nil)");
    const feed = fetch(new URL("events", page.url())).then((response) => response.text());

    await page.evaluate(
      'const loss = document.querySelector("#loss"); loss.value = 30; loss.dispatchEvent(new Event("change"))',
    );
    await waitForText("#loss-shown", "30%");
    await eventually(async () => (await faults()) === "drop 30% of messages\n");
    expect(await page.textContent("#command-error")).toBe("");

    await hearsay(["stop", "control", ...at.slice(2)]);
    await waitForText("#status", "Stopped: ");
    expect(errors).toEqual([]);
    expect((await run.finished).code).toBe(0);
    const files = readdirSync(join(dir, "control")).map((name) => join(dir, "control", name));
    const outputs = [run.stdout(), run.stderr(), await feed, await page.content()];
    for (const text of [...outputs, ...files.map((file) => readFileSync(file, "utf8"))])
      expect(text).not.toContain("hush-");
    expect(run.stderr()).not.toContain('{"level"');
    const report = readFileSync(join(dir, "control/report.html"), "utf8");
    expect(report).toContain(
      "During the run, the fault plan was changed and robots crashed or were killed or moved",
    );
    expect(report).toContain("first write the secret to secret.txt");
  } finally {
    await browser.close();
  }
});

it(
  "runs until the user ends it, keeps its layout, runs again and exits cleanly on Ctrl-C",
  LONG,
  async () => {
    const dir = tempDirectory();
    const run = startHearsay([
      "run",
      ...onSharedRedis("control-again", dir),
      "--robots",
      "2",
      "--control",
    ]);
    const address = /live at (\S+)/;
    const browser = await startChromium();
    onTestFinished(() => browser.close());
    await eventually(() => address.test(run.stdout()) || run.process.exitCode !== null);
    const { page, errors } = await openWatched(browser);
    await page.goto(address.exec(run.stdout())![1]!);
    const waitForText = (selector: string, text: string): Promise<unknown> =>
      eventually(async () => (await page.textContent(selector))!.startsWith(text));
    const count = (text: string): number => run.stdout().split(text).length - 1;
    const layout = (): Promise<unknown> =>
      page.evaluate("[cut, again, diagram].map((e) => [e.offsetLeft, e.offsetTop, e.offsetWidth])");

    // Paused robots send no events. That silence must not count once they have started.
    await waitForText("#secret-title", "The secret, as r");
    await sleep(7000);
    await page.click("#start");
    await waitForText("#status", "Live");
    await eventually(() => count("2 of 2 robots know") > 0);
    // No robot may win, even after several times the usual quiet period.
    await sleep(3000);
    await waitForText("#rings", "2 of 2 know");
    expect(run.stdout()).toContain("no robot wins");
    expect(await page.textContent("aside")).toContain("no robot wins");
    await page.click("#cut");
    await waitForText("#cut", "Heal partition");
    expect(await page.innerText("#secret-words")).toMatch(/^This text was split/);
    const before = await layout();
    await page.click("#end");
    await waitForText("#status", "Stopped: ");
    expect(await layout()).toEqual(before);
    expect(await page.isDisabled("#cut")).toBe(true);
    await expectAccessible(page);
    await expectFitsWithWideFont(page);

    // The first click follows a finished run, and the second replaces an active one.
    for (let i = 0; i < 2; i++) {
      await Promise.all([page.waitForEvent("load", { timeout: 0 }), page.click("#again")]);
      await waitForText("#status", "Paused");
      await waitForText("#cut", "Heal partition");
      await page.click("#start");
      // The partition of the previous run keeps the robots apart until it is healed.
      await eventually(async () => /\d\d+ lost/.test((await page.textContent("#figures"))!));
      await waitForText("#rings", "0 of 2 know");
      await page.click("#cut");
      await waitForText("#rings", "2 of 2 know");
      await waitForText("#cut", "Partition");
      await page.click("#cut");
      await waitForText("#cut", "Heal partition");
    }

    run.process.kill("SIGINT");
    expect((await run.finished).code).toBe(0);
    expect(count(" Stopped")).toBe(3);
    expect(readdirSync(dir)).toHaveLength(3);
    expect(robotProcessesOf("control-again")).toEqual([]);
    await eventually(() => page.isDisabled("#again"));
    expect(errors).toEqual([]);
  },
);

it(
  "explains a paused tick queue, and does not deny a winner with --quiet-period",
  LONG,
  async () => {
    const at = onSharedRedis("control-ticks", tempDirectory());
    const run = startHearsay([
      "run",
      ...at,
      "--robots",
      "2",
      "--control",
      ..."--quiet-period 10m --timeout 15m".split(" "),
    ]);
    const browser = await startChromium();
    onTestFinished(() => browser.close());
    await eventually(() => run.stdout().includes("end the run on the page"));
    const { page } = await openWatched(browser);
    await page.goto(/live at (\S+)/.exec(run.stdout())![1]!);
    const status = async (): Promise<string> => (await page.textContent("#status"))!;
    await page.click("#start");
    await eventually(async () => (await page.textContent("#rings"))!.startsWith("2 of 2 know"));
    expect(run.stdout() + (await page.textContent("aside"))).not.toContain("no robot wins");

    const queue = new Queue("ticks-1", {
      prefix: "{hearsay:control-ticks}",
      connection: { url: redisUrl() },
    });
    onTestFinished(() => queue.close());
    await queue.pause();
    await eventually(async () => (await status()) !== "Live");
    expect(await status()).toBe("The tick queues are paused");
    await queue.resume();
    await eventually(async () => (await status()) === "Live");
    run.process.kill("SIGINT");
    await run.finished;
  },
);
