/** Tests the live page's status messages, reconnection and controls in a browser. */
import { expect, it, onTestFinished, vi } from "vitest";

import { LiveFeed } from "../../../ui/web/live_feed.ts";
import { LiveRun, type LiveRunOptions } from "../../../coordinator/page/live_run.ts";
import { serveRun } from "../../../coordinator/page/live_page.ts";
import type { PageServer } from "../../../ui/web/http_server.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/runs.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { expectAccessible } from "../../support/accessibility.ts";

function emptyMetadata(): { endS: number; services: []; faults: [] } {
  return { endS: 0, services: [], faults: [] };
}

it("shows the waiting, live, stale and disconnected states", async () => {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({
    feed,
    title: "a mesh",
    names: [],
    startedAtMs,
    metadata: emptyMetadata,
  });
  const server = await serveRun({ live, feed, port: 0, host: "127.0.0.1" });
  const browser = await startChromium();
  try {
    const { page, errors } = await openWatched(browser);
    await page.goto(server.url);
    const waitForText = (selector: string, text: string): Promise<unknown> =>
      eventually(async () => (await page.textContent(selector)) === text);
    await waitForText("#rings", "No robots have reported yet");
    await page.click("#rings canvas");
    await waitForText("#status", "Waiting for the first robot…");
    live.onEvent({ kind: "started", robot: "a", atMs: monotonicNowMs() });
    // Keep reporting, so that the status cannot become stale before the test reads it.
    await eventually(async () => {
      live.onEvent({ kind: "ticked", robot: "a", atMs: monotonicNowMs() });
      return (await page.textContent("#status")) === "Live";
    });
    await eventually(async () => (await page.textContent("#rings"))!.startsWith("1 of 1 "));
    await waitForText("#status", "No recent reports. This view may be stale.");
    await waitForText("#rings", "1 of 1 were upwhen last reported");
    expect(await page.textContent("#redis-title")).toBe("In Redis when last read");
    expect(errors).toEqual([]);
    await server.close();
    await waitForText("#status", "Disconnected. Reconnecting…");
  } finally {
    live.end("over");
    await browser.close();
  }
});

/** How long the simulated run has been active. */
const RUN_AGE_MS = 250_000;

/** A message count that exceeds the server's history limit. */
const MESSAGE_COUNT = 200_000;

it(
  "keeps showing the latest events when the server trims its history or restarts",
  LONG,
  async () => {
    const startedAtMs = monotonicNowMs() - RUN_AGE_MS;
    const start = async (port: number): Promise<{ live: LiveRun; server: PageServer }> => {
      const feed = new LiveFeed();
      const live = new LiveRun({
        feed,
        title: "a run",
        names: ["a"],
        startedAtMs,
        metadata: emptyMetadata,
      });
      const server = await serveRun({ live, feed, port, host: "127.0.0.1" });
      return { live, server };
    };
    const first = await start(0);
    const browser = await startChromium();
    try {
      const { page } = await openWatched(browser);
      await page.goto(first.server.url);
      const now = (): Promise<number> =>
        page.evaluate<number>("Number(axis.getAttribute('aria-valuenow'))");
      await eventually(async () => (await now()) > 249);
      await page.evaluate(
        "lowest = Infinity; new MutationObserver(() => lowest = Math.min(lowest, axis.getAttribute('aria-valuenow'))).observe(axis, { attributes: true })",
      );
      const messageIds = Array.from({ length: MESSAGE_COUNT }, (_, i) => `a-${i}`);
      const passages = messageIds.map(() => ({ peer: 1, agoMs: 0, hasUpdate: false }));
      const atMs = monotonicNowMs();
      const sent = { kind: "sent" as const, robot: "a", atMs, messageIds, passages, peers: ["b"] };
      first.live.onEvent({ kind: "started", robot: "a", atMs });
      first.live.onEvent({ ...sent, count: MESSAGE_COUNT });
      // Keep reporting, or a slow machine marks the page as stale before it has drawn the messages.
      const report = { kind: "sent" as const, robot: "a", atMs, count: 0 };
      const timer = setInterval(() => first.live.onEvent(report), 100);
      onTestFinished(() => clearInterval(timer));
      const rings = (): Promise<string | null> => page.textContent("#rings");
      await eventually(async () => /before 2\d\d s was discarded$/.test((await rings())!));
      await eventually(async () => (await rings())!.includes("1 of 1 are up"));
      await page.press("#axis", "Home");
      expect(await now()).toBeGreaterThan(249);
      await page.press("#axis", "End");

      await first.server.close();
      await eventually(async () => (await page.textContent("#status"))!.startsWith("Disconnected"));
      const { server, live } = await start(Number(new URL(first.server.url).port));
      await eventually(
        async () => !(await page.textContent("#status"))!.startsWith("Disconnected"),
      );
      await eventually(async () => !(await rings())!.includes("discarded"));
      await eventually(async () => {
        const behind = "axis.getAttribute('aria-valuemax') - axis.getAttribute('aria-valuenow')";
        return (await page.evaluate<number>(behind)) < 1;
      });
      expect(await page.evaluate("lowest")).toBeGreaterThan(249);
      live.end("over");
      await server.close();
    } finally {
      first.live.end("over");
      await browser.close();
    }
  },
);

