/**
 * Takes the screenshot for docs/mesh/examples.md: a leaderboard replicated across three nodes.
 *
 * @module
 */
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { ScoresServer } from "../../apps/scores/server.ts";
import { eventually } from "../../test/support/eventually.ts";

const PLAYERS =
  "Ada Noor Mateo Yuki Zoë Kofi Lena Omar Priya Sven Tariq Uma Viktor Wren Xin Yara Aiko Bram Chidi".split(
    " ",
  );

export async function captureScores(browser: Browser): Promise<void> {
  const nodes: ScoresServer[] = [];
  for (const id of ["node1", "node2", "node3"]) {
    const peers = nodes.map(({ url }) => url.slice(0, -1));
    const address = { host: "127.0.0.1", port: 0, intervalMs: 2000 };
    nodes.push(await ScoresServer.open({ id, peers, ...address }));
  }
  await eventually(() => nodes.every(({ mesh }) => mesh.peers.length === 2));
  for (const [i, name] of PLAYERS.entries()) {
    const score = 125 * (((i * 7919) % 97) + 3);
    const update = `${nodes[i % 3]!.url}update?playerId=${encodeURIComponent(name)}&score=${score}`;
    await fetch(update, { method: "POST" });
  }
  const page = await browser.newPage({ viewport: { width: 1200, height: 735 } });
  await page.goto(nodes[0]!.url);
  await page.fill("#player", "Lena");
  await eventually(async () => (await page.textContent("#players .me")) !== null);
  await eventually(async () => (await page.textContent("#nodes"))!.includes("ms"));
  await page.evaluate("document.activeElement.blur()");
  await page.screenshot({ path: join(import.meta.dirname, "../../docs/images/scores.png") });
  await Promise.all(nodes.map((node) => node.close()));
}
