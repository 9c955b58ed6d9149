/** Tests the rule that marks a percentile which waits for the machine can have moved. */
import { expect, test } from "vitest";

import { describeLatePercentile, WaitHistogram } from "../../../lib/gossip/waits.ts";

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
