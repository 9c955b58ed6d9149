/**
 * Tests that fault outcomes depend only on the plan, the seed and the message's sequence number on
 * its link.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Rule } from "../../../lib/faults/plan.ts";
import {
  type MessageOutcome,
  FaultInjector,
  type MessageContext,
} from "../../../lib/faults/fault_injector.ts";
import { hash32 } from "../../../lib/random.ts";
import {
  anyDelay,
  anyDrop,
  anyRule,
  anyRules,
  anyWindowIndependentRule,
  anyTraffic,
  ROBOTS,
} from "../../support/any_rule.ts";
import {
  BYTES,
  copiesOf,
  applyPlan,
  type TestMessage,
  series,
} from "../../support/fault_outcomes.ts";

/**
 * Sends 1,000 messages and returns whether the rule at `index` fired on each. Dropped messages
 * yield `undefined`.
 */
function hits(index: number, ...rules: Rule[]): (boolean | undefined)[] {
  return series(1000, ...rules).map((outcome) => {
    if (outcome.kind === "drop") return undefined;
    return outcome.kind === "deliver" && outcome.firings.some(({ rule }) => rule === index);
  });
}

function isAToB({ from, to }: TestMessage): boolean {
  return from === "a" && to === "b";
}

/**
 * Returns whether rule `index` fired, or `undefined` if another rule dropped or rejected the
 * message.
 */
function hitBy(index: number, outcome: MessageOutcome): boolean | undefined {
  if (outcome.kind === "pass") return false;
  if (outcome.kind === "deliver") return outcome.firings.some(({ rule }) => rule === index);
  return outcome.rule === index || undefined;
}

