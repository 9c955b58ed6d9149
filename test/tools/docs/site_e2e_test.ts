/**
 * Builds the documentation site and uses it in Chromium. This installs the site generator, so it is
 * not part of the gate; the workflow that deploys the site runs it.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync, readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { serve } from "@hono/node-server";
import { serveStatic } from "@hono/node-server/serve-static";
import { Hono } from "hono";
import { parseHTML } from "linkedom";
import type { Browser } from "playwright-core";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";

import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { ROOT } from "../../../tools/entries.ts";
import { expectAccessible } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/free_ports.ts";
import { LONG } from "../../support/runs.ts";

const SCRIPT = join(ROOT, "tools/docs/site.ts");
const OUTPUT = join(ROOT, "tools/site/.vitepress/dist");
/** GitHub Pages hosts a repository's site under its name. */
const BASE = "/project/";
const PAGES = [
  "",
  "docs/",
  "docs/mesh/tutorial.html",
  "docs/mesh/guarantees.html",
  "docs/examples/forward.mjs.html",
  "robots/protocols/",
  "commands.html",
  "api/hearsay.html",
  "404.html",
];

/** Maps a search to the section that answers it. */
const SEARCHES = {
  "what is gossip": "docs/gossip.html",
  epidemic: "docs/gossip.html",
  glossary: "docs/glossary.html",
  susceptible: "docs/glossary.html",
  "use my own secret": "#use-your-own-secret",
  "use my own text": "#6-use-your-own-text",
  "port already in use": "#port-or-address-already-in-use",
  EADDRINUSE: "#port-or-address-already-in-use",
  "change the port": "#port-or-address-already-in-use",
  "redis connection refused": "#cannot-connect-to-redis",
  "my run is stuck": "#the-run-is-stuck-or-no-robot-wins",
  "where are the results saved": "robots/reference.html#results",
  "push or pull": "#push-pull-and-fanout",
  "no UDP": "#without-udp-the-http-transport",
  "report a vulnerability": "#reporting-a-vulnerability",
};

