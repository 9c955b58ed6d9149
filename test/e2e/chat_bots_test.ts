/**
 * Tests that bots started by one command discover each other at a custom address and persist their
 * messages.
 */
import { join } from "node:path";
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { tempDirectory, hearsay, startHearsay } from "../support/hearsay.ts";

test("each bot persists sent and received messages in its own directory", async () => {
  const [port] = await freePorts(1);
  const directory = tempDirectory();
  const args = ["--bind", `127.0.0.1:${port}`, "--data-dir", directory];
  const bots = startHearsay(["chat", "bots", "2", "--rate", "50", ...args]);
  const readLog = async (name: string): Promise<string> =>
    (await hearsay(["chat", "log", join(directory, name)])).stdout;
  await eventually(async () => {
    const logs = await Promise.all(["bot1", "bot2"].map(readLog));
    return logs.every((log) => /bot1.*: /.test(log) && /bot2.*: /.test(log));
  });
  bots.process.kill("SIGINT");
  expect(await bots.finished).toMatchObject({ code: 0, stderr: "" });
});
