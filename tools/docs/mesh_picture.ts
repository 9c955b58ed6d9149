/**
 * Takes a screenshot of the mesh dashboard while one of five nodes is partitioned.
 *
 * @module
 */
import type { Browser } from "playwright-core";
import { watchMesh } from "../../apps/dashboard/watch_mesh.ts";
import { Mesh } from "../../mesh/mod.ts";
import { sleep } from "../../lib/platform/deadline.ts";

/** Duration of the healthy phase, which fills most of the charts. */
const HEALTHY_MS = 95_000;
const PARTITION_MS = 25_000;
const WRITE_INTERVAL_MS = 200;

export async function captureMesh(browser: Browser, path: string): Promise<void> {
  const writer = await Mesh.open({ id: "a" });
  const peers = [writer.status().address];
  const readers = await Promise.all(["b", "c", "d", "e"].map((id) => Mesh.open({ id, peers })));
  const server = await watchMesh({ port: 0, host: "127.0.0.1", connection: { peers } });
  let count = 0;
  const timer = setInterval(() => {
    writer.set(`order/${++count}`, "open");
    if (count % 10 === 0) writer.delete(`order/${count - 5}`);
  }, WRITE_INTERVAL_MS);
  try {
    await sleep(HEALTHY_MS);
    readers.at(-1)!.partition(["a", "b", "c", "d"]);
    await sleep(PARTITION_MS);
    const page = await browser.newPage({ viewport: { width: 1200, height: 810 } });
    await page.goto(server.url);
    await page.waitForSelector("#nodes td");
    await page.screenshot({ path });
    await page.close();
  } finally {
    clearInterval(timer);
    await Promise.all([server, writer, ...readers].map((each) => each.close()));
  }
}
