/**
 * Tests the leaderboard page in a real browser: live updates across nodes and warnings about stale
 * data.
 */
import { mkdirSync, rmSync } from "node:fs";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";

import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { send, openCluster, openScores } from "../../support/scores_cluster.ts";
import { ScoresProxy } from "../../support/scores_proxy.ts";
import { LONG } from "../../support/runs.ts";

let browser: Browser;

beforeAll(async () => {
  browser = await startChromium();
});

afterAll(() => browser.close());

/** Waits until the selected element contains `text`. */
async function waitForText(page: Page, selector: string, text: string): Promise<void> {
  await eventually(async () => ((await page.textContent(selector)) ?? "").includes(text));
}

test("shows a score submitted on another node", async () => {
  const [a, b] = await openCluster(2);
  await eventually(async () => (await send(b!, "GET /health")).status === 200);
  const first = await openWatched(browser);
  const second = await openWatched(browser);
  await first.page.goto(a!.url);
  await second.page.goto(b!.url);
  await waitForText(second.page, "#empty", "No scores yet");

  await first.page.fill("#player", "<b>Eve</b>");
  await first.page.fill("#score", "12345");
  await first.page.keyboard.press("Enter");
  await waitForText(second.page, "#players", "1<b>Eve</b>12,345");
  await waitForText(first.page, "#players .me", "<b>Eve</b>");
  await waitForText(second.page, "#nodes", "node1");

  await send(b!, "POST /update?playerId=Ada&score=99999");
  await waitForText(first.page, "#players", "1Ada99,9992<b>Eve</b>12,345");
  await first.page.evaluate("document.activeElement.blur()");
  await first.page.keyboard.press("/");
  await first.page.keyboard.press("x");
  await waitForText(first.page, "#empty", "No players match “x”.");
  await first.page.keyboard.press("Escape");
  await first.page.click("#players tr:nth-child(2) button");
  await waitForText(first.page, "#around[aria-pressed=true]", "Around me");

  await a!.close();
  await waitForText(first.page, "#state", "Disconnected from node1");
  await expectAccessible(first.page);
  // A node that left gracefully is removed from the list.
  await eventually(async () => !(await second.page.textContent("#nodes"))!.includes("node1"));
  expect(await second.page.textContent("#state")).toBe("2 players, live from node2");
  expect(second.errors).toEqual([]);
});

test("prompts for the token after a 401 response", async () => {
  const node = await openScores({ token: "secret" });
  const { page } = await openWatched(browser);
  await page.goto(node.url);
  await page.fill("#player", "Eve");
  await page.fill("#score", "1");
  await page.keyboard.press("Enter");
  await waitForText(page, "#answer", "Token required");
  await page.fill("#token", "secret");
  await page.keyboard.press("Enter");
  await waitForText(page, "#answer", "Eve has 1");
  await waitForText(page, "#players", "Eve");
  expect((await send(node, "GET /players/Eve")).status).toBe(200);
});

test("reopens the event stream after a proxy responds with 502", async () => {
  const node = await openScores();
  const proxy = await ScoresProxy.open((path) => (path === "/events" ? undefined : node));
  const { page } = await openWatched(browser);
  await page.goto(proxy.url);
  await waitForText(page, "#state", "live from node1");
  proxy.route = () => undefined;
  await waitForText(page, "#state", "Disconnected from node1");
  proxy.route = () => node;
  await waitForText(page, "#state", "live from node1");
  await eventually(() => proxy.subscribers > 0);
  expect(proxy.subscribers).toBe(1);
});

test(
  "eventually shows a score when events and queries are routed to different nodes",
  LONG,
  async () => {
    const [a, b] = await openCluster(2);
    const proxy = await ScoresProxy.open((path) => (path === "/events" ? a : b));
    const { page, errors } = await openWatched(browser);
    await page.goto(proxy.url);
    await waitForText(page, "#empty", "No scores yet");
    b!.mesh.partition("all");
    await send(a!, "POST /update?playerId=Eve&score=1");
    await waitForText(page, "#state", "node2 cannot reach any peer");
    b!.mesh.partition([]);
    await waitForText(page, "#players", "Eve");
    expect(errors).toEqual([]);
  },
);

test("CSRF protection works behind a proxy that rewrites the Host header", async () => {
  const proxy = await ScoresProxy.open(() => undefined);
  const node = await openScores({ cors: [new URL(proxy.url).origin] });
  proxy.route = () => node;
  const { page } = await openWatched(browser);
  await page.goto(proxy.url);
  await page.fill("#player", "Eve");
  await page.fill("#score", "1");
  await page.keyboard.press("Enter");
  await waitForText(page, "#players", "Eve");
  await page.goto((await ScoresProxy.open(() => undefined)).url);
  for (const type of ["text/plain", "application/json"]) {
    const options = `{ method: "POST", headers: { "content-type": "${type}" } }`;
    const write = `fetch("${proxy.url}update?playerId=Mallory&score=2", ${options})`;
    expect(await page.evaluate(`${write}.catch(String)`)).toBe("TypeError: Failed to fetch");
  }
  expect((await send(node, "GET /state")).text).not.toContain("Mallory");
});

