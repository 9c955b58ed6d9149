/** Tests streams of words on real robots: their counts, their displays and their usage errors. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

import { openRunPage } from "../../../coordinator/page/run_page.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import type { RunResult } from "../../../results/run_result.ts";
import { frame } from "../../../coordinator/terminal/frame.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { encodeReceipt } from "../../../lib/gossip/deliveries.ts";
import { TimelineSample, GossipTimeline } from "../../../lib/gossip/measurements.ts";
import { appendEvents } from "../../../robots/redis/event_stream.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { UNICODE } from "../../../ui/terminal/glyphs.ts";
import { renderLine } from "../../../ui/terminal/line.ts";
import { viewOf } from "../../coordinator/terminal/views.ts";
import { expectAccessible } from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import {
  hearsay,
  onSharedRedis,
  resultOf,
  skewedClock,
  startHearsay,
  tempDirectory,
} from "../../support/hearsay.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { command, makeRun, openStore, output } from "../fixture.ts";
import { hearsayInProcess } from "../in_process.ts";

const OTHER_RUNS_TERMS = /secret|winner|\bw[io]ns?\b|observe|quiet/i;

const STREAM = { everyMs: 100, warmUpMs: 1000, coolDownMs: 1000 };

let browser: Awaited<ReturnType<typeof startChromium>>;
beforeAll(async () => void (browser = await startChromium()));
afterAll(() => browser.close());

async function open(url: string) {
  const { page, errors } = await openWatched(browser);
  onTestFinished(async () => {
    const found = [...errors];
    await page.close();
    expect(found).toEqual([]);
  });
  await page.goto(url);
  return page;
}

function readEvents(directory: string): HearsayEvent[] {
  const lines = readFileSync(join(directory, "events.jsonl"), "utf8").trim().split("\n");
  return lines.map((line) => JSON.parse(line) as HearsayEvent);
}

/** Returns a process's report that its robot has received the first word after 50 ms. */
function measured(robot: number, batch: number): HearsayEvent {
  const timeline = new GossipTimeline();
  timeline.samples.push(new TimelineSample(0));
  return {
    kind: "measured",
    robot: `r${robot + 1}`,
    generation: 1,
    batch,
    samples: timeline.drain(0),
    receipts: encodeReceipt(robot, 0, STREAM.warmUpMs + 50),
  };
}

test("flooding on two hosts whose clocks differ by an hour has exact counts", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  const host = `host ${run} --hosted 2 --host-name second --wait 5m --redis ${redisUrl()}`;
  startHearsay(host.split(" "), { env: skewedClock(3_600_000), cwd: dir });
  const flags =
    "--protocol flood --robots 4 --hosted 2 --latency 100ms --words 10 --publish-every 100ms --warm-up 500ms --cool-down 4s";
  const { code, stdout, stderr } = await hearsay([
    "run",
    ...onSharedRedis(run, dir),
    ...flags.split(" "),
  ]);
  expect(code, stderr).toBe(0);
  const { result } = JSON.parse(readFileSync(join(dir, run, "run.json"), "utf8")) as {
    result: RunResult;
  };
  // A publisher sends three copies, and each of the other three robots sends two.
  expect(result).toMatchObject({
    ending: { kind: "measured" },
    faults: [],
    claims: 0,
    hosts: [{ robots: 2 }, { robots: 2 }],
    messages: { sent: 90, delivered: 90 },
    deliveries: { expected: 30, count: 30, delivered: 1, duplicates: 2 },
    deliveriesNote: null,
  });
  const { bytes, totals, coverageMs } = result.deliveries!;
  expect(30 * bytes!).toBeCloseTo(4 * totals.bytesPerRobot, 1);

  // The recount uses the `merged` events, which the measurement does not read.
  const merges = readEvents(join(dir, run)).filter(({ kind }) => kind === "merged");
  const publications = merges.filter(({ robot, peers }) => peers![0] === robot);
  expect(publications.map(({ learned }) => learned!.count)).toEqual(Array(10).fill(1));
  expect(merges).toHaveLength(40);
  // No word can arrive before its latency has passed, give or take the error of the clocks.
  expect(coverageMs[0]).toBeGreaterThan(50);

  expect(stdout).toContain("10 words, one every 100 ms, warm-up 500 ms");
  expect(stdout).toMatch(
    /delivered +100% \(30 of 30\)\n +latency +median .*\n +cost +2.00 duplicates/,
  );
  const status = await output("status", run);
  expect(status).toMatch(/delivered +100% \(30 of 30\)\n/);
  const log = (await (await openStore(run)).redis.lrange(`hearsay:{${run}}:log`, 0, -1)).join("\n");
  expect(log.match(/published 1 word/g)).toHaveLength(10);
  const page = await open(pathToFileURL(join(dir, run, "report.html")).href);
  await page.waitForSelector("#status:not(:empty)", { state: "detached" });
  expect(stdout + stderr + status + log).not.toMatch(OTHER_RUNS_TERMS);

  const line = await page.innerText("#sim-command");
  const simulated = await hearsayInProcess(line.slice(line.indexOf(" sim ") + 1).split(" "));
  expect(simulated).toMatchObject({ code: 0, stdout: expect.stringContaining("2.00 duplicates") });
});

