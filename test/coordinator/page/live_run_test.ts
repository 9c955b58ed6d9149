/** Tests in virtual time what the live page is sent for the events of a run. */
import { expect, test, vi } from "vitest";

import { LiveRun, type LiveRunOptions } from "../../../coordinator/page/live_run.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { EventRecording } from "../../../ui/recording/event_recording.ts";
import { LiveFeed } from "../../../ui/web/live_feed.ts";
import { useVirtualTime } from "../../support/virtual_time.ts";

const secret = { wordCount: 8, shownCount: 8, words: null };
const GROUPED = { secret, names: ["r1-r2"], layout: { robots: 2, robotsPerProcess: 2 } };
const knownWords = { robot: "r1", count: 2, bitset: Uint8Array.of(3) };

function setUp(options: Partial<LiveRunOptions> = {}) {
  useVirtualTime();
  const feed = new LiveFeed();
  const { calls } = vi.spyOn(feed, "publish").mock;
  const startedAtMs = monotonicNowMs();
  const live = new LiveRun({
    feed,
    title: "demo",
    names: ["r1"],
    startedAtMs,
    metadata: () => ({ endS: 0, services: [], faults: [] }),
    ...options,
  });
  const published = (name: string) =>
    calls.filter(([each]) => each === name).map(([, value]) => value);
  return { live, feed, startedAtMs, published };
}

test("publishes blocks half a second late, and the rest once at the end", () => {
  const { live, published, startedAtMs } = setUp();
  live.onEvent({ kind: "sent", robot: "r1", count: 3, atMs: startedAtMs });
  vi.advanceTimersByTime(600);
  live.end("r1 won");
  live.end("again");
  vi.advanceTimersByTime(600);
  expect(published("block")).toMatchObject(
    [0, 0.1, 0.6].map((untilS) => ({ untilS, figures: { sent: 3 } })),
  );
  expect([live.ending, published("over")]).toEqual(["r1 won", ["r1 won"]]);
});

test("repeats the metadata only after a change", () => {
  const { live, published, startedAtMs } = setUp({ secret, names: ["r1", "r2"] });
  live.onEvent({ kind: "started", robot: "guest", atMs: startedAtMs + 200 });
  vi.advanceTimersByTime(1000);
  live.onMetadataChange();
  vi.advanceTimersByTime(1000);
  expect(published("metadata")).toMatchObject([
    { title: "demo", isFresh: true, isPaused: false, metadata: { knownFromS: 0, endS: 0 } },
    { isFresh: false, metadata: { nodes: ["r1", "r2", "guest"], endS: 0.2 } },
    { isFresh: false, metadata: { endS: 0.6 } },
  ]);
  expect(published("secret")).toEqual([secret]);
});

test.each(["feed", "recording"])(
  "starts over with the current state when the %s is full",
  (part) => {
    const { live, feed, published } = setUp({ secret });
    const resets = [vi.spyOn(feed, "clearHistory"), vi.spyOn(EventRecording.prototype, "restart")];
    live.onEvent({ kind: "ticked", robot: "r1", knownWords });
    vi.advanceTimersByTime(1400);
    if (part === "feed") vi.spyOn(feed, "isFull", "get").mockReturnValue(true);
    else vi.spyOn(EventRecording.prototype, "isTruncated", "get").mockReturnValue(true);
    vi.advanceTimersByTime(100);
    for (const reset of resets) expect(reset).toHaveBeenCalledOnce();
    expect(published("metadata")[1]).toMatchObject({ isFresh: true, metadata: { knownFromS: 1 } });
    for (const name of ["secret", "words", "warnings"]) expect(published(name)).toHaveLength(2);
  },
);

test("announces five seconds of silence, its explanation and its end", () => {
  const { live, published } = setUp();
  vi.advanceTimersByTime(5000);
  expect(published("silence")).toEqual([]);
  vi.advanceTimersByTime(200);
  live.onTicksPaused();
  live.onEvent({ kind: "disturbed", robot: "", cause: "ticks-paused" });
  vi.advanceTimersByTime(200);
  live.onEvent({ kind: "ticked", robot: "r1" });
  vi.advanceTimersByTime(200);
  expect(published("silence")).toEqual(["unexplained", "ticks-paused", "none"]);
});

test("does not call the pause between two rounds a silence", () => {
  const { published } = setUp({ gossipMs: 20_000 });
  vi.advanceTimersByTime(25_000);
  expect(published("silence")).toEqual([]);
  vi.advanceTimersByTime(200);
  expect(published("silence")).toEqual(["unexplained"]);
});

test("lists the warnings, and an obstacle while it lasts", () => {
  const { live, published, startedAtMs } = setUp({ secret });
  live.onEvent({ kind: "warning", robot: "r1", reason: "slow", atMs: startedAtMs + 250 });
  live.onEvent({ kind: "stuck", robot: "", reason: "r1 is down" });
  live.onEvent({ kind: "stuck", robot: "" });
  const warning = "Warning at 250 ms: r1: slow";
  expect(published("warnings")).toEqual([
    [],
    [warning],
    [warning, "The run cannot finish: r1 is down"],
    [warning],
  ]);
});

test.each(["r1", "r1-r2"])(
  "shows a group's words when they change, and none after %s dies",
  (robot) => {
    const { live, published, startedAtMs } = setUp(GROUPED);
    live.onEvent({ kind: "ticked", robot: "r1-r2", knownWords, atMs: startedAtMs + 1000 });
    live.onEvent({ kind: "ticked", robot: "r1-r2", knownWords, atMs: startedAtMs + 2000 });
    live.onEvent({ kind: "sent", robot: "r1-r2" });
    live.onEvent({ kind: "died", cause: "injected", robot: "r2" });
    live.onEvent({ kind: "died", cause: "injected", robot });
    expect(published("words")).toEqual([
      { atS: 1, node: "r1-r2", robot: "r1", isWinner: false, count: 2, bitset: [3] },
      { atS: 0, node: "r1-r2", robot, isWinner: false, count: 0, bitset: [] },
    ]);
  },
);

test("lets the winner represent its group until it dies", () => {
  const { live, published } = setUp(GROUPED);
  live.onEvent({ kind: "winner", robot: "r2" });
  live.onEvent({ kind: "ticked", robot: "r1-r2", knownWords });
  live.onEvent({ kind: "died", cause: "injected", robot: "r2" });
  expect(published("words")).toMatchObject([
    { robot: "r2", isWinner: true, count: 8 },
    { isWinner: false, count: 0 },
  ]);
});

test("publishes nothing about a secret for a mesh", () => {
  const { live, published } = setUp();
  live.onEvent({ kind: "died", cause: "injected", robot: "r1" });
  expect(["secret", "words", "warnings"].flatMap(published)).toEqual([]);
});
