/** Tests the values of `--latency` and `--bandwidth`, the regions and the upload queues. */
import { describe, expect, test } from "vitest";

import {
  bandwidthArgument,
  describeCongestion,
  describeNetwork,
  linkLatency,
  latencyArgument,
  parseBandwidth,
  parseLatencyRange,
  UPLOAD_BYTES_MAX,
  UPLOAD_MESSAGES_MAX,
  UploadQueues,
} from "../../../lib/gossip/network.ts";

/** At this bandwidth, 1,000 bytes take 1 ms. */
const MBIT_PER_SEC = 8;

/** A matrix in which the latency from a region is its index. */
function matrixOf(length: number) {
  const regions = Array.from({ length }, (_, i) => `region ${i}`);
  return { file: "regions.csv", regions, rowsMs: regions.map((_, i) => regions.map(() => i)) };
}

describe("latency", () => {
  test.each([
    ["0", 0, 0],
    ["50ms", 50, 50],
    ["0.5ms..1.5s", 0.5, 1500],
    ["0..80ms", 0, 80],
  ])("reads and prints %s", (text, minMs, maxMs) => {
    expect(parseLatencyRange(text)).toEqual({ minMs, maxMs });
    expect(latencyArgument({ minMs, maxMs })).toBe(text);
  });

  test.each(["regions.csv", "../50ms", "50ms..", "../../a.csv"])("takes %s for a path", (text) => {
    expect(parseLatencyRange(text)).toBeUndefined();
  });

  test.each([
    ["50", "needs a unit"],
    ["20..80ms", "needs a unit"],
    ["80ms..20ms", "starts with the lower"],
    ["61s", "at most 1m"],
  ])("refuses %s", (text, message) => {
    expect(() => parseLatencyRange(text)).toThrow(message);
  });

  test.each([
    { robots: 8, regions: "00112233" },
    { robots: 6, regions: "001223" },
    { robots: 2, regions: "01" },
    { robots: 4, regions: "012301" },
  ])("puts $robots robots and any later ones in the regions $regions", ({ robots, regions }) => {
    const found = Array.from(regions, (_, i) => linkLatency(matrixOf(4), "1", robots)(i, 0));
    expect(found.join("")).toBe(regions);
  });
});

test("a range gives each pair of robots a uniformly distributed latency that depends on the seed", () => {
  const latencyMs = linkLatency({ minMs: 20, maxMs: 80 }, "1", 200);
  const otherSeedMs = linkLatency({ minMs: 20, maxMs: 80 }, "2", 200);
  const robots = Array.from({ length: 200 }, (_, index) => index);
  const pairs = robots.flatMap((a) => robots.slice(0, a).map((b) => [a, b] as const));
  expect(pairs.filter(([a, b]) => latencyMs(a, b) !== latencyMs(b, a))).toEqual([]);
  expect(pairs.filter(([a, b]) => latencyMs(a, b) === otherSeedMs(a, b))).toEqual([]);
  const bins = Map.groupBy(pairs, ([a, b]) => Math.floor(latencyMs(a, b) / 10));
  expect(new Set(bins.keys())).toEqual(new Set([2, 3, 4, 5, 6, 7]));
  for (const { length } of bins.values())
    expect(Math.abs(length / pairs.length - 1 / 6)).toBeLessThan(0.01);
});

describe("bandwidth", () => {
  test.each([
    ["0.3kbit", 0.0003],
    ["500kbit", 0.5],
    ["20Mbit", 20],
    ["1.1Gbit", 1100],
  ])("reads and prints %s", (text, mbitPerSec) => {
    expect([text, text.toLowerCase()].map(parseBandwidth)).toEqual([mbitPerSec, mbitPerSec]);
    expect(bandwidthArgument(mbitPerSec)).toBe(text);
  });

  test.each(["20", "20M", "20MB", "20Mbps", "20Mibit", "Mbit", "-1Mbit"])("refuses %s", (text) => {
    expect(parseBandwidth(text)).toBeUndefined();
  });
});

describe("UploadQueues", () => {
  test("transmits each robot's messages in order, and saves no unused bandwidth", () => {
    const queues = new UploadQueues<null>(MBIT_PER_SEC);
    const send = (robot: number, bytes: number, nowMs: number) =>
      queues.add(robot, null, bytes, nowMs)?.leavesAtMs;
    expect([send(0, 5000, 0), send(0, 500, 1), send(1, 500, 1), send(0, 1000, 100)]).toEqual([
      5, 5.5, 1.5, 101,
    ]);
  });

  test.each([
    { bytes: 1000, capacity: UPLOAD_MESSAGES_MAX },
    { bytes: UPLOAD_BYTES_MAX / 256, capacity: 256 },
  ])("holds $capacity messages of $bytes bytes, until one has left", ({ bytes, capacity }) => {
    const queues = new UploadQueues<null>(MBIT_PER_SEC);
    const countAccepted = (nowMs: number): number =>
      Array.from({ length: 2000 }, () => queues.add(0, null, bytes, nowMs)).filter(Boolean).length;
    expect([0, 0.5, (1.5 * bytes) / 1000].map(countAccepted)).toEqual([capacity, 0, 1]);
  });

  test("takes the transmission time from a declared size, and the room from the encoded one", () => {
    const queues = new UploadQueues<null>(MBIT_PER_SEC);
    const uploads = Array.from({ length: 2000 }, () => queues.add(0, null, 50, 0, 1_000_000));
    expect(uploads.findLast(Boolean)!.leavesAtMs).toBe(1000 * UPLOAD_MESSAGES_MAX);
  });

  test("discards only the messages that had not left at a crash", () => {
    const queues = new UploadQueues<string>(MBIT_PER_SEC);
    for (const name of "abc") queues.add(0, name, 1000, 0);
    expect(queues.discard(0, 1.5).map(({ message }) => message)).toEqual(["b", "c"]);
    expect(queues.add(0, "d", 1000, 1.5)?.leavesAtMs).toBe(2.5);
  });

  test("counts as backlog the waiting messages that need over a second to leave", () => {
    const queues = new UploadQueues<null>(MBIT_PER_SEC);
    for (const robot of [0, 0, 0, 0, 1, 1, 1]) queues.add(robot, null, 500_000, 0);
    expect([0, 1700, 2000].map((nowMs) => queues.backlog(nowMs, (robot) => robot === 0))).toEqual([
      2, 1, 0,
    ]);
  });

  test("says once that a robot has sent more during a stream than it can transmit", () => {
    const queues = new UploadQueues<null>(MBIT_PER_SEC, { everyMs: 5, warmUpMs: 100 }, 2);
    const saturates = (robot: number, timesMs: number[]) =>
      timesMs.map((nowMs) => queues.add(robot, null, 4000, nowMs)!.saturates);
    expect(saturates(0, [100, 101, 109, 109])).toEqual([false, false, true, false]);
    expect(saturates(1, [99, 100, 109, 110])).not.toContain(true);
  });
});

test("describes a network, and only the part of a matrix that has robots", () => {
  expect(describeNetwork({ latency: matrixOf(4), mbitPerSec: 0.5 }, 3)).toEqual([
    "latency 0 to 2 ms in the first 3 of 4 regions",
    "500 kbit/s upload per robot",
  ]);
  expect(describeNetwork(undefined, 3)).toEqual(["the latency of Redis", "unlimited bandwidth"]);
  expect(describeCongestion({ dropped: 0, backlog: 0, saturated: 0 })).toBeUndefined();
});
