/**
 * Goal: a link is a run: it brings back all that was set, and a bad one cannot break the page.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { LESSON } from "../../../../coordinator/simulator/playground/lesson.ts";
import {
  addressOf,
  DEFAULT_SETTINGS,
  variantsOf,
  LIMITS,
  scenarioOf,
  settingsFrom,
  strikeNow,
} from "../../../../coordinator/simulator/playground/settings.ts";
import { parsePlan } from "../../../../robots/faults/plan_schema.ts";

describe("the address", () => {
  it.each(LESSON.map(({ title, settings }) => [title, settings] as const))(
    "brings back the step %s",
    (_, step) => {
      const settings = { ...DEFAULT_SETTINGS, ...step };
      expect(settingsFrom(addressOf(settings))).toEqual(settings);
    },
  );

  it("may be anything, and is a run all the same", () => {
    const name = fc.constantFrom(...Object.keys(DEFAULT_SETTINGS), "cut", "kill");
    const value = fc.oneof(
      fc.string(),
      fc.integer().map(String),
      fc.constantFrom("r1:5-9", "r0:1-", "r999:1-2", "9-5", "0-0", "99999-", "NaN", "1e9"),
    );
    fc.assert(
      fc.property(fc.array(fc.tuple(name, value)), (pairs) => {
        const settings = settingsFrom(new URLSearchParams(pairs).toString());
        for (const [each, [min, max]] of Object.entries(LIMITS)) {
          const given = settings[each as keyof typeof LIMITS];
          expect(given).toBeGreaterThanOrEqual(min);
          expect(given).toBeLessThanOrEqual(max);
        }
        expect(settingsFrom(addressOf(settings))).toEqual(settings);
        for (const variant of variantsOf(settings)) {
          expect(parsePlan(scenarioOf(settings, variant).plan)).toMatchObject({ ok: true });
        }
      }),
    );
  });
});

describe("a strike", () => {
  const strikes = [
    { kind: "cut", fromMs: 100, toMs: 200 },
    { kind: "kill", robot: 2, fromMs: 50 },
  ] as const;
  const settings = { ...DEFAULT_SETTINGS, strikes };

  it("is in force from its beginning until just before its end", () => {
    const now = (nowMs: number): unknown => strikeNow(settings, "cut", undefined, nowMs);
    expect([now(99), now(100), now(199), now(200)]).toEqual([
      undefined,
      strikes[0],
      strikes[0],
      undefined,
    ]);
    expect(strikeNow(settings, "kill", 1, 60)).toBeUndefined();
    expect(strikeNow(settings, "kill", 2, 60)).toBe(strikes[1]);
  });

  it("does not outlast the faults of its run", () => {
    for (const variant of variantsOf({ ...settings, exchange: "all" })) {
      expect(scenarioOf(settings, variant).faultsMs).toBeGreaterThan(2050);
    }
  });
});