it("disconnects while the tab is hidden, and shows an error if the server rejects a reconnect", async () => {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({
    feed,
    title: "a run",
    names: ["a"],
    startedAtMs,
    metadata: emptyMetadata,
  });
  const serve = (port: number): Promise<PageServer> =>
    serveRun({ live, feed, port, host: "0.0.0.0" });
  const server = await serve(0);
  const browser = await startChromium();
  try {
    const { page } = await openWatched(browser);
    await page.goto(server.url);
    await eventually(() => feed.listeners === 1);
    const setHidden = (hidden: boolean): Promise<unknown> =>
      page.evaluate(
        `Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true }); document.dispatchEvent(new Event("visibilitychange"))`,
      );
    await setHidden(true);
    await eventually(() => feed.listeners === 0);
    await setHidden(false);
    await eventually(() => feed.listeners === 1);
    await server.close();
    const next = await serve(Number(new URL(server.url).port));
    const refused = "The server rejected the connection. Open the URL that it printed at startup.";
    await eventually(async () => (await page.textContent("#status")) === refused);
    expect(feed.listeners).toBe(0);
    await next.close();
  } finally {
    live.end("over");
    await browser.close();
  }
});

it("sends one command for a double click and times out an unanswered command", async () => {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({
    feed,
    title: "a run",
    names: ["a"],
    startedAtMs,
    metadata: emptyMetadata,
  });
  const commands: unknown[] = [];
  const execute = (command: unknown): Promise<void> => {
    commands.push(command);
    return commands.length === 1 ? Promise.resolve() : new Promise(() => {});
  };
  const server = await serveRun({ live, feed, port: 0, host: "127.0.0.1", execute });
  const browser = await startChromium();
  try {
    const { page } = await openWatched(browser);
    await page.goto(server.url);
    await eventually(async () => (await page.textContent("#title")) === "a run");
    await page.evaluate("cut.click(); cut.click()");
    await eventually(() => commands.length > 0);
    await page.click("#kill");
    const timeoutMessage = "The server is not responding.";
    await eventually(async () => (await page.textContent("#command-error")) === timeoutMessage);
    expect(commands).toEqual([{ kind: "cut" }, { kind: "kill", robot: "a" }]);
  } finally {
    live.end("over");
    await browser.close();
    await server.close();
  }
});

