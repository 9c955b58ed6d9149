/** Tests `hearsay run --watch` in an interactive terminal. */
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";

import { RunStore } from "../../robots/redis/run_store.ts";
import { openWatched, startChromium } from "../../tools/chromium.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, onSharedRedis } from "../support/hearsay.ts";
import { startInTerminal } from "../support/pseudo_terminal.ts";
import { freshRun, openRedis } from "../support/redis.ts";
import { requiresTerminal } from "../support/requirements.ts";

const SHIM = join(import.meta.dirname, "../../bin/hearsay.mjs");

const SECRET = "<img/src=x> \u001b[2J 日本語";

describe("hearsay run --watch", requiresTerminal(), () => {
  it("waits for a browser to connect and keeps serving the page until Ctrl-C", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const flags = ["--robots", "2", "--watch", "--no-live", "--secret", SECRET, "--show-secret"];
    const command = [process.execPath, SHIM, "run", ...onSharedRedis(run, dir), ...flags];
    const terminal = startInTerminal(command, { columns: 200, rows: 20 });
    onTestFinished(() => terminal.kill());
    const printed = (): string => terminal.chunks.map(({ text }) => text).join("");
    const address = /live at (http:\S+\/) \(waiting briefly for you to open it\)/;
    await eventually(() => address.test(printed()));
    const client = await openRedis();
    expect((await new RunStore(client, run).describe())?.state).toBe("dealing");

    const browser = await startChromium();
    try {
      const { page, errors } = await openWatched(browser);
      await page.goto(address.exec(printed())![1]!);
      await eventually(() => /Still serving the page at \S+ until Ctrl-C/.test(printed()));
      await page.goto(address.exec(printed())![1]!);
      const report = join(dir, run, "report.html");
      await eventually(async () => (await page.textContent("#status"))!.endsWith(report));
      await eventually(async () => (await page.textContent("#secret-title"))!.includes("winner"));
      expect(await page.textContent("#secret-words")).toBe("<img/src=x> \\u{1b}[2J 日本語");
      expect(printed()).toContain("<img/src=x> \\u{1b}[2J 日本語");
      expect(await page.textContent("#winner-key")).toMatch(/"claimant":"r\d"/);
      await page.press("#axis", "Home");
      expect(Number(await page.getAttribute("#axis", "aria-valuenow"))).toBeGreaterThan(0);
      expect(errors).toEqual([]);
    } finally {
      await browser.close();
    }
    terminal.type("\u0003");
    expect(await terminal.ended).toBe(0);
  });
});
