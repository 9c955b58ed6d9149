/**
 * Tests the Bull Board recipe of docs/robots/run.md against a real run on a private Redis server.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { startHearsay, tempDirectory } from "../support/hearsay.ts";

const BOARD = join(import.meta.dirname, "../../tools/bull_board.ts");

interface BoardQueue {
  readonly name: string;
  readonly jobs: readonly { readonly data: { readonly reason: string } }[];
}

test("lists the queues and restart jobs of a run, and pauses its ticks", async () => {
  const dir = tempDirectory();
  const flags = "--run demo --robots 2 --quiet-period 10m".split(" ");
  const run = startHearsay(["run", ...flags, "--runs-dir", dir]);
  await eventually(() => existsSync(join(dir, "demo/run.json")));
  const board = spawn(process.execPath, [BOARD, "demo", "--runs-dir", dir, "--bind", "0"], {
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void board.kill("SIGKILL"));
  const [line] = (await once(board.stdout, "data")) as [Buffer];
  const url = /at (\S+) until/.exec(line.toString())![1]!;
  const queues = async (): Promise<BoardQueue[]> => {
    const response = await fetch(`${url}api/queues?activeQueue=supervision&status=completed`);
    return ((await response.json()) as { queues: BoardQueue[] }).queues;
  };

  await eventually(() => run.stdout().includes("2 of 2 robots know"));
  await hearsayInProcess(["kill", "demo", "r1", "--runs-dir", dir]);
  expect((await fetch(url)).status).toBe(200);
  expect((await queues()).map(({ name }) => name)).toEqual(["supervision", "ticks-1"]);
  await eventually(async () =>
    (await queues())[0]!.jobs.some(({ data }) => data.reason.includes("SIGKILL")),
  );

  const forged = { method: "PUT", headers: { origin: "http://evil.example" } };
  expect((await fetch(`${url}api/queues/ticks-1/pause`, forged)).status).toBe(403);
  expect((await fetch(`${url}api/queues/ticks-1/pause`, { method: "PUT" })).ok).toBe(true);
  await eventually(() => /warning: .*ticks-1 is paused/.test(run.stdout()));
  board.kill("SIGINT");
  expect(await once(board, "exit")).toEqual([0, null]);
  run.process.kill("SIGINT");
  expect((await run.finished).stderr).toMatch(/^hearsay: warning: .*ticks-1 is paused/m);
});
