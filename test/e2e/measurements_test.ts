/**
 * Recomputes the figures of a real run from its shares and inbox streams. The count uses neither the
 * events nor the code that measures.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";

import type { HearsayEvent } from "../../lib/events.ts";
import { robotId } from "../../lib/ids.ts";
import { hearsay as proto } from "../../proto/gen/hearsay.js";
import { RunStore } from "../../robots/redis/run_store.ts";
import { scanEntries } from "../../robots/redis/scan_stream.ts";
import { eventually } from "../support/eventually.ts";
import {
  hearsay,
  onSharedRedis,
  resultOf,
  skewedClock,
  startHearsay,
  tempDirectory,
} from "../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../support/redis.ts";

const { Batch, Envelope, Update } = proto.v1;

/** The words are short enough for the inboxes to keep every message. */
const WORDS = "abcdefghijklmnopqrstuvwx".split("");
const ROBOTS = ["r1", "r2", "r3", "r4"].map(robotId);
const HOUR_MS = 3_600_000;

/** Entry IDs and samples are rounded to milliseconds, and two clock offsets are estimated. */
const CLOCK_ERROR_MS = 5;

const indexesIn = (bytes?: Uint8Array | null) =>
  bytes ? Update.decode(bytes).words.map(({ index }) => index ?? 0) : [];

/** Replays every inbox, and returns its messages in the order in which Redis stored them. */
async function replayInboxes(store: RunStore) {
  const zeroMs = Number((await store.runFields())["startedAtMs"]);
  const shares = await store.shares.read(ROBOTS);
  const messages = [];
  for (const to of ROBOTS) {
    const known = new Set(indexesIn(shares.get(to)));
    for await (const entry of scanEntries(
      store.redis,
      store.keys.inbox(to, await store.layout()),
    )) {
      for (const bytes of Batch.decode(entry.body!).envelopes) {
        const { from, seq, offersUpdate, update } = Envelope.decode(bytes);
        const words = indexesIn(update);
        const fresh = words.filter((word) => !known.has(word));
        for (const word of fresh) known.add(word);
        messages.push({
          id: `${from}-${seq}`,
          from,
          to,
          atMs: parseInt(entry.id, 10) - zeroMs,
          bytes: bytes.length,
          // With a fanout of 1, each tick opens exactly one exchange.
          ticks: Number(offersUpdate),
          redundant: words.length - fresh.length,
          completes: fresh.length > 0 && known.size === WORDS.length,
          isFromComplete: String(entry.fields.get("text")).startsWith(`has ${WORDS.length} of`),
        });
      }
    }
  }
  return messages.sort((a, b) => a.atMs - b.atMs);
}

type Message = Awaited<ReturnType<typeof replayInboxes>>[number];

function perRobot(messages: readonly Message[]) {
  const originals = [...new Map(messages.map((message) => [message.id, message])).values()];
  const mean = (counts: number[]) => counts.reduce((a, b) => a + b, 0) / ROBOTS.length;
  return {
    rounds: mean(originals.map(({ ticks }) => ticks)),
    messages: originals.length / ROBOTS.length,
    bytes: mean(originals.map(({ bytes }) => bytes)),
    redundant: mean(messages.map(({ redundant }) => redundant)),
  };
}

