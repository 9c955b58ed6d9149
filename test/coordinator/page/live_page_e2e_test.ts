/** Tests the live page's status messages, reconnection and controls in a browser. */
import { expect, it, onTestFinished } from "vitest";

import { LiveFeed } from "../../../ui/web/live_feed.ts";
import { LiveRun } from "../../../coordinator/page/live_run.ts";
import { serveRun } from "../../../coordinator/page/live_page.ts";
import type { PageServer } from "../../../ui/web/http_server.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/runs.ts";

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
