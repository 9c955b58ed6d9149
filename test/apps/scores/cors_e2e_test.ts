/** Tests `hearsay scores --cors` from pages on other origins in a browser. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";

import { servePages } from "../../../ui/web/http_server.ts";
import { startChromium } from "../../../tools/chromium.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/free_ports.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { openScores, send } from "../../support/scores_cluster.ts";
import { startScores } from "../../support/scores_nodes.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";

const TOKEN = "a-token-for-the-browser-game";

/** Opens an empty page on an origin of its own. */
async function openGame(): Promise<Page> {
  const site = await servePages(
    async (_, response) => void response.setHeader("content-type", "text/html").end("<p>game"),
    { host: "127.0.0.1", port: 0 },
  );
  onTestFinished(() => site.close());
  const browser = await startChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(site.url);
  return page;
}

/** Calls `fetch` in the page. `init` is JavaScript source. */
function fetchIn(page: Page, url: string, init = "{}"): Promise<string> {
  return page.evaluate(
    `fetch("${url}", ${init}).then(async (r) => r.status + " " + await r.text(), () => "blocked")`,
  );
}

test("a listed origin can write with a token, and read events and errors", async () => {
  const page = await openGame();
  const tokenFile = join(tempDirectory(), "token");
  writeFileSync(tokenFile, TOKEN, { mode: 0o600 });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const cors = ["--cors", page.url(), "--cors", "https://a.example,https://b.example"];
  await startScores(["--bind", address, "--token-file", tokenFile, ...cors]);
  const call = (path: string, init?: string): Promise<string> =>
    fetchIn(page, `http://${address}${path}`, init);
  await page.evaluate(`
    headers = { Authorization: "Bearer ${TOKEN}" };
    form = new FormData();
    form.set("playerId", "zoë");
    form.set("score", 3);
    seen = [];
    source = new EventSource("http://${address}/events");
    source.addEventListener("player", ({ data }) => seen.push(JSON.parse(data).id));
    new Promise((resolve, reject) => { source.addEventListener("reset", () => resolve()); source.onerror = reject; })`);

  const json = `headers: { ...headers, "Content-Type": "application/json" }, body: '{"playerId":"eve","score":7}'`;
  expect(await call("/update", `{ method: "POST", ${json} }`)).toMatch(/^200 .*"score":7/);
  expect(await call("/update", '{ method: "POST", headers, body: form }')).toMatch(/^200 .*zoë/);
  await eventually(() => page.evaluate<boolean>('seen.includes("zoë")'));
  expect(await call("/players/eve", '{ method: "DELETE", headers }')).toMatch(/^200/);
  expect(await call("/players/eve")).toMatch(/^404 .*player not found/);
  expect(await call("/update", '{ method: "POST", body: form }')).toMatch(/^401 .*Bearer/);
});

test("an unlisted origin can neither read nor write", async () => {
  const page = await openGame();
  // This differs from the page's origin only in the port.
  const node = await openScores({ cors: ["http://127.0.0.1"] });
  expect(await fetchIn(page, `${node.url}leaderboard`)).toBe("blocked");
  for (const init of [
    '{ mode: "no-cors" }',
    '{ method: "POST", mode: "no-cors", body: new URLSearchParams("score=1") }',
    '{ method: "POST", headers: { "Content-Type": "application/json" }, body: "{}" }',
  ])
    await fetchIn(page, `${node.url}update?playerId=eve&score=1`, init);
  const { text, headers } = await send(node, "GET /state");
  expect(JSON.parse(text)).toEqual({});
  expect(headers.get("vary")).toBe("Origin");
});

test.each(["*", "localhost:3000"])("rejects --cors %s", async (origin) => {
  const { code, stderr } = await hearsayInProcess(["scores", "--cors", origin]);
  expect(code).toBe(2);
  expect(stderr).toContain("Expected an origin");
});
