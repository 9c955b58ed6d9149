/**
 * Tests the Lamport clock.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { afterReceiving, LAMPORT_START, tickLamport } from "../../../robots/engine/lamport.ts";

test("sets the clock to max(local, received) + 1 on every event", async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(1000))), (events) => {
      let clock = LAMPORT_START;
      for (const remote of events) {
        const before = clock;
        clock = remote === null ? tickLamport(clock) : afterReceiving(clock, remote);
        expect(clock).toBe(Math.max(before, remote ?? 0) + 1);
      }
    }),
  );
});

test("gives every event a higher timestamp than its causal predecessors", async () => {
  // Each step is either a local event on one of three nodes or a message from one node to another.
  // The test tracks the true causal history separately.
  const anySteps = fc.array(fc.record({ by: fc.nat(2), to: fc.option(fc.nat(2)) }));
  await fc.assert(
    fc.property(anySteps, (steps) => {
      const robots = [0, 1, 2].map(() => ({ clock: LAMPORT_START, past: new Set<number>() }));
      const stamps: number[] = [];
      const recordEvent = (at: number, stamp: number) => {
        for (const cause of robots[at]!.past) expect(stamps[cause]).toBeLessThan(stamp);
        robots[at]!.past.add(stamps.push(stamp) - 1);
        robots[at]!.clock = stamp;
      };
      for (const { by, to } of steps) {
        const sent = tickLamport(robots[by]!.clock);
        recordEvent(by, sent);
        if (to === null) continue;
        for (const cause of robots[by]!.past) robots[to]!.past.add(cause);
        recordEvent(to, afterReceiving(robots[to]!.clock, sent));
      }
    }),
  );
});

test("saturates at the uint32 maximum instead of overflowing", () => {
  expect(tickLamport(0xffff_fffe)).toBe(0xffff_ffff);
  expect(tickLamport(0xffff_ffff)).toBe(0xffff_ffff);
  expect(afterReceiving(3, 0xffff_fffe)).toBe(0xffff_ffff);
  expect(afterReceiving(3, 0xffff_ffff)).toBe(0xffff_ffff);
  expect(afterReceiving(0xffff_ffff, 3)).toBe(0xffff_ffff);
});
