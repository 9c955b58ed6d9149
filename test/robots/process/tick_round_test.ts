/** Tests backpressure on the ticks of a group. */
import { expect, test } from "vitest";
import { tickRound } from "../../../robots/process/tick_round.ts";

test("pauses during congestion and continues with the next robot", async () => {
  const ticked: number[] = [];
  const robots = [1, 2, 3].map((id) => ({ tick: () => void ticked.push(id) }));
  let capacity = 2;
  const round = tickRound(robots, () => ticked.length >= capacity);
  expect(ticked).toEqual([1, 2]);
  capacity = 3;
  await round;
  expect(ticked).toEqual([1, 2, 3]);
});

test("lets the event loop run during a large round", async () => {
  let ticks = 0;
  const robots = Array.from({ length: 600 }, () => ({ tick: () => void ticks++ }));
  const round = tickRound(robots, () => false);
  expect(ticks).toBe(256);
  await round;
  expect(ticks).toBe(600);
});