const SPLIT = JSON.stringify({ rules: [{ kind: "crash-stop", robots: ["r2"] }] });

test.for([
  ["a message on its way", "--protocol flood --latency 1m", true],
  ["a robot that is not idle", "--protocol rumor:k=1000 --loss 1", true],
  ["lost messages", "--protocol flood --loss 1", false],
  ["a split graph", `--topology line --sources r1 --faults ${SPLIT}`, false],
] as const)(
  "a real stream that ends with %s says whether it was cut off",
  async ([, options, isCutOff]) => {
    const flags = `${options} --robots 3 --words 1 --publish-every 1s --warm-up 0 --cool-down 2s --json`;
    const result = await hearsay([
      "run",
      ...onSharedRedis(freshRun(), tempDirectory()),
      ...flags.split(" "),
    ]);
    expect(resultOf(result).deliveries).toMatchObject({ delivered: 0, isCutOff });
  },
);

test("a restarted process publishes no word again, and no delivery counts twice", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  // Each robot sends its words on every tick, so a restarted one learns the others' words again.
  writeFileSync(
    join(dir, "repeat.mjs"),
    `export default {
      promisesConvergence: true,
      start: (robot) => ({
        onTick: () => robot.neighbors.forEach((peer) => robot.send(peer, "all", { words: robot.known })),
        onMessage: ({ name }) => name === "publish" && robot.send(robot.neighbors[0], "published"),
      }),
    };`,
  );
  const flags =
    "--protocol ./repeat.mjs --robots 2 --words 4 --publish-every 10ms --warm-up 0 --cool-down 12s --json";
  const { finished } = startHearsay(["run", ...onSharedRedis(run, dir), ...flags.split(" ")], {
    cwd: dir,
  });
  await eventually(async () => (await command("status", run)).stdout.includes("100% of words"));
  await output("kill", run, "r1");
  const result = resultOf(await finished);
  expect(result).toMatchObject({
    restarts: 1,
    messagesByName: { published: 4 },
    deliveries: { expected: 4, count: 4 },
    deliveriesNote: "the figures lack whatever r1 did between a last report and a crash",
  });
  const restarted = readEvents(join(dir, run)).filter(({ generation }) => generation === 2);
  expect(restarted.find(({ kind }) => kind === "started")).toMatchObject({ known: 2 });
  expect(restarted.filter(({ kind }) => kind === "merged")).toMatchObject([{ peers: ["r2"] }]);
});

test("marks the latency after a pause that is too short for the mean lag to show", async () => {
  const dir = tempDirectory();
  writeFileSync(
    join(dir, "stall.mjs"),
    `export default {
      promisesConvergence: false,
      start: (robot) => ({
        onMessage({ name, words }) {
          if (name !== "publish") return;
          if (words[0] === 60) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
          robot.send(robot.neighbors[0], "word", { words });
        },
      }),
    };`,
  );
  const flags =
    "--protocol ./stall.mjs --robots 2 --robots-per-process 2 --latency 1s --gossip-interval 1s --words 100 --publish-every 20ms --warm-up 0 --cool-down 3s";
  const { stdout } = await hearsay(
    ["run", ...onSharedRedis(freshRun(), dir), ...flags.split(" ")],
    {
      cwd: dir,
    },
  );
  expect(stdout).toMatch(/latency +median .* \(overloaded\)\n/);
});

