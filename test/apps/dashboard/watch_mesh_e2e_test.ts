/** Tests the mesh dashboard in a browser. */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";

import { watchMesh } from "../../../apps/dashboard/watch_mesh.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { expectAccessible, expectFitsWithWideFont } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";

const LISTEN = { port: 0, host: "127.0.0.1" };

let browser: Browser;
beforeAll(async () => void (browser = await startChromium()));
afterAll(() => browser.close());

async function waitForText(page: Page, selector: string, pattern: RegExp): Promise<void> {
  await eventually(async () => pattern.test((await page.textContent(selector))!));
}

it("shows every node on a phone, exports its metrics, draws a partition, and withdraws the verdict when disconnected", async () => {
  const a = await Mesh.open({ id: "a" });
  onTestFinished(() => a.close());
  const peers = [a.status().address];
  const b = await Mesh.open({ id: "b", peers });
  onTestFinished(() => b.close());
  a.set("message", "hello");
  const { page, errors } = await openWatched(browser, { viewport: { width: 390, height: 800 } });
  const server = await watchMesh({ ...LISTEN, connection: { peers } });
  try {
    await page.goto(server.url);
    await waitForText(page, "#agreement", /^Replicas agree 2 of 2/);
    await waitForText(page, "#rings", /of 2 are up/);
    expect(await page.locator("#nodes tbody th").count()).toBe(2);
    expect(await page.innerText("main")).not.toContain("robot");
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
    expect(await fetch(new URL("events", server.url))).toMatchObject({ status: 403 });
    const scrape = async (): Promise<string> =>
      (await fetch(new URL("metrics", server.url))).text();
    await eventually(async () => (await scrape()).includes('\nhearsay_mesh_keys{node="b"} 1\n'));
    expect(await scrape()).not.toMatch(/^hearsay_(?!mesh_)/m);
    b.partition(["a"]);
    // Otherwise closing `a` would wait for `b` to take its write.
    onTestFinished(() => a.partition(["b"]));
    await waitForText(page, "#sides", /a\s*partition[^]*b/);
    expect(await page.textContent("#agreement")).toContain("partitioned");
    await expectAccessible(page);
    await expectFitsWithWideFont(page);
    expect(errors).toEqual([]);
  } finally {
    await server.close();
  }
  await waitForText(page, "#agreement", /^Agreement unknown/);
  await waitForText(page, "#rings", /were up/);
});

it("shows why it cannot connect to a mesh with another cluster name", async () => {
  const mesh = await Mesh.open({ cluster: "production" });
  onTestFinished(() => mesh.close());
  const server = await watchMesh({ ...LISTEN, connection: { peers: [mesh.status().address] } });
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(server.url);
  await waitForText(page, "#agreement", /^Cannot connect .*cluster/);
  expect(await page.textContent("#status")).toBe("");
  expect(await page.isVisible("#nodes-heading")).toBe(false);
  expect(errors).toEqual([]);
});

it("names a stopped node but no visitor, and counts only the members of each moment in the replay", async () => {
  const a = await Mesh.open({ id: "a" });
  onTestFinished(() => a.close());
  const peers = [a.status().address];
  const server = await watchMesh({
    ...LISTEN,
    connection: { peers },
    isTemporary: (id) => id === "visitor",
  });
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(server.url);
  await waitForText(page, "#rings", /1 of 1 are up/);
  for (const ids of [["b", "visitor"], ["b"]]) {
    const others = await Promise.all(ids.map((id) => Mesh.open({ id, peers })));
    for (const mesh of others) onTestFinished(() => mesh.close());
    await waitForText(page, "#rings", new RegExp(`${ids.length + 1} of ${ids.length + 1} are up`));
    await Promise.all(others.map((mesh) => mesh.close()));
    await waitForText(page, "#rings", /1 of 1 are up/);
    await waitForText(page, "#agreement", /1 of 1 node reporting.* stopped: b\.$/);
  }
  await page.click("#play");
  await page.press("#axis", "Home");
  // The nodes that joined later are not counted as down at the start.
  expect(await page.textContent("#rings")).toMatch(/^(0 of 0|1 of 1) are up/);
  expect(errors).toEqual([]);
});

it("finds messages by all that the placeholder offers, and shows no keys or values", async () => {
  const first = await Mesh.open({ id: "n1" });
  const peers = [first.status().address];
  const others = await Promise.all(["n2", "n10"].map((id) => Mesh.open({ id, peers })));
  for (const mesh of [first, ...others]) onTestFinished(() => mesh.close());
  const server = await watchMesh({ ...LISTEN, connection: { peers } });
  onTestFinished(() => server.close());
  const { page, errors } = await openWatched(browser);
  await page.goto(server.url);
  await waitForText(page, "#agreement", /3 of 3/);
  expect(await page.getAttribute("#query", "placeholder")).toBe("Search: node, type, message ID");
  const find = async (query: string): Promise<string[][]> => {
    await page.fill("#query", query);
    return page.evaluate(`[...document.querySelectorAll("#list tbody tr")]
      .map((row) => [...row.cells].map((cell) => cell.textContent))`);
  };
  await eventually(async () => {
    first.set("favorite", "turquoise");
    others[0]!.set("other", 1);
    const recipients = (await find("n1 changes")).flatMap(([, from, to]) =>
      from === "n1" ? [to] : [],
    );
    return new Set(recipients).size === 2 && (await find("n2 n10")).length > 0;
  });
  const rows = await find("n1");
  expect(rows.filter(([, from, to]) => from !== "n1" && to !== "n1")).toEqual([]);
  const body = rows[0]![5]!;
  const withId = await find((JSON.parse(body) as { id: string }).id);
  expect(new Set(withId.map((row) => row[5]))).toEqual(new Set([body]));
  await page.getByText("Messages in view").click();
  await page.locator("#list button").first().press("Enter");
  expect(await page.locator("#list button:focus").count()).toBe(1);
  expect((await find("")).join()).not.toMatch(/favorite|turquoise|words/);
  expect(errors).toEqual([]);
});
