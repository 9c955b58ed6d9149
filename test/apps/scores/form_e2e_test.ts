/** Tests in a real browser that each Save is one update, also on a slow or failing network. */
import type { Browser, Page, Route } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";

import type { ScoreRule } from "../../../apps/scores/core/shared_scores.ts";
import { startChromium } from "../../../tools/chromium.ts";
import { expectAccessible } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { openScores, send } from "../../support/scores_cluster.ts";

let browser: Browser;
beforeAll(async () => void (browser = await startChromium()));
afterAll(() => browser.close());

/** Opens the page of a new node. Its updates wait in `held` until the test lets them continue. */
async function openForm(merge: ScoreRule): Promise<{ page: Page; held: Route[] }> {
  const node = await openScores({ merge });
  const page = await browser.newPage();
  const held: Route[] = [];
  await page.route(/update/, (route) => void held.push(route));
  await page.goto(node.url);
  return { page, held };
}

async function next(held: Route[]): Promise<Route> {
  await eventually(() => held.length > 0);
  return held.shift()!;
}

async function enter(page: Page, player: string, score: string): Promise<void> {
  await page.fill("#player", player);
  await page.fill("#score", score);
}

async function save(page: Page, player: string, score: string): Promise<void> {
  await enter(page, player, score);
  await page.click("#form > button");
}

async function waitForText(page: Page, selector: string, text: string): Promise<void> {
  await expect.poll(() => page.textContent(selector), { timeout: 10_000 }).toContain(text);
}

test.each([
  ["a double click", "continue", "Eve has 10"],
  ["a double click", "abort", "No response"],
  ["a held Enter key", "continue", "Eve has 10"],
  ["a held Enter key", "abort", "No response"],
] as const)("%s sends one update if it can %s at once", async (gesture, action, answer) => {
  const { page, held } = await openForm("sum");
  await enter(page, "Eve", "10");
  await page.hover("#form > button");
  const press = async (clickCount: number): Promise<void> => {
    if (gesture === "a held Enter key") return page.keyboard.down("Enter");
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
  };
  await press(1);
  await (await next(held))[action]();
  await waitForText(page, "#answer", answer);
  await press(2);
  expect(await page.textContent("#answer")).toContain(answer);
  expect(await page.locator("#unconfirmed li").count()).toBe(0);
  expect(await page.inputValue("#score")).toBe(action === "abort" ? "10" : "");
});

test("sends every Save during a slow request, each player's in order, and keeps the input", async () => {
  const { page, held } = await openForm("last");
  await save(page, "Eve", "1");
  const slow = await next(held);
  await save(page, "Eve", "2");
  await save(page, "Bob", "3");
  await enter(page, "Ada", "4");
  await (await next(held)).continue();
  await waitForText(page, "#answer", "Bob has 3");
  expect(await page.textContent("#unconfirmed")).toBe("1 for Eve: saving…2 for Eve: saving…");
  await slow.continue();
  await (await next(held)).continue();
  await waitForText(page, "#players", "1Bob32Eve2");
  expect([await page.inputValue("#player"), await page.inputValue("#score")]).toEqual(["Ada", "4"]);
});

test("lists a Save that fails after the user has moved on, until it is retried", async () => {
  const { page, held } = await openForm("sum");
  for (const score of ["1", "20", "300"]) await save(page, "Eve", score);
  await page.fill("#score", "4000");
  await (await next(held)).abort();
  await (await next(held)).fulfill({ status: 429, json: { error: "rate limit exceeded" } });
  await (await next(held)).continue();
  await waitForText(page, "#answer", "Eve has 300");
  expect(await page.textContent("#unconfirmed")).toMatch(
    /^1 for Eve: No response.*20 for Eve: Not saved. Too many/,
  );
  await expectAccessible(page);
  await page.getByText("Dismiss").first().dblclick();
  await page.getByText("Retry").dblclick();
  await (await next(held)).continue();
  await waitForText(page, "#answer", "Eve has 320");
  expect(await page.textContent("#unconfirmed")).toBe("");
  expect(await page.inputValue("#score")).toBe("4000");
});

