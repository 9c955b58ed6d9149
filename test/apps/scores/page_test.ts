/**
 * Goal: the leaderboard lives in a real browser: what is set at one node shows at another, and whoever looks at old
 * scores is told so.
 */
import { mkdirSync, rmSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";

import { type Chromium, openWatched, type Page, startChromium } from "../../../tools/chromium.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { ask, openCluster, openScores } from "../../support/scores_cluster.ts";
import { ScoresProxy } from "../../support/scores_proxy.ts";

let browser: Chromium;

beforeAll(async () => {
  browser = await startChromium();
});

afterAll(() => browser.close());

/** Waits until a part of the page says this. */
async function shows(page: Page, selector: string, text: string): Promise<void> {
  await eventually(async () => ((await page.textContent(selector)) ?? "").includes(text));
}

test("a score that is set in one page shows in that of another node", async () => {
  const [a, b] = await openCluster(2);
  const first = await openWatched(browser);
  const second = await openWatched(browser);
  await first.page.goto(a!.url);
  await second.page.goto(b!.url);
  await shows(second.page, "#nobody", "Nobody has a score yet");

  await first.page.fill("#player", "<b>Eve</b>");
  await first.page.fill("#score", "12345");
  await first.page.keyboard.press("Enter");
  await shows(second.page, "#players", "1<b>Eve</b>12,345");
  await shows(first.page, "#players .me", "<b>Eve</b>");
  await shows(second.page, "#nodes", "node1");

  await ask(b!, "POST /update?playerId=Ada&score=99999");
  await shows(first.page, "#players", "1Ada99,9992<b>Eve</b>12,345");
  await first.page.evaluate("document.activeElement.blur()");
  await first.page.keyboard.press("/");
  await first.page.keyboard.press("x");
  await shows(first.page, "#nobody", "There is no “x” in any name.");
  await first.page.keyboard.press("Escape");
  await first.page.click("#players tr:nth-child(2) button");
  await shows(first.page, "#around[aria-pressed=true]", "Around me");

  await a!.close();
  await shows(first.page, "#state", "Disconnected from node1");
  // It said goodbye, so nobody misses it.
  await eventually(async () => !(await second.page.textContent("#nodes"))!.includes("node1"));
  expect(await second.page.textContent("#state")).toBe("2 players, live from node2");
  expect(second.errors).toEqual([]);
});

test("a page asks for the token once it is needed", async () => {
  const node = await openScores({ token: "secret" });
  const { page } = await openWatched(browser);
  await page.goto(node.url);
  await page.fill("#player", "Eve");
  await page.fill("#score", "1");
  await page.keyboard.press("Enter");
  await shows(page, "#answer", "This needs the token");
  await page.fill("#token", "secret");
  await page.keyboard.press("Enter");
  await shows(page, "#answer", "Eve has 1");
  await shows(page, "#players", "Eve");
  expect((await ask(node, "GET /players/Eve")).status).toBe(200);
});

test("a page hears events again after a proxy has said that the node is away", async () => {
  const node = await openScores();
  const proxy = await ScoresProxy.open((path) => (path === "/events" ? undefined : node));
  const { page } = await openWatched(browser);
  await page.goto(proxy.url);
  await shows(page, "#state", "live from node1");
  proxy.route = () => undefined;
  await shows(page, "#state", "Disconnected from node1");
  proxy.route = () => node;
  await shows(page, "#state", "live from node1");
  await eventually(() => proxy.readers > 0);
  expect(proxy.readers).toBe(1);
});

test("a page shows a score that the node which answers had not heard yet when the event came", async () => {
  const [a, b] = await openCluster(2);
  const proxy = await ScoresProxy.open((path) => (path === "/events" ? a : b));
  const { page, errors } = await openWatched(browser);
  await page.goto(proxy.url);
  await shows(page, "#nobody", "Nobody has a score yet");
  b!.mesh.cutOff("everybody");
  await ask(a!, "POST /update?playerId=Eve&score=1");
  await shows(page, "#state", "node2 hears no other node");
  b!.mesh.cutOff([]);
  await shows(page, "#players", "Eve");
  expect(errors).toEqual([]);
});

test("a page writes behind a proxy that changes Host, and pages of other sites do not", async () => {
  const node = await openScores();
  const proxy = await ScoresProxy.open(() => node);
  const { page } = await openWatched(browser);
  await page.goto(proxy.url);
  await page.fill("#player", "Eve");
  await page.fill("#score", "1");
  await page.keyboard.press("Enter");
  await shows(page, "#players", "Eve");
  await page.goto((await ScoresProxy.open(() => undefined)).url);
  for (const type of ["text/plain", "application/json"]) {
    const options = `{ method: "POST", headers: { "content-type": "${type}" } }`;
    const write = `fetch("${proxy.url}update?playerId=Mallory&score=2", ${options})`;
    expect(await page.evaluate(`${write}.catch(String)`)).toBe("TypeError: Failed to fetch");
  }
  expect((await ask(node, "GET /state")).text).not.toContain("Mallory");
});

test("a page that nobody sees holds no connection, and says when the node does not answer", async () => {
  const node = await openScores();
  const proxy = await ScoresProxy.open(() => node);
  const { page } = await openWatched(browser);
  const setHidden = (isHidden: boolean): Promise<unknown> =>
    page.evaluate(`
      Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));`);
  await page.goto(proxy.url);
  await eventually(() => proxy.readers === 1);
  await setHidden(true);
  await eventually(() => proxy.readers === 0);
  await ask(node, "POST /update?playerId=Eve&score=1");
  await setHidden(false);
  await shows(page, "#players", "Eve");
  await eventually(() => proxy.readers === 1);

  proxy.route = () => new Promise(() => {});
  await page.fill("#player", "Eve");
  await page.fill("#score", "2");
  await page.keyboard.press("Enter");
  await shows(page, "#answer", "The node does not answer");
  await shows(page, "#state", "Disconnected from node1");
  expect((await ask(node, "GET /players/Eve")).text).toContain('"score":1,');
});

test.each([
  { merge: "last", title: "Set a score", answer: "Eve has 50" },
  { merge: "max", title: "Send a score", answer: "Eve has 1,000" },
  { merge: "sum", title: "Add points", answer: "Eve has 1,050" },
] as const)("the form says what $merge makes of a score", async ({ merge, title, answer }) => {
  const node = await openScores({ merge });
  await ask(node, "POST /update?playerId=Eve&score=1000");
  const { page } = await openWatched(browser);
  await page.goto(node.url);
  expect(await page.textContent("#form h2")).toBe(title);
  await page.fill("#player", "Eve");
  await page.fill("#score", "50");
  // Twice, as impatient people do.
  await page.evaluate("for (const form of [0, 1].fill(document.forms[0])) form.requestSubmit()");
  await eventually(async () => (await page.textContent("#answer")) !== "");
  expect(await page.textContent("#answer")).toBe(answer);
});

test("the largest score fits on the smallest phone", async () => {
  const node = await openScores();
  await ask(node, "POST /update?playerId=Eve&score=-9007199254740991");
  const { page } = await openWatched(browser, { viewport: { width: 320, height: 640 } });
  await page.goto(node.url);
  await page.fill("#player", "Eve");
  await shows(page, "#players .me", "Eve");
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(320);
});

test("a page does not miss a node that was stopped, and says when its own has no disk any more", async () => {
  const dir = tempDirectory();
  const a = await openScores({ dir });
  const peers = [new URL(a.url).host];
  const b = await openScores({ id: "node2", dir: tempDirectory(), peers });
  const { page } = await openWatched(browser);
  await page.goto(a.url);
  await shows(page, "#nodes", "node2");
  await b.close();
  await eventually(async () => !(await page.textContent("#nodes"))!.includes("node2"));
  expect(await page.textContent("#state")).toBe("0 players, live from node1");
  rmSync(dir, { recursive: true });
  await ask(a, "POST /update?playerId=Eve&score=1");
  await shows(page, "#state", "node1 is failing");
  mkdirSync(dir);
  await shows(page, "#state", "live from node1");
});
