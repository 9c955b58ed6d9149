/** Tests the pacing of the ticks of a group. */
import { expect, test, vi } from "vitest";
import { TickRounds } from "../../../robots/process/tick_round.ts";
import { useVirtualTime } from "../../support/virtual_time.ts";

function tickRound(robots: number, tick: (member: number) => void, isCongested: () => boolean) {
  const offsetsMs = Array.from({ length: robots }, () => 0);
  return new TickRounds({ offsetsMs, stepMs: 1, begin: () => tick, isCongested }).run();
}

test("spreads a round over the interval, and keeps a round that is due before its end", async () => {
  useVirtualTime();
  const ticked: number[] = [];
  const begin = () => (member: number) => void ticked.push(member);
  const offsetsMs = [25, 0, 75, 50];
  const rounds = new TickRounds({ offsetsMs, stepMs: 1, begin, isCongested: () => false });
  const first = rounds.run();
  await vi.advanceTimersByTimeAsync(70);
  expect(ticked).toEqual([1, 0, 3]);
  await rounds.run();
  await vi.advanceTimersByTimeAsync(10);
  await first;
  await vi.advanceTimersByTimeAsync(100);
  expect(ticked).toEqual([1, 0, 3, 2, 1, 0, 3, 2]);
});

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
