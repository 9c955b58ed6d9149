/**
 * Tests quiet period detection.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { Quiescence } from "../../../robots/engine/quiescence.ts";

test("reaches quiescence exactly quietMs after creation", () => {
  const quiescence = new Quiescence(100, 1000);
  expect(quiescence.reached(1099)).toBe(false);
  expect(quiescence.reached(1100)).toBe(true);
});

test("restarts the quiet period on each update", () => {
  const quiescence = new Quiescence(100, 0);
  quiescence.recordUpdate(60);
  quiescence.recordUpdate(90);
  expect(quiescence.reached(189)).toBe(false);
  expect(quiescence.reached(190)).toBe(true);
});

describe("Quiescence after the clock moves back an hour", () => {
  const HOUR_MS = 3_600_000;

  test("waits a full quiet period after the clock jumps backward", () => {
    const quiescence = new Quiescence(100, HOUR_MS);
    expect(quiescence.reached(HOUR_MS + 99)).toBe(false);
    expect(quiescence.reached(500)).toBe(false);
    expect(quiescence.reached(599)).toBe(false);
    expect(quiescence.reached(600)).toBe(true);
  });

  test("restarts the quiet period when an update arrives after the clock jump", () => {
    const quiescence = new Quiescence(100, HOUR_MS);
    quiescence.recordUpdate(500);
    expect(quiescence.reached(599)).toBe(false);
    expect(quiescence.reached(600)).toBe(true);
  });

  test("restarts the quiet period every time the clock jumps backward", () => {
    const quiescence = new Quiescence(100, 10 * HOUR_MS);
    for (let hours = 9; hours > 0; hours--) {
      expect(quiescence.reached(hours * HOUR_MS)).toBe(false);
      expect(quiescence.reached(hours * HOUR_MS + 99)).toBe(false);
    }
    expect(quiescence.reached(HOUR_MS + 100)).toBe(true);
  });
});
