/**
 * Goal: bots that one command starts are a chat of their own: they find each other wherever they are told to listen,
 * and each keeps what is said.
 */
import { join } from "node:path";
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { tempDirectory, hearsay, startHearsay } from "../support/hearsay.ts";

test("bots hear each other and keep it, each in a folder of its own", async () => {
  const [port] = await freePorts(1);
  const directory = tempDirectory();
  const place = ["--bind", `127.0.0.1:${port}`, "--dir", directory];
  const bots = startHearsay(["chat", "bots", "2", "--rate", "50", ...place]);
  const heard = async (name: string): Promise<string> =>
    (await hearsay(["chat", "log", join(directory, name)])).stdout;
  await eventually(async () => {
    const logs = await Promise.all(["bot1", "bot2"].map(heard));
    return logs.every((log) => /bot1.*: /.test(log) && /bot2.*: /.test(log));
  });
  bots.process.kill("SIGINT");
  expect(await bots.finished).toMatchObject({ code: 0, stderr: "" });
});