describe("the documentation site", LONG, () => {
  let browser: Browser;
  let home: string;

  beforeAll(async () => {
    await promisify(execFile)(process.execPath, [SCRIPT, "--build", "--base", BASE]);
    const files = serveStatic({
      root: OUTPUT,
      rewriteRequestPath: (path) => path.replace(BASE, "/"),
    });
    const { fetch } = new Hono().use(`${BASE}*`, files);
    const server = serve({ fetch, hostname: "127.0.0.1", port: 0 });
    await once(server, "listening");
    home = `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE}`;
    browser = await startChromium();
    return async () => {
      await browser.close();
      server.close();
    };
  });

  it("has no link to a missing page, picture or heading", () => {
    const documents = new Map(
      globSync("**/*.html", { cwd: OUTPUT }).map((path) => [
        path,
        parseHTML(readFileSync(join(OUTPUT, path), "utf8")).document,
      ]),
    );
    const dead = [...documents].flatMap(([page, document]) =>
      [...document.querySelectorAll("[href], [src]")].flatMap((element) => {
        const url = new URL(
          element.getAttribute("href") ?? element.getAttribute("src")!,
          home + page,
        );
        if (url.origin !== new URL(home).origin) return [];
        const path = url.pathname.replace(/\/$/, "/index.html").slice(BASE.length);
        const anchor = decodeURIComponent(url.hash.slice(1));
        const isFound =
          url.pathname.startsWith(BASE) &&
          existsSync(join(OUTPUT, path)) &&
          (anchor === "" || documents.get(path)!.getElementById(anchor) !== null);
        return isFound ? [] : [`${page}: ${url.pathname}${url.hash}`];
      }),
    );
    expect(documents.size).toBeGreaterThan(40);
    expect(dead).toEqual([]);
  });

  it("keeps source files and the pages for contributors out of the search", () => {
    const [index] = globSync("assets/chunks/@localSearchIndexroot.*.js", { cwd: OUTPUT });
    const pages = readFileSync(join(OUTPUT, index!), "utf8").match(
      /(?<=\/project\/)[\w./-]+\.html/g,
    )!;
    expect(pages).toContain("docs/gossip.html");
    expect(pages.filter((page) => /contributing|architecture|\.(ts|mjs)\./i.test(page))).toEqual(
      [],
    );
  });

  it("leads from a guide to the whole text of an example", async () => {
    const { page, errors } = await openWatched(browser);
    await page.goto(`${home}docs/lab/playground.html`, { waitUntil: "networkidle" });
    await page.locator('main a[href*="my_protocol.ts"]').first().click();
    await page.getByRole("heading", { name: "docs/examples/my_protocol.ts" }).waitFor();
    const source = readFileSync(join(ROOT, "docs/examples/my_protocol.ts"), "utf8");
    expect(await page.textContent("main pre")).toBe(source.trimEnd());
    expect(errors).toEqual([]);
  });

  it.each([
    ["drain", "docs/mesh/"],
    ["linearizability", "docs/workbench/"],
  ])("finds %s in a guide", async (term, section) => {
    const { page, errors } = await openWatched(browser);
    await page.goto(home, { waitUntil: "networkidle" });
    await page.getByRole("button", { name: "Search" }).click();
    await page.getByRole("searchbox").fill(term);
    await page.locator(`.VPLocalSearchBox a[href*="${section}"]`).first().click();
    await page.waitForURL(`${home}${section}**`);
    await page.locator("main").getByText(term).first().waitFor();
    expect(errors).toEqual([]);
  });

  it("answers a newcomer's searches within the first three results", async () => {
    const { page } = await openWatched(browser);
    for (const [query, section] of Object.entries(SEARCHES)) {
      await page.goto(home, { waitUntil: "networkidle" });
      await page.getByRole("button", { name: "Search" }).click();
      await page.getByRole("searchbox").fill(query);
      const results = page.locator(".VPLocalSearchBox a.result");
      await results.first().waitFor();
      const links = (await results.all()).slice(0, 3).map((link) => link.getAttribute("href"));
      expect.soft((await Promise.all(links)).join("\n"), query).toContain(section);
      // The site would otherwise restore this query and its results.
      await page.getByRole("searchbox").clear();
    }
  });

  it("opens the playground, which runs and links to its guide", async () => {
    const { page, errors } = await openWatched(browser);
    await page.goto(home, { waitUntil: "networkidle" });
    await page.locator(".VPNavBar").getByRole("link", { name: "Playground" }).click();
    await page.waitForURL(`${home}docs/playground.html*`);
    await page.getByRole("button", { name: "Play", exact: true }).first().click();
    await page.getByRole("button", { name: "Pause" }).first().waitFor();
    await page.locator("#docs-link").click();
    await page.locator("h2#editing-a-protocol").waitFor();
    expect(errors).toEqual([]);
  });

  it("leads from the tutorial through the guide to the playground", async () => {
    const { page } = await openWatched(browser);
    await page.goto(`${home}docs/lab/tutorial.html`, { waitUntil: "networkidle" });
    await page.getByRole("link", { name: "Next page" }).click();
    await page.getByRole("link", { name: "Open the playground" }).click();
    await page.locator("#masthead").waitFor();
    await page.goBack();
    expect(await page.textContent(".VPDoc h1")).toContain("Playground");
  });

  it("leads from the navigation bar to the API reference", async () => {
    const { page } = await openWatched(browser);
    await page.goto(home, { waitUntil: "networkidle" });
    await page.getByRole("link", { name: "Reference", exact: true }).first().click();
    await page.locator(".VPSidebar").getByRole("link", { name: "hearsay", exact: true }).click();
    await page.locator("h3#mesh").waitFor();
    expect(page.url()).toBe(`${home}api/hearsay.html`);
  });

  it.each([768, 960])("fits the navigation bar into %i pixels", async (width) => {
    const { page } = await openWatched(browser, { viewport: { width, height: 800 } });
    await page.goto(home, { waitUntil: "networkidle" });
    const box = (await page.locator(".VPNavBarExtra").boundingBox())!;
    expect(box.x + box.width).toBeLessThanOrEqual(width);
  });

  it.each(PAGES)("/%s is accessible at two widths, light and dark", async (path) => {
    for (const [width, colorScheme] of [1280, 375].flatMap(
      (each) =>
        [
          [each, "light"],
          [each, "dark"],
        ] as const,
    )) {
      const { page, errors } = await openWatched(browser, {
        viewport: { width, height: 800 },
        colorScheme,
      });
      await page.goto(home + path, { waitUntil: "networkidle" });
      // The theme switch gets its label during hydration, which can outlast the network traffic.
      await page.waitForSelector(".VPSwitchAppearance[title^=Switch]", { state: "attached" });
      await expectAccessible(page);
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(
        width,
      );
      expect(errors).toEqual([]);
      await page.close();
    }
  });

  it("is served by 'npm run docs' until Ctrl-C", async () => {
    const [port] = await freePorts(1);
    const server = spawn(process.execPath, [SCRIPT, "--bind", String(port)]);
    onTestFinished(() => void server.kill());
    await new Promise<void>((resolve, reject) => {
      server.stdout.on("data", (text: Buffer) => text.includes("http://") && resolve());
      server.on("exit", () => reject(new Error("the server has exited")));
    });
    const page = await browser.newPage();
    await page.goto(`http://localhost:${port}/docs/mesh/tutorial.html`);
    await page.locator("main h1").waitFor();
    await page.goto(`http://localhost:${port}/docs/examples/my_protocol.ts.html`);
    await page.getByRole("heading", { name: "my_protocol.ts" }).waitFor();
    server.kill("SIGINT");
    await eventually(() => server.exitCode !== null);
    expect(server.exitCode).toBe(0);
  });
});
