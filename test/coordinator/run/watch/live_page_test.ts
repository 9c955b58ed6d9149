/**
 * Goal: whoever looks at a run that goes on is told when there is nothing to see, and why.
 */
import { expect, it } from "vitest";

import { LiveFeed } from "../../../../coordinator/ui/web/live_feed.ts";
import { LiveRun } from "../../../../coordinator/run/watch/live_run.ts";
import { serveRun } from "../../../../coordinator/run/watch/live_page.ts";
import type { PageServer } from "../../../../coordinator/ui/web/http_server.ts";
import { openWatched, startChromium } from "../../../../tools/chromium.ts";
import { monotonicNowMs } from "../../../../robots/platform/clock.ts";
import { eventually } from "../../../support/eventually.ts";

function noFacts(): { endS: number; services: []; faults: [] } {
  return { endS: 0, services: [], faults: [] };
}

it("says when nobody has begun, when nobody reports any more, and when the server is gone", async () => {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({ feed, title: "a mesh", names: [], startedAtMs, facts: noFacts });
  const server = await serveRun({ live, feed, shows: {}, port: 0, host: "127.0.0.1" });
  const browser = await startChromium();
  try {
    const { page, errors } = await openWatched(browser);
    await page.goto(server.url);
    const says = (selector: string, text: string): Promise<unknown> =>
      eventually(async () => (await page.textContent(selector)) === text);
    await says("#rings", "Nobody has been heard of yet");
    await page.click("#rings canvas");
    await says("#status", "Waiting for somebody to begin…");
    live.heard({ kind: "started", robot: "a", atMs: monotonicNowMs() });
    await says("#status", "Live");
    await says("#rings", "1 of 1 are up");
    await says("#status", "Nobody reports: what is here may be old.");
    expect(errors).toEqual([]);
    await server.close();
    await says("#status", "Disconnected: nothing new comes. Trying again…");
  } finally {
    live.end("over");
    await browser.close();
  }
});

/** How far a run has come that began so long ago. */
const LONG_MS = 250_000;

/** More than are kept. */
const MANY = 200_000;

it("stays at the present when the server forgets, and when it begins anew", async () => {
  const startedAtMs = monotonicNowMs() - LONG_MS;
  const begin = async (port: number): Promise<{ live: LiveRun; server: PageServer }> => {
    const feed = new LiveFeed();
    const live = new LiveRun({ feed, title: "a run", names: ["a"], startedAtMs, facts: noFacts });
    const server = await serveRun({ live, feed, shows: {}, port, host: "127.0.0.1" });
    return { live, server };
  };
  const first = await begin(0);
  const browser = await startChromium();
  try {
    const { page } = await openWatched(browser);
    await page.goto(first.server.url);
    const now = (): Promise<number> =>
      page.evaluate("Number(axis.getAttribute('aria-valuenow'))") as Promise<number>;
    await eventually(async () => (await now()) > 249);
    await page.evaluate(
      "lowest = Infinity; new MutationObserver(() => lowest = Math.min(lowest, axis.getAttribute('aria-valuenow'))).observe(axis, { attributes: true })",
    );
    const messageIds = Array.from({ length: MANY }, (_, i) => `a-${i}`);
    const passages = messageIds.map(() => ({ peer: 1, agoMs: 0, hasUpdate: false }));
    const atMs = monotonicNowMs();
    const sent = { kind: "sent" as const, robot: "a", atMs, messageIds, passages, peers: ["b"] };
    first.live.heard({ kind: "started", robot: "a", atMs });
    first.live.heard({ ...sent, count: MANY });
    const rings = (): Promise<string | null> => page.textContent("#rings");
    await eventually(async () => /before 2\d\d s is forgotten$/.test((await rings())!));
    expect(await rings()).toContain("1 of 1 are up");
    await page.keyboard.press("Home");
    expect(await now()).toBeGreaterThan(249);
    await page.keyboard.press("End");

    await first.server.close();
    await eventually(async () => (await page.textContent("#status"))!.startsWith("Disconnected"));
    const { server, live } = await begin(Number(new URL(first.server.url).port));
    await eventually(async () => !(await page.textContent("#status"))!.startsWith("Disconnected"));
    await eventually(async () => {
      const behind = "axis.getAttribute('aria-valuemax') - axis.getAttribute('aria-valuenow')";
      return ((await page.evaluate(behind)) as number) < 1;
    });
    expect(await rings()).not.toContain("forgotten");
    expect(await page.evaluate("lowest")).toBeGreaterThan(249);
    live.end("over");
    await server.close();
  } finally {
    first.live.end("over");
    await browser.close();
  }
});

it("hangs up while nobody sees it, and says when it is refused", async () => {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({ feed, title: "a run", names: ["a"], startedAtMs, facts: noFacts });
  const serve = (port: number): Promise<PageServer> =>
    serveRun({ live, feed, shows: {}, port, host: "0.0.0.0" });
  const server = await serve(0);
  const browser = await startChromium();
  try {
    const { page } = await openWatched(browser);
    await page.goto(server.url.replace("0.0.0.0", "127.0.0.1"));
    await eventually(() => feed.listeners === 1);
    const turn = (hidden: boolean): Promise<unknown> =>
      page.evaluate(
        `Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true }); document.dispatchEvent(new Event("visibilitychange"))`,
      );
    await turn(true);
    await eventually(() => feed.listeners === 0);
    await turn(false);
    await eventually(() => feed.listeners === 1);
    await server.close();
    const next = await serve(Number(new URL(server.url).port));
    const refused = "The server refuses this page: open the address that it prints now.";
    await eventually(async () => (await page.textContent("#status")) === refused);
    expect(feed.listeners).toBe(0);
    await next.close();
  } finally {
    live.end("over");
    await browser.close();
  }
});

it("takes a double click for one, and gives up what is not answered", async () => {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({ feed, title: "a run", names: ["a"], startedAtMs, facts: noFacts });
  const orders: unknown[] = [];
  const obey = (order: unknown): Promise<void> => {
    orders.push(order);
    return orders.length === 1 ? Promise.resolve() : new Promise(() => {});
  };
  const server = await serveRun({ live, feed, shows: {}, port: 0, host: "127.0.0.1", obey });
  const browser = await startChromium();
  try {
    const { page } = await openWatched(browser);
    await page.goto(server.url);
    await eventually(async () => (await page.textContent("#title")) === "a run");
    await page.evaluate("cut.click(); cut.click()");
    await eventually(() => orders.length > 0);
    await page.click("#kill");
    const refusal = "The server does not answer.";
    await eventually(async () => (await page.textContent("#refusal")) === refusal);
    expect(orders).toEqual([{ kind: "cut" }, { kind: "kill", robot: "a" }]);
  } finally {
    live.end("over");
    await browser.close();
    await server.close();
  }
});
