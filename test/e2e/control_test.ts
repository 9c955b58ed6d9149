/** Tests that the controls on a run's page have the same effect as the CLI commands. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

import { openWatched, startChromium } from "../../tools/chromium.ts";
import { expectAccessible } from "../support/accessibility.ts";
import { eventually } from "../support/eventually.ts";
import {
  tempDirectory,
  hearsay,
  onSharedRedis,
  robotProcessesOf,
  startHearsay,
} from "../support/hearsay.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { IS_LONG } from "../support/runs.ts";

it("the web page can partition the network, kill and restart robots, and set the loss rate", async () => {
  const dir = tempDirectory();
  const at = onSharedRedis("control", dir);
  const flags = "--robots 4 --loss 0 --duplicate 0 --delay-ms 0 --json --control";
  const run = startHearsay(["run", ...at, "--secret", "these are four words", ...flags.split(" ")]);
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
    await waitForText("#rings", "4 of 4 know");

    // A double click must add only one partition. Click twice in one task, so that the button cannot
    // change to "Heal partition" in between.
    await page.evaluate("cut.click(); cut.click()");
    await waitForText("#cut", "Heal partition");
    expect((await faults()).match(/r1, r2/g)).toHaveLength(1);
    await page.click("#cut");
    await waitForText("#cut", "Partition");
    expect(await faults()).toBe("no faults\n");

    await page.click("#kill");
    await waitForText("#kill", "Revive r1");
    await waitForText("#rings", "3 of 4 know");
    await eventually(() => /r1 is down[^]*3 of 4 robots know/.test(run.stderr()));
    await page.click("#kill");
    await waitForText("#rings", "4 of 4 know");

    await page.evaluate(
      'const loss = document.querySelector("#loss"); loss.value = 30; loss.dispatchEvent(new Event("change"))',
    );
    await waitForText("#loss-shown", "30%");
    await eventually(async () => (await faults()) === "drop 30% of messages\n");
    expect(await page.textContent("#command-error")).toBe("");

    await hearsay(["stop", "control", ...at.slice(2)]);
    await waitForText("#status", "The run ended without a winner");
    expect(errors).toEqual([]);
    expect((await run.finished).code).toBe(0);
    const report = readFileSync(join(dir, "control/report.html"), "utf8");
    expect(report).toContain(
      "During the run, the fault plan was changed and robots were killed or crashed",
    );
    expect(report).toContain("first write the secret to secret.txt");
  } finally {
    await browser.close();
  }
});

it.runIf(IS_LONG)(
  "runs until the user ends it, keeps its layout, runs again and exits cleanly on Ctrl-C",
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

    // Progress is printed once a second, so this outlasts the usual quiet period.
    await eventually(() => count("2 of 2 robots know") >= 4);
    await waitForText("#rings", "2 of 2 know");
    expect(run.stdout()).toContain("no robot wins");
    expect(await page.textContent("aside")).toContain("no robot wins");
    const before = await layout();
    await page.click("#end");
    await waitForText("#status", "The run ended without a winner");
    expect(await layout()).toEqual(before);
    expect(await page.isDisabled("#cut")).toBe(true);
    await expectAccessible(page);

    // The first click follows a finished run, and the second replaces an active one.
    for (let i = 0; i < 2; i++) {
      await Promise.all([page.waitForEvent("load", { timeout: 0 }), page.click("#again")]);
      await waitForText("#rings", "2 of 2 know");
      expect(await page.isEnabled("#cut")).toBe(true);
    }

    run.process.kill("SIGINT");
    expect((await run.finished).code).toBe(0);
    expect(count("the run was stopped")).toBe(3);
    expect(readdirSync(dir)).toHaveLength(3);
    expect(await robotProcessesOf("control-again")).toEqual([]);
    await eventually(() => page.isDisabled("#again"));
    expect(errors).toEqual([]);
  },
);
