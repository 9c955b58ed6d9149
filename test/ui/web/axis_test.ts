/**
 * Tests that axes give every finite value a place and readable ticks.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { axisFraction, fittedAxis } from "../../../ui/web/axis.ts";

test.each([
  ["negative", [-3, 1], "linear", "-3 -2 -1 0 1"],
  ["zero", [0, 0], "linear", "0 0.5 1"],
  ["constant", [-7, -7], "linear", "-8 -6 -4 -2 0"],
  ["constant but for rounding", [0.3, 0.1 + 0.2], "linear", "0 0.1 0.2 0.3 0.4"],
  ["nearly constant", [499.5011, 499.5035], "linear", "499.501 499.502 499.503 499.504"],
  ["very small", [1e-300, 2.5e-300], "linear", "0 1e-300 2e-300 3e-300"],
  ["very large", [1e300, 2.5e300], "linear", "0 1e300 2e300 3e300"],
  ["counting", Array.from({ length: 3000 }, (_, i) => i), "linear", "0 1,000 2,000 3,000"],
  ["decaying to 0", [1, 1e-100, 1e-300, 0], "log", "0 1e-300 1e-200 1e-100 1"],
  ["just beyond a long step", [4.5, 1e-9, 5e-16], "log", "1e-15 1e-10 1e-5 1"],
  ["negative and decaying", [-1, -1e-7, -1e-14], "log", "-1 -1e-5 -1e-10 -1e-15"],
  ["alternating and decaying", [1, -1e-5, 1e-9], "log", "-1 -1e-5 -1e-10 0 1e-10 1e-5 1"],
])("labels values that are %s", (_, values, type, texts) => {
  const axis = fittedAxis("", values, { stepsMax: 4 });
  expect([axis.type, axis.ticks.map(([, text]) => text).join(" ")]).toEqual([type, texts]);
  expect(values.filter((value) => value < axis.domain[0] || value > axis.domain[1])).toEqual([]);
});

test("keeps any finite values in order, between a few ticks", async () => {
  const numbers = fc.array(fc.double({ noNaN: true, noDefaultInfinity: true }));
  const scales = fc.constantFrom(true, false, undefined);
  await fc.assert(
    fc.property(numbers, scales, (values, isLog) => {
      const axis = fittedAxis("", values, { isLog });
      const texts = axis.ticks.map(([, text]) => text);
      expect(texts.join(" ")).toMatch(/^[-\d.,eKMBT ]+$/);
      expect(texts.length).toBeLessThan(25);
      const places = values.toSorted((a, b) => a - b).map((value) => axisFraction(axis, value));
      expect(places.every((place, i) => place >= (places[i - 1] ?? 0) && place <= 1)).toBe(true);
    }),
    { numRuns: 1000, seed: 1 },
  );
});