test(
  "closes the event stream while the tab is hidden and reports request timeouts",
  LONG,
  async () => {
    const node = await openScores();
    const proxy = await ScoresProxy.open(() => node);
    const { page } = await openWatched(browser);
    const setHidden = (isHidden: boolean): Promise<unknown> =>
      page.evaluate(`
      Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));`);
    await page.goto(proxy.url);
    await eventually(() => proxy.subscribers === 1);
    await setHidden(true);
    await eventually(() => proxy.subscribers === 0);
    await send(node, "POST /update?playerId=Eve&score=1");
    await setHidden(false);
    await waitForText(page, "#players", "Eve");
    await eventually(() => proxy.subscribers === 1);

    proxy.route = () => new Promise(() => {});
    await page.fill("#player", "Eve");
    await page.fill("#score", "2");
    await page.keyboard.press("Enter");
    await waitForText(page, "#answer", "No response from the node");
    await waitForText(page, "#state", "Disconnected from node1");
    expect((await send(node, "GET /players/Eve")).text).toContain('"score":1,');
  },
);

test.each([
  { merge: "last", title: "Set a score", answer: "Eve has 50" },
  { merge: "max", title: "Submit a score", answer: "Eve has 1,000" },
  { merge: "sum", title: "Add points", answer: "Eve has 1,050" },
] as const)(
  "shows the correct form title and score with merge rule $merge",
  async ({ merge, title, answer }) => {
    const node = await openScores({ merge });
    await send(node, "POST /update?playerId=Eve&score=1000");
    const { page } = await openWatched(browser);
    await page.goto(node.url);
    expect(await page.textContent("#form h2")).toBe(title);
    await page.fill("#player", "Eve");
    await page.fill("#score", "50");
    // Submit twice to simulate a double click.
    await page.evaluate("for (const form of [0, 1].fill(document.forms[0])) form.requestSubmit()");
    await eventually(async () => (await page.textContent("#answer")) !== "");
    expect(await page.textContent("#answer")).toBe(answer);
  },
);

test("shows and finds the name in a player's metadata, unless it is unsafe to display", async () => {
  const node = await openScores();
  const names = ["<i>Alice</i>", "\u202eboB", 7];
  for (const [i, name] of names.entries()) {
    const body = JSON.stringify({ score: 9 - i, metadata: { name } });
    await send(node, `PUT /players/u${i}`, { body });
  }
  const { page } = await openWatched(browser);
  await page.goto(node.url);
  await waitForText(page, "#players", "u2");
  const buttons = page.locator("#players button");
  expect(await buttons.allTextContents()).toEqual(["<i>Alice</i>", "u1", "u2"]);
  await page.fill("#search", "alice");
  await eventually(async () => (await buttons.count()) === 1);
  expect(await page.textContent("#players small")).toBe("u0");
});

test("shows the players around a clicked name, and leaves the form alone", async () => {
  const node = await openScores();
  for (let i = 0; i < 30; i++) await send(node, `POST /update?playerId=p${i}&score=${i}`);
  const { page } = await openWatched(browser);
  await page.goto(node.url);
  await page.fill("#player", "p29");
  await page.getByRole("button", { name: "p3", exact: true }).click();
  await waitForText(page, "#players .chosen", "p3");
  expect(await page.locator("#players tr").count()).toBe(21);
  expect(await page.inputValue("#player")).toBe("p29");
  expect(await page.locator("[aria-pressed=true]").count()).toBe(0);
  await send(node, "DELETE /players/p3");
  await waitForText(page, "#empty", "p3 no longer has a score.");
  await page.click("#around");
  await waitForText(page, "#players .me", "p29");
});

