/** Tests that a seed outside the mesh cannot fill a node's memory with its response. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream/promises";
import { expect, onTestFinished, test } from "vitest";

import { ScoresServer } from "../../../apps/scores/server.ts";

test("hangs up on a JSON peer that responds with 128 MiB", async () => {
  const seed = createServer();
  const chunk = Buffer.alloc(2 ** 20);
  const chunks = Array.from({ length: 128 }, () => chunk);
  const sent = new Promise((resolve) => {
    seed.on("request", ({ headers }, response) => {
      if (headers["content-type"] !== "application/json") response.writeHead(404).end();
      else resolve(pipeline(chunks, response).catch((error: unknown) => error));
    });
  });
  await once(seed.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void seed.close());
  const peers = [`127.0.0.1:${(seed.address() as AddressInfo).port}`];
  const node = await ScoresServer.open({ host: "127.0.0.1", port: 0, intervalMs: 500, peers });
  onTestFinished(() => node.close());
  expect(await sent).toBeInstanceOf(Error);
});
