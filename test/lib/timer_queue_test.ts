/** Tests what the tests of the workbench's clocks do not reach. */
import { expect, test } from "vitest";

import { TimerQueue } from "../../lib/timer_queue.ts";

const dueOf = (i: number): number => (i * 7919) % 101;

test("the timers that outlast many canceled ones fire in order", () => {
  const queue = new TimerQueue();
  const fired: number[] = [];
  for (let i = 0; i < 10_000; i++) {
    const cancel = queue.add(dueOf(i), () => fired.push(i));
    if (i % 10 !== 0) cancel();
  }
  while (queue.size > 0) queue.take(Infinity)!();
  const kept = Array.from({ length: 1000 }, (_, i) => 10 * i);
  expect(fired).toEqual(kept.sort((a, b) => dueOf(a) - dueOf(b)));
});
