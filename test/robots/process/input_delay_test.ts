/**
 * Tests the ordering, timing and capacity of a slow robot's input queue.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SlowInputs } from "../../../robots/process/input_delay.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function fixture(slowMs: number, waitingMax = 100) {
  const state = { slowMs, delayCalls: 0, overflowed: 0, handled: [] as number[] };
  const inputs = new SlowInputs({
    slowMs: () => {
      state.delayCalls += 1;
      return state.slowMs;
    },
    waitingMax,
    onOverflow: () => (state.overflowed += 1),
  });
  const enqueue = (...numbers: number[]): void => {
    for (const number of numbers) inputs.enqueue(() => state.handled.push(number));
  };
  return { state, inputs, take: enqueue };
}

test("handles inputs synchronously when the delay is zero", () => {
  const { state, take: enqueue, inputs } = fixture(0);
  enqueue(1, 2);
  expect(state.handled).toEqual([1, 2]);
  expect(inputs.waiting).toBe(0);
  expect(vi.getTimerCount()).toBe(0);
});

test("starts each input's delay after the previous one ends", () => {
  const { state, take: enqueue } = fixture(10);
  enqueue(1, 2, 3);
  vi.advanceTimersByTime(9);
  expect(state.handled).toEqual([]);
  vi.advanceTimersByTime(11);
  expect(state.handled).toEqual([1, 2]);
  enqueue(4);
  vi.advanceTimersByTime(20);
  expect(state.handled).toEqual([1, 2, 3, 4]);
  expect(state.delayCalls).toBe(4);
});

test("preserves order when the delay drops to zero with inputs still queued", () => {
  const { state, take: enqueue } = fixture(10);
  enqueue(1, 2);
  state.slowMs = 0;
  enqueue(3);
  expect(state.handled).toEqual([]);
  vi.advanceTimersByTime(10);
  expect(state.handled).toEqual([1, 2, 3]);
  enqueue(4);
  expect(state.handled).toEqual([1, 2, 3, 4]);
});

test("drops and counts new inputs when the queue is full", () => {
  const { state, take: enqueue } = fixture(10, 2);
  enqueue(1, 2, 3, 4);
  vi.advanceTimersByTime(100);
  expect(state.handled).toEqual([1, 2]);
  expect(state.overflowed).toBe(2);
});

test("flush() handles all queued inputs in order", () => {
  const { state, take: enqueue, inputs } = fixture(10);
  enqueue(1, 2, 3);
  inputs.flush();
  expect(state.handled).toEqual([1, 2, 3]);
  expect(vi.getTimerCount()).toBe(0);
});

test("discards both queued and new inputs after close()", () => {
  const { state, take: enqueue, inputs } = fixture(10);
  enqueue(1, 2);
  inputs.close();
  enqueue(3);
  inputs.flush();
  vi.advanceTimersByTime(100);
  expect(state.handled).toEqual([]);
});

test("tells the caller whether an input was accepted", () => {
  const { state, inputs } = fixture(0, 1);
  const offer = () => inputs.enqueue(() => {});
  expect(offer()).toBe(true);
  state.slowMs = 10;
  expect([offer(), offer()]).toEqual([true, false]);
  inputs.close();
  expect(offer()).toBe(false);
});
