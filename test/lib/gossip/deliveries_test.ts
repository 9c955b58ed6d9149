/** Tests the measurements of a stream where real robots report more than a simulation would. */
import { expect, test } from "vitest";

import { DeliveryTally } from "../../../lib/gossip/deliveries.ts";
import { GossipTimeline, measure } from "../../../lib/gossip/measurements.ts";

test("counts no costs after an early end, even if a word was due later", () => {
  const tally = new DeliveryTally({
    stream: { everyMs: 1000, warmUpMs: 0, coolDownMs: 1000 },
    wordCount: 2,
    robots: 2,
    crashes: { survivors: 2, survives: () => true },
    shares: new Map([[0, [0, 1]]]),
  });
  const timeline = new GossipTimeline();
  timeline.at(10).countSend(100, true);
  tally.add(1, 0, 20);
  timeline.at(600).countSend(100, true);
  tally.endAt(500);

  const { samples } = timeline;
  const run = { robots: 2, robotsEverComplete: 0, delivered: null, gossipMs: 100, startedAtMs: 0 };
  const totals = measure(samples, { ...run, endedAtMs: 500 }).end;
  const work = { bytes: 200, samples, isCutOff: true, lastGossipMs: 600, totals };
  expect(tally.measure(work)).toMatchObject({ count: 1, bytes: 100, hasEndedEarly: true });
});
