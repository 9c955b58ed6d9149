/** Tests that a run's live page and report match its result. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";

import { openWatched, startChromium } from "../../tools/chromium.ts";
import { pluralize, formatThousands } from "../../lib/format.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { expectOnFirstScreen } from "../support/accessibility.ts";
import { blockWinnerKey } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, onSharedRedis, resultOf, startHearsay } from "../support/hearsay.ts";
import { formatDuration } from "../../lib/format.ts";
import { winnerOf } from "../support/winner.ts";

it("the live page and the report both show the result of a run with injected faults", async () => {
  const dir = tempDirectory();
  const groups = [["r1", "r2", "r3"]];
  const plan = { rules: [{ kind: "partition", groups, afterMs: 0, untilMs: 3000 }] };
  const flags = ["--robots", "6", "--loss", "0.2", "--kill-every", "1.5s", "--seed", "9"];
  const secret = ["--secret", "these seven words must stay strictly private"];
  const args = ["run", ...onSharedRedis("page", dir), ...flags, ...secret, "--json", "--watch"];
  const env = { HEARSAY_COPIES: "3" };
  const browser = await startChromium();
  try {
    // The server exits with the run, so no robot may win before the page has connected.
    const unblock = await blockWinnerKey("page" as RunName);
    const live = await openWatched(browser);
    const run = startHearsay([...args, "--faults", JSON.stringify(plan)], { env });
    const address = /live at (\S+)/;
    await eventually(() => address.test(run.stderr()) || run.process.exitCode !== null);
    await live.page.goto(address.exec(run.stderr())![1]!);
    await eventually(async () => /restarts?$/.test((await live.page.textContent("#figures"))!));
    await unblock();
    const result = resultOf(await run.finished);
    const won = `${winnerOf(result)} won`;
    const report = join(dir, "page/report.html");
    const ending = `${result.answer}; the full report is in ${report}`;
    await eventually(async () => (await live.page.textContent("#status")) === ending);
    await eventually(async () =>
      /^\d of 6 know all 7 words(1 in \d+ messages drawn)?$/.test(
        (await live.page.textContent("#rings"))!,
      ),
    );
    const { messages, restarts } = result;
    expect(await live.page.textContent("#figures")).toBe(
      `${formatThousands(messages.sent)} messages sent, ${formatThousands(messages.lost)} lost, ${pluralize(restarts, "restart")}`,
    );
    expect(live.errors).toEqual([]);

    const { page, errors } = await openWatched(browser);
    await page.goto(pathToFileURL(report).href);
    await eventually(async () => /\d+ of 6 know/.test((await page.textContent("#rings"))!));
    const figures = (await page.textContent(".figures"))!.replaceAll(/\s+/g, " ");
    expect(await page.textContent("h1")).toMatch(new RegExp(`the secret.*; ${won}$`));
    await expectOnFirstScreen(page, "#rings", "#play", "#axis");
    expect(figures).toContain(`messages sent ${result.messages.sent.toLocaleString("en-US")} `);
    expect(figures).toContain(`lost ${result.messages.lost.toLocaleString("en-US")} `);
    expect(figures).toContain(`restarts ${result.restarts}`);
    expect(figures).toContain(`duration ${formatDuration(result.elapsedMs)}`);
    const text = (await page.textContent("main"))!;
    expect(text).toContain("--kill-every 1.5s");
    expect(text).toContain("--copies 3");
    expect(text).toContain(`--secret-file ${join(dir, "page/secret.txt")}`);
    expect(text).not.toMatch(/these seven words|redis:|--watch|--again|During the run/);
    expect(errors).toEqual([]);

    // Without a target, `watch` selects the newest run.
    for (const target of [[join(dir, "page")], ["--runs-dir", dir]]) {
      const watching = startHearsay(["watch", ...target, "--port", "0"]);
      const banner = /Serving the report of page at (\S+)/;
      await eventually(() => banner.test(watching.stdout()) || watching.process.exitCode !== null);
      await page.goto(banner.exec(watching.stdout())![1]!);
      expect(await page.textContent("h1")).toContain(won);
      watching.process.kill("SIGINT");
      expect((await watching.finished).code).toBe(0);
    }
  } finally {
    await browser.close();
  }
});