test("saves each spelling of a safe integer, and explains why it refuses other numbers", async () => {
  const { page } = await openForm("last");
  await page.unrouteAll();
  const saved = {
    "1e3": "1,000",
    "1E+3": "1,000",
    "5.0": "5",
    "-0": "0",
    "1500e-2": "15",
    ".5e1": "5",
    "00000000000000000007": "7",
    "-9007199254740991": "-9,007,199,254,740,991",
  };
  for (const [text, score] of Object.entries(saved)) {
    await save(page, "Eve", text);
    await waitForText(page, "#answer", "Eve has");
    expect(await page.textContent("#answer"), text).toBe(`Eve has ${score}`);
  }
  for (const text of ["9007199254740993", "1e21", "1.00000000000000000001", "1e-400"]) {
    await save(page, "Eve", text);
    expect(await page.textContent("#answer"), text).toMatch(/^Enter a whole number from -9,007/);
    expect(await page.inputValue("#score")).toBe(text);
  }
});

test("explains an invalid name in its own words, until the name is edited", async () => {
  const { page, held } = await openForm("last");
  for (const [name, error] of [
    ["x".repeat(129), "Enter a name of at most 128 characters."],
    ["al\u200bice", "Enter a name without invisible characters."],
    ["..", "Enter a name that is more than one or two dots."],
    [" ", "Enter a name."],
  ] as const) {
    await save(page, name, "1");
    expect(await page.textContent("#answer")).toBe(error);
    expect(await page.inputValue("#player")).toBe(name);
  }
  await page.fill("#player", "alice");
  expect([await page.textContent("#answer"), held]).toEqual(["", []]);
});

test("explains the node's refusals, and drops a total once it has changed", async () => {
  const node = await openScores({ merge: "sum", playersMax: 1 });
  const page = await browser.newPage();
  await page.goto(node.url);
  await save(page, "Jose\u0301", "500");
  await waitForText(page, "#answer", "Jos\u00e9 has 500");
  await waitForText(page, "#players .me", "500");
  await send(node, "POST /update?playerId=Jos\u00e9&score=400");
  await waitForText(page, "#answer", "Saved.");
  expect(await page.textContent("#answer")).not.toContain("500");
  await save(page, "Jos\u00e9", String(Number.MAX_SAFE_INTEGER));
  await waitForText(page, "#answer", "Not saved. The total must be from -9,007");
  await save(page, "Bob", "1");
  await waitForText(page, "#answer", "Not saved. The leaderboard has no room");
});

test("follows the rule of a restarted node, and saves no score that was entered under another", async () => {
  let node = await openScores({ merge: "sum" });
  const restart = async (merge: ScoreRule): Promise<void> => {
    await node.close();
    node = await openScores({ merge, port: Number(new URL(node.url).port) });
  };
  const page = await browser.newPage();
  await page.goto(node.url);
  const expectRefusal = async (effect: string): Promise<void> => {
    await page.click("#form > button");
    await waitForText(page, "#answer", `Not saved. The rule has changed: Save now ${effect}.`);
    expect((await send(node, "GET /state")).text).toBe("{}\n");
  };

  await enter(page, "Eve", "10");
  await restart("last");
  await waitForText(page, "#form h2", "Set a score");
  await expectRefusal("replaces the score");
  await page.click("#form > button");
  await waitForText(page, "#players", "Eve10");

  // Without its health checks, the page learns of the rule only from the refusal.
  await page.route(/health/, (route) => route.abort());
  await restart("sum");
  await enter(page, "Eve", "20");
  await expectRefusal("adds points");
  const labels = page.locator("#form h2, .controls a, #score-label");
  expect(await labels.allTextContents()).toEqual(["Add points", "Add points", "Points"]);
});
