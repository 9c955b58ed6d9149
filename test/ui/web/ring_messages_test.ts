/** Tests where messages stop on a partitioned ring. */
import { expect, it } from "vitest";

import { shareTraveled } from "../../../ui/web/client/ring_messages.ts";
import { gatherGroups } from "../../../ui/web/client/ring_partition.ts";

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

it("moves the nodes of a partition only if its groups are interleaved on the ring", () => {
  expect(gatherGroups([0, 1, 1, 0]).positionOf).toEqual([0, 1, 2, 3]);
  expect(gatherGroups([0, 1, 0, 1])).toEqual({ positionOf: [0, 2, 1, 3], groupAt: [0, 0, 1, 1] });
});
