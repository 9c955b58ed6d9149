/** Tests the factor by which slow probes stretch the timers of the membership protocol. */
import { expect, test } from "vitest";

import { RoundTrips } from "../../../mesh/membership/round_trips.ts";

test.each([
  [[], 1],
  [[10, 10, 10], 1],
  [[10, 60_000, 60_000], 1],
  [[10, 2000, 1500, 2000], 3],
  [[7500, 7500, 7500], 15],
  [[8500, 8500, 8500], 16],
  [[600_000, 600_000, 600_000], 16],
  [[600_000, 600_000, 600_000, 10], 1],
])("round trips of %j ms with a 500 ms timeout give a slowdown of %i", (samplesMs, slowdown) => {
  const roundTrips = new RoundTrips(500);
  for (const [seq, sampleMs] of samplesMs.entries()) {
    roundTrips.onSent(seq, 0);
    roundTrips.onAck(seq, sampleMs);
  }
  expect(roundTrips.slowdown).toBe(slowdown);
});
