/** Tests that only a lasting queue counts as a backlog. */
import { expect, test } from "vitest";
import { BacklogMeter } from "../../../../workbench/maelstrom/nodes/backlog.ts";

test.each<[string, (atMs: number) => readonly [lines: number, isInputQueued: boolean], number]>([
  ["is read as fast as it writes", () => [20, false], 0],
  ["always has a full output pipe", () => [250, false], 5000],
  ["never catches up with its input", () => [1, true], 5000],
  ["catches up with its input twice a second", (atMs) => [20, atMs % 500 !== 0], 0],
  ["had a burst that is over", (atMs) => (atMs < 4000 ? [250, true] : [1, false]), 0],
])("measures the backlog of a node that %s", (_, readAt, behindMs) => {
  const backlog = new BacklogMeter(0);
  for (let atMs = 1; atMs <= 5000; atMs++) backlog.recordRead(...readAt(atMs), atMs);
  expect(backlog.behindMs(5000)).toBe(behindMs);
  expect(backlog.behindMs(8000)).toBe(0);
});