describe("fault determinism", () => {
  test("produces identical outcomes for the same plan, seed and messages", async () => {
    await fc.assert(
      fc.property(anyRules, anyTraffic, fc.string(), (rules, traffic, seed) => {
        const again = applyPlan({ rules }, seed, traffic, ROBOTS);
        expect(applyPlan({ rules }, seed, traffic, ROBOTS)).toEqual(again);
      }),
    );
  });

  test("a link's outcomes are independent of traffic on other links", async () => {
    await fc.assert(
      fc.property(anyRules, anyTraffic, (rules, traffic) => {
        const among = applyPlan({ rules }, "7", traffic, ROBOTS).filter((_, i) =>
          isAToB(traffic[i]!),
        );
        expect(among).toEqual(applyPlan({ rules }, "7", traffic.filter(isAToB), ROBOTS));
      }),
    );
  });

  test("adding a delay or loss rule does not change which messages are duplicated", () => {
    const rule: Rule = { kind: "duplicate", rate: 0.3, copies: 1 };
    const delay: Rule = { kind: "delay", rate: 0.2, delayMs: 1, jitterMs: 9 };
    const loss: Rule = { kind: "loss", rate: 0.4 };
    const alone = hits(0, rule);
    expect(hits(0, rule, delay)).toEqual(alone);
    expect(hits(1, delay, rule)).toEqual(alone);
    // Adding a loss rule does not change which of the surviving messages are duplicated.
    const afterLoss = hits(2, loss, delay, rule);
    expect(afterLoss).toEqual(
      alone.map((was, i) => (afterLoss[i] === undefined ? undefined : was)),
    );
    expect(afterLoss).toContain(undefined);
  });

  test("adding rules of other kinds does not change which messages a rule affects", async () => {
    const others = fc.array(fc.oneof(anyDrop, anyDelay), { maxLength: 3 });
    await fc.assert(
      fc.property(others, anyRule, others, anyTraffic, (before, rule, after, traffic) => {
        const isOther = ({ kind }: Rule): boolean => kind !== rule.kind;
        const rules = [...before.filter(isOther), rule, ...after.filter(isOther)];
        const index = rules.indexOf(rule);
        const together = applyPlan({ rules }, "7", traffic, ROBOTS).map((outcome) =>
          hitBy(index, outcome),
        );
        const alone = applyPlan({ rules: [rule] }, "7", traffic, ROBOTS).map((outcome) =>
          hitBy(0, outcome),
        );
        expect(together).toEqual(
          alone.map((hit, i) => (together[i] === undefined ? undefined : hit)),
        );
      }),
      { numRuns: 300 },
    );
  });

  test("adding a time window to a rule removes only the faults outside the window", async () => {
    await fc.assert(
      fc.property(anyWindowIndependentRule, anyTraffic, (rule, traffic) => {
        const wide = applyPlan({ rules: [rule] }, "7", traffic, ROBOTS);
        const window = { afterMs: 300, untilMs: 700 };
        const narrow = applyPlan({ rules: [{ ...rule, ...window }] }, "7", traffic, ROBOTS);
        for (const [i, { atMs }] of traffic.entries()) {
          const inside = atMs >= 300 && atMs < 700;
          expect(hitBy(0, narrow[i]!)).toBe(inside && hitBy(0, wide[i]!));
        }
      }),
      { numRuns: 300 },
    );
  });

  test("within its time window, a loss rule drops the same messages as a rule with no window", () => {
    const traffic = Array.from({ length: 300 }, (_, atMs) => ({ from: "a", to: "b", atMs }));
    const [wide, narrow] = [{}, { afterMs: 100, untilMs: 200 }].map((window) =>
      applyPlan({ rules: [{ kind: "loss", rate: 0.5, ...window }] }, "7", traffic).map(
        ({ kind }) => kind,
      ),
    );
    expect(narrow!.slice(100, 200)).toEqual(wide!.slice(100, 200));
    expect(narrow!.filter((kind) => kind === "drop").length).toBeGreaterThan(0);
  });

  test("a message dropped at a low loss rate is also dropped at a higher rate", () => {
    const low = series(1000, { kind: "loss", rate: 0.2 }).map(({ kind }) => kind);
    const high = series(1000, { kind: "loss", rate: 0.5 }).map(({ kind }) => kind);
    expect(low.filter((kind, i) => kind === "drop" && high[i] !== "drop")).toEqual([]);
  });

  test("each seed, link, direction and rule has an independent random stream", () => {
    const loss: Rule = { kind: "loss", rate: 0.5 };
    const pattern = (seed: string, from: string, to: string, planSeed?: string) =>
      applyPlan(
        { rules: [loss], ...(planSeed !== undefined && { seed: planSeed }) },
        seed,
        Array.from({ length: 64 }, () => ({ from, to, atMs: 0 })),
      )
        .map(({ kind }) => kind[0])
        .join("");
    const patterns = [
      pattern("7", "a", "b"),
      pattern("8", "a", "b"),
      pattern("7", "b", "a"),
      pattern("7", "a", "c"),
      pattern("7", "a", "b", "9"),
    ];
    expect(new Set(patterns).size).toBe(patterns.length);
    expect(pattern("8", "a", "b", "9"), "the plan's seed takes precedence").toBe(patterns[4]);
    // Two independent 50% loss rules drop 75% of messages. If they shared their random numbers,
    // they would drop only 50%.
    const lost = series(1000, loss, loss).filter(({ kind }) => kind === "drop").length;
    expect(Math.abs(lost - 750)).toBeLessThan(70);
  });

  test("matches the golden fault outcomes for a fixed seed", () => {
    const [outcome] = series(
      1,
      { kind: "corrupt", rate: 1 },
      { kind: "delay", delayMs: 0, jitterMs: 1 },
    );
    const [copy] = copiesOf(outcome!);
    const at = copy!.bytes!.findIndex((byte, i) => byte !== BYTES[i]);
    expect([at, copy!.bytes![at], copy!.delayMs]).toMatchInlineSnapshot(`
      [
        20,
        132,
        0.40617993636988103,
      ]
    `);
  });

  test("the same messages are dropped regardless of evaluation order", () => {
    const rules: Rule[] = [{ kind: "loss", rate: 0.5 }];
    const evaluateAll = (seqs: readonly number[]) => {
      const injector = new FaultInjector({ rules }, "7");
      return new Map(seqs.map((seq) => [seq, injector.evaluate(createMessage(seq)).kind]));
    };
    const seqs = Array.from({ length: 200 }, (_, i) => i - 100);
    const forward = evaluateAll(seqs);
    expect(new Set(forward.values()).size).toBe(2);
    for (const [seq, kind] of evaluateAll(seqs.toReversed())) expect(kind).toBe(forward.get(seq));
  });

  test("reuses the same 'pass', 'drop' and 'reject' outcome objects across messages", () => {
    for (const rule of [
      { kind: "loss", rate: 0 },
      { kind: "loss", rate: 1 },
      { kind: "saturate", rate: 1 },
    ] as const) {
      const injector = new FaultInjector({ rules: [rule] }, "7");
      expect(injector.evaluate(createMessage(1))).toBe(injector.evaluate(createMessage(2)));
    }
  });

  test("reads the message bytes only for rules that need them", () => {
    const unreadable: MessageContext = {
      ...createMessage(1),
      bytes: () => {
        throw new Error("bytes requested");
      },
    };
    const evaluate = (rule: Rule) => new FaultInjector({ rules: [rule] }, "7").evaluate(unreadable);
    expect(evaluate({ kind: "duplicate", rate: 1, copies: 2 }).kind).toBe("deliver");
    expect(evaluate({ kind: "delay", delayMs: 1 }).kind).toBe("deliver");
    expect(evaluate({ kind: "corrupt", rate: 0 }).kind).toBe("pass");
    expect(() => evaluate({ kind: "corrupt", rate: 1 })).toThrow("bytes requested");
    expect(() => evaluate({ kind: "oversize-loss", bytesMax: 1 })).toThrow("bytes requested");
  });
});

function createMessage(seq: number): MessageContext {
  return {
    from: "a",
    to: "b",
    fromKey: hash32("a"),
    toKey: hash32("b"),
    seq,
    sinceStartMs: 0,
    carriesUpdate: false,
    bytes: () => BYTES,
  };
}