/** Serves a run whose only robot keeps reporting, and opens its page. */
async function openReportingRun(
  execute: (command: unknown) => Promise<void> = async () => {},
  metadata: LiveRunOptions["metadata"] = emptyMetadata,
) {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs() - 10_000;
  const options = { feed, title: "a run", names: ["a", "b"], startedAtMs, metadata };
  const live = new LiveRun(options);
  live.onEvent({ kind: "started", robot: "a", atMs: startedAtMs });
  const timer = setInterval(() => live.onEvent({ kind: "ticked", robot: "a" }), 100);
  const server = await serveRun({ live, feed, port: 0, host: "127.0.0.1", execute });
  const browser = await startChromium();
  onTestFinished(async () => {
    clearInterval(timer);
    live.end("over");
    await browser.close();
    await server.close();
  });
  const { page } = await openWatched(browser);
  await page.goto(server.url);
  const waitForText = (selector: string, text: RegExp) =>
    eventually(async () => text.test((await page.textContent(selector))!));
  await waitForText("#status", /^Live$/);
  const lagS = () =>
    page.evaluate<number>(
      "axis.getAttribute('aria-valuemax') - axis.getAttribute('aria-valuenow')",
    );
  return { feed, live, page, waitForText, lagS };
}

it("says how far it is behind after a pause or a step back, until the user catches up", async () => {
  const { page, waitForText, lagS } = await openReportingRun();
  const pause = async () => {
    await page.click("#play");
    await waitForText("#status", /^[2-9] s behind$/);
    await page.click("#play");
  };
  for (const leave of [pause, () => page.press("#axis", "Home")]) {
    expect(await page.isVisible("#catch-up")).toBe(false);
    await leave();
    await waitForText("#status", /^\d+ s behind$/);
    // Playback must stay behind while further blocks arrive.
    const endS = async () => Number(await page.getAttribute("#axis", "aria-valuemax"));
    const laterS = (await endS()) + 0.5;
    await eventually(async () => (await endS()) > laterS);
    const statedS = parseInt((await page.textContent("#status"))!);
    expect(Math.abs(statedS - (await lagS()))).toBeLessThan(2);
    await expectAccessible(page);
    await page.press("#catch-up", "Enter");
    await waitForText("#status", /^Live$/);
    expect(await lagS()).toBeLessThanOrEqual(1);
    expect(await page.evaluate("document.activeElement.id")).toBe("play");
  }
});

it("admits that the server is silent, and catches up by itself afterward", async () => {
  const { feed, waitForText, lagS } = await openReportingRun();
  const publish = vi.spyOn(feed, "publish").mockImplementation(() => {});
  await waitForText("#status", /^[3-9] s behind. Waiting for the server…$/);
  publish.mockRestore();
  await waitForText("#status", /^Live$/);
  expect(await lagS()).toBeLessThanOrEqual(1);
});

it("shows the server's values on the sliders, also after it has refused one", async () => {
  const commands: unknown[] = [];
  const { live, page, waitForText } = await openReportingRun(async (command) => {
    commands.push(command);
    throw new UserError("Redis is not responding");
  });
  const rules = [
    { kind: "loss", rate: 0.002 },
    { kind: "duplicate", rate: 0.07, copies: 3 },
    { kind: "delay", delayMs: 300 },
  ];
  live.onEvent({ kind: "planned", robot: "", reason: JSON.stringify({ rules }) });
  await waitForText("#loss-shown", /^0.2%$/);
  const sliders = () =>
    page.evaluate("[loss, duplicate, delayMs].map((e) => [e.value, e.ariaValueText])");
  const stored = [
    ["1", "0.2%"],
    ["7", "7%"],
    ["300", "300 ms"],
  ];
  expect(await sliders()).toEqual(stored);
  await page.fill("#loss", "50");
  await waitForText("#command-error", /Redis is not responding/);
  await waitForText("#loss-shown", /^0.2%$/);
  expect([commands, await sliders()]).toEqual([[{ kind: "loss", value: 0.5 }], stored]);
  expect(await page.innerText("#fault-controls")).toMatch(/Kill a\n[^]*restarts after 30 s/);
});

it("does not offer to kill a robot that has crashed for good", async () => {
  const crashes = [{ survivors: 0, atS: 1 }, { survivors: 1 }];
  const { page } = await openReportingRun(undefined, () => ({ ...emptyMetadata(), crashes }));
  await page.press("#rings canvas", "ArrowDown");
  expect(await page.textContent("#about")).toMatch(/^a has crashed for good/);
  expect(await page.isDisabled("#kill")).toBe(true);
});
