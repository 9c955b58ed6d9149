/** Tests where messages stop on a partitioned ring. */
import { expect, it } from "vitest";

import { shareTraveled } from "../../../ui/web/client/ring_messages.ts";

const VERTICAL_BARRIER = [-Math.PI / 2, Math.PI / 2];

it.each([
  ["cut", -10, 90, 0.1],
  ["cut", 90, -10, 0.9],
  ["loss", -10, 90, 0.1],
  ["loss", 90, -10, 0.5],
  ["loss", 10, 10, 0.5],
  ["received", -10, 90, 1],
] as const)("%s: a message from x = %d to %d travels %d of the way", (outcome, x1, x2, share) => {
  expect(shareTraveled(outcome, { x1, y1: -20, x2, y2: 40 }, VERTICAL_BARRIER)).toBeCloseTo(share);
});
