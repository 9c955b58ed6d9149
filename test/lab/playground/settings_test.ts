/**
 * Tests that settings round-trip through the URL and that a malformed URL cannot break the
 * playground.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { LESSON, withFittingLesson } from "../../../lab/playground/lesson.ts";
import {
  toFragment,
  DEFAULT_SETTINGS,
  variantsOf,
  LIMITS,
  parseFragment,
  activeFault,
  toggleFault,
  TOPOLOGIES,
} from "../../../lab/playground/settings.ts";
import { planOf } from "../../../lab/playground/plan.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { TOPOLOGY_DEFAULTS } from "../../../lib/gossip/topology.ts";
import { PROTOCOL_NAMES } from "../../../robots/protocols/choice.ts";

describe("URL fragment", () => {
  it.each(LESSON.map(({ title, settings }) => [title, settings] as const))(
    "round-trips the settings of lesson step %s",
    (_, step) => {
      const settings = { ...DEFAULT_SETTINGS, ...step };
      expect(parseFragment(toFragment(settings))).toEqual(settings);
    },
  );

  it.each(["\\';touch marker;#", "x&calc&", "a\u0015b\n", "%PATH%", "\u2019$(calc)", "1 --out x"])(
    "keeps the shell syntax in %j out of the commands",
    (seed) => {
      const link = { seed, protocol: "rumor", "protocol.k": "3\n", "protocol.own": seed };
      const settings = parseFragment(new URLSearchParams(link).toString());
      expect(settings.parameters).toEqual({ k: "3", own: settings.seed });
      expect(settings.seed).toMatch(/^[\w-]+$/);
      const { commands } = planOf({ ...settings, parameters: {} });
      expect(commands.simulated).toContain(` --seed ${settings.seed} `);
    },
  );

  it("parseFragment() returns valid settings for any URL fragment, which are planned or refused without naming a flag", async () => {
    const name = fc.constantFrom(...Object.keys(DEFAULT_SETTINGS), "cut", "kill");
    const value = fc.oneof(
      fc.string(),
      fc.integer().map(String),
      fc.constantFrom("r1:5-9", "r0:1-", "r999:1-2", "9-5", "0-0", "99999-", "NaN", "1e9"),
    );
    const choices = fc.record(
      {
        protocol: fc.constantFrom(...PROTOCOL_NAMES),
        topology: fc.constantFrom(...TOPOLOGIES),
        publishEveryMs: fc.constantFrom("0", "200"),
        crash: fc.constantFrom("0", "20", "90"),
        crashAtMs: fc.constantFrom("0", "500"),
        delayMs: fc.constantFrom("0", "5"),
        kill: fc.constantFrom("r2:100-", "r1:0-300", "r2:10000-"),
      },
      { requiredKeys: [] },
    );
    await fc.assert(
      fc.property(fc.array(fc.tuple(name, value)), choices, (pairs, chosen) => {
        const settings = parseFragment(
          new URLSearchParams([...pairs, ...Object.entries(chosen)]).toString(),
        );
        for (const [each, [min, max]] of Object.entries(LIMITS)) {
          const given = settings[each as keyof typeof LIMITS];
          expect(given).toBeGreaterThanOrEqual(min);
          expect(given).toBeLessThanOrEqual(max);
        }
        expect(parseFragment(toFragment(settings))).toEqual(settings);
        for (const variant of variantsOf(settings)) {
          try {
            planOf(variant);
          } catch (error) {
            if (!(error instanceof UserError) || /--[a-z]|rules\[/.test(error.message)) throw error;
          }
        }
      }),
    );
  });
});

describe("protocols and topologies", () => {
  it("has a setting for every parameter of a topology, with the default of the command line", () => {
    for (const defaults of Object.values(TOPOLOGY_DEFAULTS))
      expect(DEFAULT_SETTINGS).toMatchObject(defaults);
  });

  it("drops the lesson and the settings of anti-entropy for another protocol", () => {
    const settings = withFittingLesson(
      parseFragment("lesson=2&exchange=all&fanout=3&protocol=flood"),
    );
    expect(settings).toEqual({ ...DEFAULT_SETTINGS, protocol: "flood" });
    expect(planOf(settings).commands.simulated).not.toMatch(/exchange|fanout/);
  });
});

describe("manual fault", () => {
  const faults = [
    { kind: "cut", fromMs: 100, toMs: 200 },
    { kind: "kill", robot: 2, fromMs: 50 },
  ] as const;
  const settings = { ...DEFAULT_SETTINGS, faults };

  it("a fault is active from its start time (inclusive) to its end time (exclusive)", () => {
    const now = (nowMs: number): unknown => activeFault(settings, "cut", undefined, nowMs);
    expect([now(99), now(100), now(199), now(200)]).toEqual([
      undefined,
      faults[0],
      faults[0],
      undefined,
    ]);
    expect(activeFault(settings, "kill", 1, 60)).toBeUndefined();
    expect(activeFault(settings, "kill", 2, 60)).toBe(faults[1]);
  });

  it("toggling ends an active fault, and a new fault replaces the later ones it overlaps", () => {
    expect(toggleFault(settings, "kill", 2, 9000)).toEqual([
      faults[0],
      { ...faults[1], toMs: 9000 },
    ]);
    expect(toggleFault(settings, "cut", 0, 20)).toEqual([faults[1], { kind: "cut", fromMs: 20 }]);
  });
});