test("the report agrees with the inboxes, although the clocks of two hosts differ by an hour", async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const options =
    "--robots 4 --hosted 2 --copies 1 --duplicate 0.5 --gossip-interval 500ms --quiet-period 2s";
  const [done] = await Promise.all([
    hearsay([
      "run",
      ...onSharedRedis(run, directory),
      ...options.split(" "),
      "--secret",
      WORDS.join(" "),
      "--show-secret",
      "--wait-for-all",
      "--json",
    ]),
    hearsay(["host", run, "--wait", "1m", "--redis", redisUrl(), "--runs-dir", tempDirectory()], {
      env: skewedClock(HOUR_MS),
    }),
  ]);
  expect(done.code, done.stderr).toBe(0);
  const { measurements } = resultOf(done);
  const messages = await replayInboxes(new RunStore(await openRedis(), run));
  const page = await readFile(join(directory, run, "report.html"), "utf8");
  const row = (label: string) => {
    const cells = new RegExp(`<td>${label}</td>(.*?)</tr>`, "s").exec(page)![1]!.match(/[\d,.]+/g)!;
    const [rounds, , count, bytes, redundant] = cells.map((cell) => Number(cell.replace(",", "")));
    return { rounds: rounds!, messages: count!, bytes: bytes!, redundant: redundant! };
  };
  const expectBetween = (label: string, low: Message[], high: Message[]): void => {
    const rounding = { rounds: 0, messages: 0.051, bytes: 0.5 };
    for (const name of ["rounds", "messages", "bytes"] as const) {
      expect(row(label)[name], `${label} ${name}`).toBeGreaterThanOrEqual(
        perRobot(low)[name] - rounding[name],
      );
      expect(row(label)[name], `${label} ${name}`).toBeLessThanOrEqual(
        perRobot(high)[name] + rounding[name],
      );
    }
  };

  // A robot reads its last word after Redis has stored it, and before it says that it has them all.
  const stored = messages.filter(({ completes }) => completes);
  const announced = ROBOTS.map(
    (robot) => messages.find(({ from, isFromComplete }) => from === robot && isFromComplete)!.atMs,
  ).sort((a, b) => a - b);
  for (const [label, name, robots] of [
    ["50%", "p50", 2],
    ["90%", "p90", 4],
    ["99%", "p99", 4],
    ["all", "all", 4],
  ] as const) {
    const { timeMs } = measurements![name]!;
    expect(timeMs).toBeGreaterThan(stored[robots - 1]!.atMs - CLOCK_ERROR_MS);
    expect(timeMs).toBeLessThan(announced[robots - 1]! + CLOCK_ERROR_MS);
    // A message counts when it is sent, and has half an interval to reach Redis.
    const until = (limitMs: number) => messages.filter(({ atMs }) => atMs < limitMs);
    expectBetween(label, until(timeMs - CLOCK_ERROR_MS), until(timeMs + 250));
  }
  // The message of a last tick does not reach Redis if its robot stops within a millisecond.
  expectBetween("end", messages, [...messages, { ...messages.at(-1)!, id: "unsent" }]);
  expect(Math.abs(row("end").redundant - perRobot(messages).redundant)).toBeLessThan(0.051);
  expect(measurements!.residue).toBe(1 - stored.length / ROBOTS.length);
  expect(Math.min(...(await latenciesMs(join(directory, run))))).toBeGreaterThan(0);
});

test("no message arrives before it was sent if Redis stalls", async () => {
  const directory = tempDirectory();
  const running = startHearsay([
    ..."run --run a --robots 4 --quiet-period 3s --runs-dir".split(" "),
    directory,
  ]);
  const output = () => running.stdout() + running.stderr();
  await eventually(() => output().includes("knows every word"));
  const cli = /inspect Redis with: (.*)/.exec(output())![1]!;
  for (let stalls = 0; stalls < 3; stalls++) {
    await promisify(execFile)(cli, ["CLIENT", "PAUSE", "300"]);
    await sleep(500);
  }
  expect((await running.finished).code).toBe(0);
  expect(Math.min(...(await latenciesMs(join(directory, "a"))))).toBeGreaterThan(0);
});

/** Returns the latency of each delivery in the event log, from which the report is drawn. */
async function latenciesMs(directory: string): Promise<number[]> {
  const lines = (await readFile(join(directory, "events.jsonl"), "utf8")).trim().split("\n");
  const events = lines.map((line) => JSON.parse(line) as HearsayEvent);
  const timesOf = (wanted: string) =>
    events
      .filter(({ kind }) => kind === wanted)
      .flatMap(({ messageIds, passages, atMs }) =>
        messageIds!.map((id, i) => [id, atMs! - (passages![i]!.agoMs ?? 0)] as const),
      );
  const sent = new Map(timesOf("sent"));
  const latencies = timesOf("received").map(([id, atMs]) => atMs - sent.get(id)!);
  expect(latencies.length).toBeGreaterThan(20);
  return latencies;
}
