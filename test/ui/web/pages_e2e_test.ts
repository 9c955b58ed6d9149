/** Tests in a browser that pages stay readable and that their headlines match their details. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";

import { serveChat } from "../../../apps/chat/chat_page.ts";
import type { ChatEvent } from "../../../apps/chat/core/event.ts";
import { type ChatView, type Presence, type Row, viewOf } from "../../../apps/chat/core/view.ts";
import { serveStore } from "../../../workbench/maelstrom/page/store_server.ts";
import { openStore } from "../../../workbench/maelstrom/store.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { createParticipant } from "../../support/simulated_chat.ts";

const LISTEN = { port: 0, host: "127.0.0.1" };
const PHONE = { width: 375, height: 812 };

let browser: Browser;
beforeAll(async () => void (browser = await startChromium()));
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
afterAll(() => browser.close());

async function waitForText(page: Page, selector: string, text: string): Promise<void> {
  await eventually(async () => (await page.textContent(selector))!.includes(text));
}

test("the results index gives each verdict its own color and symbol, and has no dead link", async () => {
  const dir = tempDirectory();
  const results = [{ "valid?": true }, { "valid?": true, warning: "why" }, { "valid?": false }];
  for (const [i, result] of [...results, { "valid?": "unknown" }, undefined].entries()) {
    const run = await openStore(dir, { workload: "echo", seed: `${i}` }, new Date(i));
    if (result === undefined) continue;
    await run.write("results.json", JSON.stringify(result));
    await run.write("results.html", "");
  }
  const server = await serveStore(dir, LISTEN);
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser, { viewport: PHONE });
  await page.goto(server.url);
  const badges = await page.evaluate<[color: string, symbol: string, href: string][]>(
    `[...document.querySelectorAll("tbody .badge")].map((badge) =>
      [getComputedStyle(badge).color, getComputedStyle(badge, "::before").content, badge.href])`,
  );
  expect(new Set(badges.map(([color]) => color)).size).toBe(5);
  expect(new Set(badges.map(([, symbol]) => symbol)).size).toBe(5);
  for (const [, , href] of badges) expect((await fetch(href)).status).toBe(200);
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
  await page.selectOption("[name=verdict]", "invalid");
  await page.click("form button");
  await page.getByText("1 of 5 runs").waitFor();
  expect(errors).toEqual([]);
});

/** Returns a settled chat of 20 participants, one of whom lacks the first message. */
function crowdedChat(messageCount: number): ChatView {
  const participants = Array.from({ length: 20 }, (_, i): Presence => {
    const missing = i === 6 ? [{ author: "a", from: 1, to: 1 }] : [];
    return { id: `${i}`, label: `user${i + 1}`, status: "online", missing, unreported: missing };
  });
  const rows = Array.from({ length: messageCount }, (_, i): Row => {
    const header = { author: "a", seq: i + 1, seen: {}, orderMs: i, wallMs: i, signature: "" };
    const event = { kind: "message", ...header, text: `message ${i + 1}` } as const;
    return { kind: "event", label: "user1", event, isStable: true };
  });
  return { participants, rows, missing: 0, uncertainty: undefined, isStable: true };
}

test("the chat observer fits 20 participants, keeps unchanged rows and names who is behind", async () => {
  let view = crowdedChat(5);
  const server = await serveChat({ view: () => view }, LISTEN);
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(server.url);
  await waitForText(page, "#timelines", "message 5");
  expect(await page.textContent("#summary")).toBe("incomplete: user7 is missing messages");
  expect(await page.locator("th.delivery").count()).toBe(20);
  await page.evaluate(`void (window.cells = [...document.querySelectorAll("td")])`);
  view = crowdedChat(6);
  await waitForText(page, "#timelines", "message 6");
  expect(await page.evaluate("cells.every((cell) => cell.isConnected)")).toBe(true);
  const expectReadable = async (): Promise<void> => {
    expect(await page.evaluate("transcript.scrollWidth <= transcript.clientWidth")).toBe(true);
    const box = await page.getByText("message 6").boundingBox();
    expect(box!.width).toBeGreaterThan(160);
    await expectAccessible(page);
    await expectFitsWithWideFont(page);
  };
  await expectReadable();
  const label = "Maximiliane von Hohenberg#0123456789ab";
  const participants = view.participants.map((each): Presence =>
    each.id === "6" ? { ...each, label, status: "unreachable" } : each,
  );
  view = { ...view, participants };
  const state = (await page.getByText("unreachable, missing 1").boundingBox())!;
  const head = (await page.locator("thead").boundingBox())!;
  expect(state.y).toBeGreaterThanOrEqual(head.y);
  await page.setViewportSize(PHONE);
  await waitForText(page, "#timelines", "message 119/20");
  await expectReadable();
  view = { ...view, participants: [], rows: [] };
  await waitForText(page, "#summary", "no participants yet");
  expect(errors).toEqual([]);
});

