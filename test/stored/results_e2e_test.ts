/** Tests that a stored run directory, a run's Redis keys and the workbench's store open whole. */
import { globSync, writeFileSync } from "node:fs";
import { join, sep } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { newestRun } from "../../coordinator/results/run_directory.ts";
import { listRuns } from "../../workbench/maelstrom/store.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { eventually } from "../support/eventually.ts";
import { startHearsay } from "../support/hearsay.ts";
import { openRedis, startRedis } from "../support/redis.ts";
import { copySamples, parseLines, readText } from "./support.ts";
import { openRunPage } from "../../coordinator/page/run_page.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { startChromium } from "../../tools/chromium.ts";

const RELEASE = join(import.meta.dirname, "0.1.0");

/** Relaxes the fields of a status that depend on the reader's clock, or that it puts into words. */
function relax(name: string, value: unknown): unknown {
  if (name === "startedAtMs") return expect.closeTo(value as number, -4);
  return name === "tickAgeMs" || name === "faults" ? expect.anything() : value;
}

/** Starts a server with the stored keys, and returns its URL. */
async function restoreRedis(release = "0.1.0"): Promise<string> {
  const { url } = await startRedis();
  const redis = await openRedis(url);
  const commands = parseLines<[string, ...string[]]>(
    readText(import.meta.dirname, release, "redis/keys.jsonl"),
  );
  await Promise.all(
    commands.map(([name, ...args]) =>
      redis.call(name, ...args.map((arg) => Buffer.from(arg, "latin1"))),
    ),
  );
  return url;
}

/** Starts `hearsay watch`, and returns a function that fetches a path from it. */
async function watch(target: string, cwd: string): Promise<(path: string) => Promise<string>> {
  const {
    process: child,
    stdout,
    stderr,
  } = startHearsay(["watch", target, "--bind", "0"], { cwd });
  await eventually(() => stdout().includes("\n") || child.exitCode !== null);
  const [url] = /http:\S+/.exec(stdout()) ?? expect.unreachable(stderr());
  return async (path) => (await fetch(new URL(path, url))).text();
}

test.for([
  ["won", "0.1.0"],
  ["observed", "0.1.0"],
  ["stream", "0.1.0"],
  ["idle", "0.2.0"],
  ["hidden", "0.2.0/hidden"],
  ["changed", "0.2.0/changed"],
] as const)(
  "status and inspect show all that Redis has of the run %s from %s, and clean deletes it",
  async ([run, release]) => {
    const url = await restoreRedis(release);
    const cwd = copySamples(`${release}/redis`);
    const print = async (command: string, ...more: string[]) =>
      (await hearsayInProcess([command, run, "--redis", url, ...more], { cwd })).stdout;
    const status = JSON.parse(readText(cwd, `${run}.status.json`), relax) as object;
    expect(JSON.parse(await print("status", "--json"))).toMatchObject(status);
    expect(parseLines(await print("inspect", "--json", "--count", "1000"))).toMatchObject(
      parseLines(readText(cwd, `${run}.inspect.jsonl`)),
    );
    await print("clean");
    expect(await (await openRedis(url)).keys(`*${run}*`)).toEqual([]);
  },
);

test.for([
  ["won", "0.1.0", 0.483, /^Faults: drop \d+% of messages/],
  ["changed", "0.2.0/changed", 2.65, /; kill r2 \(from 1.79 s until 1.9 s\)/],
] as const)(
  "the page of the run %s from %s has its duration and faults",
  async ([run, release, durationS, faults]) => {
    const redisUrl = await restoreRedis(release);
    const options = { run: run as RunName, redisUrl, host: "127.0.0.1", port: 0, control: false };
    const server = await openRunPage(options);
    const browser = await startChromium();
    onTestFinished(() => browser.close().then(() => server.close()));
    const page = await browser.newPage();
    await page.goto(server.url);
    await page.locator("#status", { hasText: "reconstructed the secret" }).waitFor();
    const endS = Number(await page.getAttribute("#axis", "aria-valuemax"));
    // The replay includes what the robots have reported until they heard of the end.
    expect(Math.abs(endS - durationS)).toBeLessThan(0.3);
    expect(await page.textContent("#faults-in-effect")).toMatch(faults);
  },
);

test("a run directory leads faults and export to the plan and the files in Redis", async () => {
  const cwd = copySamples("0.1.0/runs");
  const recorded = readText(cwd, "won/run.json");
  // The recorded server is gone, so the copy names the one that has the keys now.
  const moved = recorded.replace("redis://127.0.0.1:26411", await restoreRedis());
  writeFileSync(join(cwd, "won/run.json"), moved);
  expect(await newestRun(cwd)).toMatchObject({ run: "won", hasEnded: true });
  const print = async (...args: string[]) =>
    (await hearsayInProcess([...args, "--runs-dir", "."], { cwd })).stdout;
  const { plan } = JSON.parse(recorded) as { plan: object };
  expect(JSON.parse(await print("faults", "won", "--json"))).toMatchObject(plan);
  const archive = await print("export", "won");
  for (const file of ["secret.txt", "report.html", "run.json"])
    expect(archive.includes(readText(RELEASE, "runs/won", file)), file).toBe(true);
});

test("the record of a run with a hidden secret opens", async () => {
  const cwd = copySamples("0.2.0/hidden/runs");
  expect(await newestRun(cwd)).toMatchObject({ run: "hidden", hasEnded: true });
});

test("watch serves the report of a run directory", async () => {
  const cwd = copySamples("0.1.0/runs");
  const { startedAt } = JSON.parse(readText(cwd, "won/run.json")) as { startedAt: string };
  // Without this, watch would look for the run on the recorded server.
  expect(await newestRun(cwd)).toMatchObject({ run: "won", startedAt, hasEnded: true });
  const get = await watch("./won", cwd);
  expect(await get("/")).toBe(readText(cwd, "won/report.html"));
});

test("watch lists the test in a store, and serves each of its files", async () => {
  const cwd = copySamples("0.1.0/workbench");
  const store = join(cwd, "store");
  const name = "20270108T091926.278Z-7";
  const run = `broadcast/${name}`;
  const plan = JSON.parse(readText(store, run, "plan.json")) as object;
  expect(await listRuns(store)).toMatchObject([
    { name, workload: "broadcast", verdict: false, plan, msgsPerOp: 0.30769232 },
  ]);
  const get = await watch("store", cwd);
  expect(await get("/")).toContain(`/${run}/results.html`);
  const files = globSync(`${run}/**/*.*`, { cwd: store });
  expect(files).toHaveLength(8);
  for (const file of files)
    expect(await get(`/${file.replaceAll(sep, "/")}`), file).toBe(readText(store, file));
});

test("a store keeps the verdict of Maelstrom where it differs from the strict one", async () => {
  const store = join(copySamples("0.2.0/workbench"), "store");
  expect(await listRuns(store)).toMatchObject([{ verdict: false, maelstromVerdict: true }]);
});

test("check finds the stored verdict in the history of a store", async () => {
  const cwd = copySamples("0.1.0/workbench/store/broadcast/20270108T091926.278Z-7");
  const args = ["check", "history.jsonl", "--model", "broadcast", "--compat", "--json"];
  const { code, stdout } = await hearsayInProcess(args, { cwd });
  const anomalies = [0, 3].map((value) => ({ anomaly: "lost", value }));
  expect(JSON.parse(stdout)).toMatchObject({ files: [{ operationCount: 13, anomalies }] });
  expect(code).toBe(1);
});
