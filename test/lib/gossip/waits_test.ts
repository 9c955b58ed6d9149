/** Tests the rule that marks a percentile which waits for the machine can have moved. */
import { expect, test } from "vitest";

import { describeLatePercentile, TimerCounts, WaitHistogram } from "../../../lib/gossip/waits.ts";

/** Returns `total` waits, of which `late` took `lateMs`, as a coordinator receives them. */
function waitsOf(total: number, late: number, lateMs: number): WaitHistogram {
  const sent = new WaitHistogram();
  sent.add(0.5, total - late);
  sent.add(lateMs, late);
  const received = new WaitHistogram();
  received.merge(sent.drain());
  return received;
}

test.each([
  ["2% of the messages", { messages: 20 }, /^about 2% of the messages were over 20 ms late.* 99th/],
  ["too few messages", { messages: 5 }, /^undefined$/],
  ["a few messages on paths of five hops", { messages: 5, hopMs: 20 }, /99th percentile$/],
  ["many messages by a little", { messages: 400, lateMs: 19 }, /^undefined$/],
  ["most messages", { messages: 600 }, /over 10 ms late, enough to move the median$/],
  ["2% of the publications", { words: 2 }, /^about 2% of the publications were/],
])("judges a stream in which the machine has delayed %s", (_, given, text) => {
  const { messages, words, lateMs, hopMs } = {
    messages: 0,
    words: 0,
    lateMs: 30,
    hopMs: 100,
    ...given,
  };
  const waits = {
    messages: waitsOf(2000, messages, lateMs),
    publications: waitsOf(100, words, lateMs),
  };
  const deliveries = { p50Ms: 100, p99Ms: 200, survivors: 20 };
  expect(String(describeLatePercentile(waits, deliveries, hopMs))).toMatch(text);
});

test.each([
  ["a tenth of them", 1000, 100, 30, 20, undefined],
  ["a few, in one short stall", 5, 5, 40, 20, undefined],
  ["all, by a small part of their delay", 1000, 1000, 90, 1000, undefined],
  ["all, by the precision of a timer", 1000, 1000, 2, 1, undefined],
  ["a quarter of them", 1000, 250, 30, 20, "25% of the timers were late, by 30 ms on average"],
])("judges late timers: %s", (_, total, late, lateMs, delayMs, expected) => {
  const counts = new TimerCounts();
  for (let i = 0; i < total; i++) counts.add(i < late ? lateMs : 0, delayMs);
  expect(counts.describeLateness()).toBe(expected);
});
