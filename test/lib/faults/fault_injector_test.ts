/**
 * Tests FaultInjector: basic rule effects, filters, time windows and combinations of rules.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { FaultPlan, Rule } from "../../../lib/faults/plan.ts";
import { COPIES_MAX, FaultInjector } from "../../../lib/faults/fault_injector.ts";
import { anyRules, anyTraffic, ROBOTS } from "../../support/any_rule.ts";
import {
  BYTES,
  singleOutcome,
  copiesOf,
  delaysOf,
  applyPlan,
  lostOf,
  series,
} from "../../support/fault_outcomes.ts";

describe("rule effects", () => {
  test("reuses one 'pass' outcome object when the plan is empty", () => {
    const injector = new FaultInjector({ rules: [] }, "7");
    expect(injector.idle).toBe(true);
    expect(injector.decide("a", "b", 0, BYTES)).toEqual({ kind: "pass" });
    expect(injector.decide("a", "b", 0, BYTES)).toBe(injector.decide("b", "a", 9, BYTES));
  });

  test("a loss rule drops messages at the configured rate", () => {
    const [never, always, some] = [0, 1, 0.3].map(
      (rate) => lostOf(series(10_000, { kind: "loss", rate })).filter(Boolean).length,
    );
    expect(never).toBe(0);
    expect(always).toBe(10_000);
    // The tolerance of 230 is five standard deviations.
    expect(Math.abs(some! - 3000)).toBeLessThan(230);
  });

  test("a duplicate rule adds the requested number of identical copies", () => {
    const outcome = singleOutcome({ kind: "duplicate", rate: 1, copies: 3 });
    expect(outcome).toMatchObject({ kind: "deliver", firings: [{ rule: 0, count: 3 }] });
    const asSent = { delayMs: 0, bytes: undefined, toSender: false };
    expect(copiesOf(outcome)).toEqual([asSent, asSent, asSent, asSent]);
  });

  test("a delay rule delays a message by delayMs plus up to jitterMs", () => {
    expect(copiesOf(singleOutcome({ kind: "delay", delayMs: 5 }))[0]!.delayMs).toBe(5);
    const delays = delaysOf(series(1000, { kind: "delay", delayMs: 5, jitterMs: 10 }));
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(5);
    expect(Math.max(...delays)).toBeLessThan(15);
    expect(Math.max(...delays) - Math.min(...delays)).toBeGreaterThan(9);
  });

  test("a reorder rule gives messages different delays even at a rate of 100%", () => {
    const delays = delaysOf(series(100, { kind: "reorder", rate: 1, delayMs: 10 }));
    expect(new Set(delays).size).toBe(100);
    expect(Math.max(...delays)).toBeLessThan(10);
  });

  test("a 'corrupt' rule copies the message and alters the requested number of bytes", async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 1, maxLength: 50 }),
        fc.integer({ min: 1, max: 60 }),
        (original, count) => {
          const before = original.slice();
          const injector = new FaultInjector(
            { rules: [{ kind: "corrupt", rate: 1, bytes: count }] },
            "7",
          );
          const [copy] = copiesOf(injector.decide("a", "b", 0, original));
          const changed = [...copy!.bytes!].filter((byte, i) => byte !== before[i]);
          expect(changed).toHaveLength(Math.min(count, original.length));
          expect(copy!.bytes!).toHaveLength(original.length);
          expect(original).toEqual(before);
        },
      ),
    );
  });

  test("a truncate rule shortens the message but leaves at least one byte", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 2, maxLength: 50 }), fc.string(), (original, seed) => {
        const injector = new FaultInjector({ rules: [{ kind: "truncate", rate: 1 }] }, seed);
        const [copy] = copiesOf(injector.decide("a", "b", 0, original));
        expect(copy!.bytes!.length).toBeGreaterThan(0);
        expect(copy!.bytes!.length).toBeLessThan(original.length);
        expect(copy!.bytes).toEqual(original.slice(0, copy!.bytes!.length));
      }),
    );
  });

  test("injects no fault when a message is too short to truncate or corrupt", () => {
    const plan: FaultPlan = {
      rules: [
        { kind: "truncate", rate: 1 },
        { kind: "corrupt", rate: 1 },
      ],
    };
    const injector = new FaultInjector(plan, "7");
    expect(injector.decide("a", "b", 0, new Uint8Array())).toEqual({ kind: "pass" });
    expect(injector.decide("a", "b", 0, Uint8Array.of(1)).kind).toBe("deliver");
    expect(injector.fired).toEqual([0, 1]);
  });

  test("reports which rule rejected or dropped a message", () => {
    const passing: Rule = { kind: "loss", rate: 0 };
    expect(singleOutcome(passing, { kind: "saturate", rate: 1 })).toEqual({
      kind: "reject",
      rule: 1,
    });
    expect(singleOutcome(passing, { kind: "loss", rate: 1 })).toEqual({ kind: "drop", rule: 1 });
  });
});

describe("rule filters", () => {
  test.each([
    ["a", "b", "pass"],
    ["a", "c", "drop"],
    ["c", "a", "drop"],
    ["c", "d", "drop"],
    ["d", "e", "pass"],
    ["e", "a", "drop"],
  ])(
    "with a partition between {a, b} and {c}, a message from %s to %s has the outcome %s",
    (from, to, kind) => {
      const rule: Rule = { kind: "partition", groups: [["a", "b"], ["c"]] };
      expect(applyPlan({ rules: [rule] }, "7", [{ from, to, atMs: 0 }])[0]!.kind).toBe(kind);
    },
  );

  test.each([
    ["a", "b", "drop"],
    ["b", "a", "pass"],
    ["a", "c", "pass"],
    ["c", "b", "pass"],
  ])("one-way partition from a to b: sending from %s to %s yields %s", (from, to, kind) => {
    const rule: Rule = { kind: "cut", from: ["a"], to: ["b"] };
    expect(applyPlan({ rules: [rule] }, "7", [{ from, to, atMs: 0 }])[0]!.kind).toBe(kind);
  });

  test("the 'carrying' filter selects messages by whether they contain an update", () => {
    const traffic = [true, false].map((carriesUpdate) => ({
      from: "a",
      to: "b",
      atMs: 0,
      carriesUpdate,
    }));
    const lost = (carrying: "summary" | "update") =>
      lostOf(applyPlan({ rules: [{ kind: "loss", rate: 1, carrying }] }, "7", traffic));
    expect(lost("update")).toEqual([true, false]);
    expect(lost("summary")).toEqual([false, true]);
  });

  test("ignores process and store rules when handling messages", () => {
    const injector = new FaultInjector(
      {
        rules: [
          { kind: "crash", everyMs: 1, downMs: 1 },
          { kind: "write-error", rate: 1 },
        ],
      },
      "7",
    );
    expect(injector.idle).toBe(true);
    injector.recordFiring(0);
    injector.recordFiring(0, 2);
    expect(injector.fired).toEqual([3, 0]);
    expect(injector.neverFired()).toEqual([1]);
  });

  test("a time window includes its start and excludes its end", () => {
    const rule: Rule = { kind: "loss", rate: 1, afterMs: 10, untilMs: 20 };
    const times = [9.99, 10, 19.99, 20].map((atMs) => ({ from: "a", to: "b", atMs }));
    const kinds = applyPlan({ rules: [rule] }, "7", times).map(({ kind }) => kind);
    expect(kinds).toEqual(["pass", "drop", "drop", "pass"]);
  });
});

describe("combined rules", () => {
  test("adds up delays separately for each copy of a duplicated message", () => {
    const both = singleOutcome({ kind: "delay", delayMs: 5 }, { kind: "delay", delayMs: 2 });
    expect(copiesOf(both)[0]!.delayMs).toBe(7);
    const outcome = singleOutcome(
      { kind: "delay", delayMs: 5 },
      { kind: "duplicate", rate: 1, copies: 1 },
      { kind: "delay", delayMs: 2, jitterMs: 100 },
    );
    const [first, second] = copiesOf(outcome).map(({ delayMs }) => delayMs);
    expect(first).toBeGreaterThanOrEqual(7);
    expect(second).toBeGreaterThanOrEqual(7);
    expect(first).not.toBe(second);
    expect(outcome).toMatchObject({
      firings: [
        { rule: 0, count: 1 },
        { rule: 1, count: 1 },
        { rule: 2, count: 2 },
      ],
    });
  });

  test("applies later rules to each copy of a duplicated message independently", () => {
    const results = series(
      2000,
      { kind: "duplicate", rate: 1, copies: 1 },
      { kind: "corrupt", rate: 0.5 },
    ).map((outcome) => copiesOf(outcome).map(({ bytes }) => bytes !== undefined));
    for (const [first, second] of [
      [true, true],
      [true, false],
      [false, true],
      [false, false],
    ]) {
      const fraction = results.filter(([a, b]) => a === first && b === second).length / 2000;
      // The expected fraction is 0.25, and the tolerance is about five standard deviations.
      expect(Math.abs(fraction - 0.25)).toBeLessThan(0.05);
    }
  });

  test("when a rule drops a message, no other rule is counted as fired", () => {
    const rules: Rule[] = [
      { kind: "duplicate", rate: 1, copies: 2 },
      { kind: "loss", rate: 1 },
      { kind: "saturate", rate: 1 },
    ];
    const injector = new FaultInjector({ rules }, "7");
    expect(injector.decide("a", "b", 0, BYTES)).toEqual({ kind: "drop", rule: 1 });
    expect(injector.fired).toEqual([0, 1, 0]);
    expect(injector.neverFired()).toEqual([0, 2]);
  });

  test("delivers at most COPIES_MAX copies of a message when several duplicate rules match", () => {
    const rules = Array.from({ length: 10 }, () => ({
      kind: "duplicate" as const,
      rate: 1,
      copies: 16,
    }));
    const outcome = singleOutcome(...rules);
    expect(copiesOf(outcome)).toHaveLength(COPIES_MAX);
    const added = outcome.kind === "deliver" ? outcome.firings.map(({ count }) => count) : [];
    expect(added).toEqual([16, 16, 16, 15]);
  });

  test("counts every affected message and never modifies the original bytes", async () => {
    await fc.assert(
      fc.property(anyRules, anyTraffic, (rules, traffic) => {
        const injector = new FaultInjector({ rules }, "7", ROBOTS);
        const bytes = BYTES.slice();
        const expected = rules.map(() => 0);
        for (const { from, to, atMs, carriesUpdate } of traffic) {
          const outcome = injector.decide(from, to, atMs, bytes, carriesUpdate);
          if (outcome.kind === "drop" || outcome.kind === "reject") expected[outcome.rule]! += 1;
          if (outcome.kind === "deliver")
            for (const { rule } of outcome.firings) expected[rule]! += 1;
        }
        expect(injector.fired).toEqual(expected);
        expect(injector.neverFired()).toEqual(
          expected.flatMap((count, rule) => (count === 0 ? [rule] : [])),
        );
        expect(bytes).toEqual(BYTES);
      }),
    );
  });
});