test.each([
  ["Redis has trimmed events", 2, "events were dropped before they could be counted"],
  ["a process stays silent", 1, "r2 did not report the end of the run"],
])("shows no figures if %s", async (_, batch, note) => {
  const { run, store } = await makeRun({ config: { stream: STREAM } });
  const stopped = { kind: "stopped", robot: "r1", generation: 1 } as const;
  await appendEvents(store.redis, store.keys, [measured(0, batch), measured(1, 1), stopped], store);
  await store.end({ cause: "measured", reason: "measured" });
  expect(await output("status", run)).toContain(
    `Inconclusive: the deliveries are unknown, because ${note}\n`,
  );
});

test("shows no figures for a stream that was stopped early", async () => {
  const { run } = await makeRun({ config: { stream: STREAM } });
  await output("stop", run);
  expect(JSON.parse(await output("status", run, "--json"))).toMatchObject({
    deliveries: null,
    deliveriesNote: "the stream has not run to its end",
  });
});

test("the live terminal, the live page and the metrics show the progress of a stream", async () => {
  const base = viewOf({ known: [0, 0] });
  const config = { ...base.config, copies: 1, stream: STREAM };
  const view = { ...base, config, startedAtMs: 0, tally: new RunTally(base.slots, config) };
  for (const robot of [0, 1]) view.tally.apply(measured(robot, 1));
  const screen = frame(view, { columns: 79, lines: 23, nowMs: 1250, trail: [], glyphs: UNICODE })
    .map((line) => renderLine(line, false))
    .join("\n");
  const { wordCount } = config.secret;
  expect(screen).toContain(`word 3 of ${wordCount}, 1 of ${wordCount} deliveries`);

  const { run, store } = await makeRun({ config: { stream: STREAM } });
  await appendEvents(store.redis, store.keys, [measured(0, 1), measured(1, 1)], store);
  const served = await openRunPage({
    run,
    redisUrl: redisUrl(),
    host: "127.0.0.1",
    port: 0,
    control: true,
  });
  onTestFinished(() => served.close());
  const page = await open(served.url);
  const readMetrics = async () => (await fetch(new URL("/metrics", served.url))).text();
  await eventually(async () => (await readMetrics()).includes("hearsay_deliveries_total 1\n"));
  await page.waitForSelector("#redis");
  expect(screen + (await readMetrics()) + (await page.innerText("body"))).not.toMatch(
    OTHER_RUNS_TERMS,
  );
  await expectAccessible(page);
});

test.each([
  ["--show-secret", "cannot use --show-secret with --publish-every"],
  ["--out copy.txt", "cannot use --out with --publish-every"],
  ["--timeout 10s", "the stream takes 16.3 s after the robots have loaded"],
  ["--robots 1000 --words 5001", "--robots times --words must be at most 5,000,000, got 5,001,000"],
])("run refuses a stream with %s", async (flags, message) => {
  expect(await command("run", "--publish-every", "100ms", ...flags.split(" "))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  });
});

test("faults refuses a rule that needs a winner", async () => {
  const { run } = await makeRun({ config: { stream: STREAM } });
  const plan = JSON.stringify({ rules: [{ kind: "crash-at-claim", times: 1 }] });
  expect(await command("faults", run, "set", plan)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("a stream of words has no secret and no winner"),
  });
});

test("flooding spreads a secret that needs several messages, and names one that is too large", async () => {
  const cwd = tempDirectory();
  const flags = "--robots 2 --copies 1 --words 200 --chunk-bytes 1000 --loss 0".split(" ");
  const run = (protocol: string) =>
    hearsay(["run", ...onSharedRedis(freshRun(), cwd), ...flags, "--protocol", protocol], { cwd });
  writeFileSync(
    join(cwd, "whole.mjs"),
    `export default {
      promisesConvergence: false,
      start(robot) {
        robot.send(robot.neighbors[0], "all", { words: robot.known });
        return { onMessage() {} };
      },
    };`,
  );
  expect(await run("flood")).toMatchObject({ code: 0 });
  expect(await run("./whole.mjs")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("a message with 100 words takes 101,400 bytes"),
  });
});
