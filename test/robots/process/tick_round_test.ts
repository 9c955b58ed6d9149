/** Tests backpressure on the ticks of a group. */
import { expect, test } from "vitest";
import { tickRound } from "../../../robots/process/tick_round.ts";

test("pauses during congestion and continues with the next robot", async () => {
  const ticked: number[] = [];
  const tick = (member: number): void => void ticked.push(member);
  let capacity = 2;
  const round = tickRound(3, tick, () => ticked.length >= capacity);
  expect(ticked).toEqual([0, 1]);
  capacity = 3;
  await round;
  expect(ticked).toEqual([0, 1, 2]);
});

test("lets the event loop run during a large round", async () => {
  let ticks = 0;
  const tick = (): void => void ticks++;
  const round = tickRound(600, tick, () => false);
  expect(ticks).toBe(256);
  await round;
  expect(ticks).toBe(600);
});