test("the chat observer keeps presence and deliveries current while the reader has scrolled up", async () => {
  let view = crowdedChat(200);
  const server = await serveChat({ view: () => view }, LISTEN);
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(server.url);
  await waitForText(page, "#timelines", "message 200");
  await page.evaluate("transcript.scrollTop = 1000");
  await page.locator("#latest").waitFor();
  const cell = page.getByText("message 40", { exact: true });
  const { y } = (await cell.boundingBox())!;
  const deliveries = (text: string): Promise<(string | null)[]> =>
    page
      .locator("tr", { has: page.getByText(text, { exact: true }) })
      .locator(".delivery")
      .evaluateAll((cells) => cells.map((each) => each.getAttribute("aria-label")));

  // All but user7 and user8 leave, a newcomer joins, and the first row drops out of the server's 200.
  const { participants, ...rest } = crowdedChat(201);
  const missing = [{ author: "a", from: 2, to: 2 }];
  view = {
    ...rest,
    participants: [
      ...participants.map((each): Presence =>
        ["6", "7"].includes(each.id) ? each : { ...each, status: "away" },
      ),
      { id: "new", label: "ann", status: "online", missing, unreported: missing },
    ],
  };
  await waitForText(page, "thead", "Messageannmissing 1user7missing 1user8online");
  expect(await deliveries("message 1")).toEqual(["unknown", "unknown", "received"]);
  expect(await deliveries("message 2")).toEqual(["missing", "received", "received"]);
  expect(await page.textContent("tbody")).not.toContain("message 201");
  expect((await cell.boundingBox())!.y).toBeCloseTo(y, -1);
  expect(errors).toEqual([]);
});

test("the chat observer shows a message as received only once the participant reports it", async () => {
  const sent: ChatEvent[] = [];
  const ann = createParticipant("ann", sent);
  const bob = createParticipant("bob", sent);
  const observer = createParticipant("observer", sent);
  const view = (options = {}): ChatView =>
    viewOf(observer.conversation, { ...options, nowMs: 0, isAlive: () => true });
  const server = await serveChat({ view }, LISTEN);
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(server.url);
  const deliveryToBob = (hasText: string): Promise<string | null> =>
    page.locator("tr", { hasText }).locator("td").last().getAttribute("aria-label");
  const say = (text: string): void => {
    ann.execute({ kind: "say", text });
    for (const event of sent) observer.receive(event);
  };

  ann.execute({ kind: "join", name: "ann" });
  bob.execute({ kind: "join", name: "bob" });
  observer.receiveProbePayload("bob", bob.probePayload);
  say("after the report");
  expect(await deliveryToBob("after the report")).toBe("unknown");

  observer.receiveProbePayload("bob", bob.probePayload);
  await eventually(async () => (await deliveryToBob("after the report")) === "missing");

  for (const event of sent) bob.receive(event);
  observer.receiveProbePayload("bob", bob.probePayload);
  say("unreported");
  expect(await deliveryToBob("unreported")).toBe("unknown");
  expect(await deliveryToBob("after the report")).toBe("received");

  await page.setViewportSize(PHONE);
  observer.receiveProbePayload("ann", ann.probePayload);
  await waitForText(page, "#timelines", "unreported≥1/2");
  bob.execute({ kind: "leave" });
  say("after leaving");
  await waitForText(page, "#timelines", "after leaving1/1");
  expect(await page.textContent("#roster")).not.toContain("bob");
  ann.execute({ kind: "leave" });
  observer.receive(sent.at(-1)!);
  await waitForText(page, "#summary", "everyone has left");
  expect(errors).toEqual([]);
});