test("keeps the focus, the selection and the input while the ranks change", async () => {
  const node = await openScores();
  const submit = (id: string, score: number): Promise<unknown> =>
    send(node, `POST /update?playerId=${id}&score=${score}`);
  for (const [i, id] of ["d", "c", "b", "a"].entries()) await submit(id, i);
  const { page } = await openWatched(browser);
  await page.goto(node.url);
  await page.fill("#score", "12");
  await waitForText(page, "#state", "live");
  await page.getByRole("button", { name: "b", exact: true }).focus();
  const steps = [
    ["#players tr:nth-child(2) button", "b", -1, "acdb"],
    ["#players tr:nth-child(3) button", "d", 9, "dacb"],
    ["#players tr:nth-child(2) button", "b", 10, "bdac"],
    ["#nodes li", "e", 11, "ebdac"],
  ] as const;
  const readUse = (): Promise<string[]> =>
    page.evaluate("[document.activeElement.textContent, String(getSelection().getRangeAt(0))]");
  for (const [selector, id, score, order] of steps) {
    await page.evaluate(`{
      const text = document.querySelector("${selector}").firstChild;
      getSelection().setBaseAndExtent(text, 0, text, text.length);
    }`);
    const [, selected] = await readUse();
    await submit(id, score);
    const names = page.locator("#players button");
    await eventually(async () => (await names.allTextContents()).join("") === order);
    await waitForText(page, "#state", `${order.length} players`);
    expect(await readUse()).toEqual(["b", selected]);
  }
  expect(await page.inputValue("#score")).toBe("12");
});

test("shows names whole and in their own direction", async () => {
  const node = await openScores();
  const hebrew = "שלום Bob!";
  const names = [
    hebrew,
    "Bob שלום!",
    `https://example.org/${"a".repeat(100)}`,
    "日本語".repeat(40),
  ];
  for (const name of names)
    await send(node, `POST /update?playerId=${encodeURIComponent(name)}&score=1`);
  const { page } = await openWatched(browser, { viewport: { width: 320, height: 640 } });
  await page.goto(node.url);
  await page.fill("#player", hebrew);
  await page.fill("#score", "5");
  await page.keyboard.press("Enter");
  await waitForText(page, "#players .me", "5");
  await waitForText(page, "#answer", "has 5");
  expect(await page.locator("#players button").allInnerTexts()).toEqual(names);
  expect(await page.locator("#players button:dir(rtl), #answer :dir(rtl)").allInnerTexts()).toEqual(
    [hebrew, hebrew],
  );
  expect(await page.locator("#player:dir(rtl)").count()).toBe(1);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(320);
});

test("says on both nodes that their merge rules differ, until one leaves", async () => {
  const a = await openScores({ id: "a", merge: "sum" });
  const b = await openScores({ id: "b", peers: [new URL(a.url).host] });
  const { page } = await openWatched(browser);
  await page.goto(b.url);
  await waitForText(page, "#state", "b cannot share scores with a: --merge differs; try another");
  await expectAccessible(page);
  await page.goto(a.url);
  await waitForText(page, "#state", "a cannot share scores with b: --merge differs");
  expect(await page.textContent("#nodes .failed")).toBe("buses --merge last, not sum");
  await b.close();
  await waitForText(page, "#state", "live from a");
});

test("does not claim to be live while one of its peers is unreachable", async () => {
  const [a, , c] = await openCluster(3);
  const { page } = await openWatched(browser);
  await page.goto(a!.url);
  await waitForText(page, "#nodes", "node3");
  c!.mesh.partition("all");
  await waitForText(page, "#state", "node1 cannot reach node3: scores may be stale");
  expect(await page.textContent("#nodes .failed")).toMatch(/^node3/);
});

test("the widest score and a whole long name fit in a 320-pixel viewport", async () => {
  const node = await openScores();
  await send(node, "POST /update?playerId=Eve&score=-9007199254740991");
  await send(node, "POST /update?playerId=550e8400-e29b-41d4-a716-446655440000&score=1");
  const { page } = await openWatched(browser, { viewport: { width: 320, height: 640 } });
  await page.goto(node.url);
  await page.fill("#player", "Eve");
  await waitForText(page, "#players .me", "Eve");
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(320);
  const clipped = `[...document.querySelectorAll("#players button")].filter((name) => name.scrollWidth > name.clientWidth).length`;
  expect(await page.evaluate(clipped)).toBe(0);
  await expectAccessible(page);
  await expectFitsWithWideFont(page);
});

test("removes a stopped peer from the list and reports a local disk failure", LONG, async () => {
  const dir = tempDirectory();
  const a = await openScores({ dir });
  const peers = [new URL(a.url).host];
  const b = await openScores({ id: "node2", dir: tempDirectory(), peers });
  const { page } = await openWatched(browser);
  await page.goto(a.url);
  await waitForText(page, "#nodes", "node2");
  await b.close();
  await eventually(async () => !(await page.textContent("#nodes"))!.includes("node2"));
  expect(await page.textContent("#state")).toBe("0 players, live from node1");
  rmSync(dir, { recursive: true });
  await send(a, "POST /update?playerId=Eve&score=1");
  await waitForText(page, "#state", "node1 is failing");
  mkdirSync(dir);
  await waitForText(page, "#state", "live from node1");
});
