/**
 * Goal: what people do on the page of a run happens to the run, as if they had typed it, and the page shows it.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { openWatched, startChromium } from "../../tools/chromium.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, hearsay, onSharedRedis, startHearsay } from "../support/hearsay.ts";

it("cuts, heals, kills, revives and loses messages from the page", async () => {
  const dir = tempDirectory();
  const at = onSharedRedis("control", dir);
  const flags = "--robots 4 --quiet-ms 600000 --loss 0 --duplicate 0 --delay-ms 0 --json --control";
  const run = startHearsay(["run", ...at, "--secret", "these are four words", ...flags.split(" ")]);
  const faults = async (): Promise<string> =>
    (await hearsay(["faults", "control", ...at.slice(2)])).stdout;
  const address = /live at (\S+)/;
  await eventually(() => address.test(run.stderr()) || run.process.exitCode !== null);
  const browser = await startChromium();
  try {
    const { page, errors } = await openWatched(browser);
    await page.goto(address.exec(run.stderr())![1]!);
    const says = (selector: string, text: string): Promise<unknown> =>
      eventually(async () => (await page.textContent(selector))!.startsWith(text));
    await says("#rings", "4 of 4 know");

    // A double click is one.
    await page.click("#cut");
    await page.click("#cut");
    await says("#cut", "Heal the cut");
    expect((await faults()).match(/r1, r2/g)).toHaveLength(1);
    await page.click("#cut");
    await says("#cut", "Cut in two");
    expect(await faults()).toBe("no faults\n");

    await page.click("#kill");
    await says("#kill", "Revive r1");
    await says("#rings", "3 of 4 know");
    await page.click("#kill");
    await says("#rings", "4 of 4 know");

    await page.evaluate(
      'const loss = document.querySelector("#loss"); loss.value = 30; loss.dispatchEvent(new Event("change"))',
    );
    await says("#loss-shown", "30 %");
    await eventually(async () => (await faults()) === "lose 30 % of messages\n");
    expect(await page.textContent("#refusal")).toBe("");

    await hearsay(["stop", "control", ...at.slice(2)]);
    await says("#status", "It has ended, and no robot has won");
    expect(errors).toEqual([]);
    await run.finished;
    const report = readFileSync(join(dir, "control/report.html"), "utf8");
    expect(report).toContain(
      "While it ran, its faults were changed and robots were killed or died",
    );
    expect(report).toContain("write the secret into secret.txt first");
  } finally {
    await browser.close();
  }
});
