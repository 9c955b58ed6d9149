/**
 * Tests the effect and the statistical rate of each kind of message rule.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { DELAY_MS_MAX, type Rule } from "../../../lib/faults/plan.ts";
import { FaultInjector } from "../../../lib/faults/fault_injector.ts";
import { MESSAGE_BYTES_MAX } from "../../../lib/transport/transport.ts";
import {
  BYTES,
  singleOutcome,
  copiesOf,
  delaysOf,
  applyPlan,
  lostOf,
  mean,
  series,
} from "../../support/fault_outcomes.ts";

/** Returns the delays that `rule` applies to messages sent from a to b at the given times. */
function delaysAt(rule: Rule, ...timesMs: number[]): number[] {
  const traffic = timesMs.map((atMs) => ({ from: "a", to: "b", atMs }));
  return delaysOf(applyPlan({ rules: [rule] }, "7", traffic));
}

/**
 * Applies a rule that always fires and returns the delivered bytes, or `undefined` if they are
 * unchanged.
 */
function deliveredBytes(rule: Rule, bytes: Uint8Array, seed = "7"): Uint8Array | undefined {
  const before = bytes.slice();
  const outcome = new FaultInjector({ rules: [rule] }, seed).decide("a", "b", 0, bytes);
  expect(bytes, "the sender's buffer").toEqual(before);
  return copiesOf(outcome)[0]!.bytes;
}

/** Returns the length of each run of consecutive `true` values. */
function runs(values: readonly boolean[]): number[] {
  const lengths: number[] = [];
  for (const [i, value] of values.entries()) {
    if (value && !values[i - 1]) lengths.push(0);
    if (value) lengths[lengths.length - 1]! += 1;
  }
  return lengths;
}

describe("burst-loss", () => {
  test("matches the loss rate and mean burst length of the Gilbert model", () => {
    const lost = lostOf(series(200_000, { kind: "burst-loss", enterRate: 0.02, leaveRate: 0.25 }));
    const fraction = lost.filter(Boolean).length / lost.length;
    // The expected loss rate is enterRate / (enterRate + leaveRate). The tolerance is about five
    // standard deviations.
    expect(Math.abs(fraction - 0.0741)).toBeLessThan(0.008);
    // The expected burst length is 1 / 0.25, and the tolerance is about five standard deviations.
    expect(Math.abs(mean(runs(lost)) - 4)).toBeLessThan(0.3);
  });

  test("applies a separate loss rate in each state, as in the Gilbert-Elliott model", () => {
    const rule: Rule = {
      kind: "burst-loss",
      enterRate: 0.1,
      leaveRate: 0.3,
      lossRate: 0.8,
      calmLossRate: 0.1,
    };
    const lost = lostOf(series(100_000, rule)).filter(Boolean).length;
    // The link is in the bad state a quarter of the time: 0.25 * 0.8 + 0.75 * 0.1.
    expect(Math.abs(lost / 100_000 - 0.275)).toBeLessThan(0.015);
  });

  test("tracks loss bursts independently for each link", () => {
    const stuck: Rule = { kind: "burst-loss", enterRate: 1, leaveRate: 0 };
    const never: Rule = { kind: "burst-loss", enterRate: 0, leaveRate: 0 };
    expect(lostOf(series(3, stuck))).toEqual([true, true, true]);
    expect(lostOf(series(3, never))).toEqual([false, false, false]);
    const flip: Rule = { kind: "burst-loss", enterRate: 1, leaveRate: 1 };
    const traffic = ["b", "c", "b", "c"].map((to) => ({ from: "a", to, atMs: 0 }));
    expect(lostOf(applyPlan({ rules: [flip] }, "7", traffic))).toEqual([true, true, false, false]);
  });
});

test("a stateful rule updates its state even outside its time window", () => {
  const traffic = [0, 20, 30, 40].map((atMs) => ({ from: "a", to: "b", atMs }));
  const rules: Rule[] = [
    { kind: "burst-loss", enterRate: 1, leaveRate: 1 },
    { kind: "periodic-loss", every: 2 },
  ];
  for (const rule of rules) {
    const wide = lostOf(applyPlan({ rules: [rule] }, "7", traffic));
    const narrow = lostOf(applyPlan({ rules: [{ ...rule, afterMs: 10 }] }, "7", traffic));
    expect(narrow).toEqual([false, ...wide.slice(1)]);
    expect(new Set(narrow.slice(1)).size).toBe(2);
  }
});

describe("periodic-loss", () => {
  test("drops every nth message on each link", () => {
    const lost = lostOf(series(9, { kind: "periodic-loss", every: 3 }));
    expect(lost.flatMap((was, i) => (was ? [i + 1] : []))).toEqual([3, 6, 9]);
    const traffic = ["b", "c", "b", "c"].map((to) => ({ from: "a", to, atMs: 0 }));
    expect(
      lostOf(applyPlan({ rules: [{ kind: "periodic-loss", every: 2 }] }, "7", traffic)),
    ).toEqual([false, false, true, true]);
  });

  test("'periodic-loss' counts only matching messages, including those dropped by other rules", () => {
    const updatesOnly: Rule = { kind: "periodic-loss", every: 2, carrying: "update" };
    const traffic = [true, false, true, true, false, true].map((carriesUpdate) => ({
      from: "a",
      to: "b",
      atMs: 0,
      carriesUpdate,
    }));
    expect(lostOf(applyPlan({ rules: [updatesOnly] }, "7", traffic))).toEqual([
      false,
      false,
      true,
      false,
      false,
      true,
    ]);
    const rules: Rule[] = [
      { kind: "periodic-loss", every: 3 },
      { kind: "periodic-loss", every: 2, to: ["b"] },
    ];
    const by = series(6, ...rules).map((outcome) =>
      outcome.kind === "drop" ? outcome.rule : "pass",
    );
    expect(by).toEqual(["pass", 1, 0, 1, "pass", 0]);
  });
});

test("an 'oversize-loss' rule drops only messages larger than bytesMax", () => {
  expect(singleOutcome({ kind: "oversize-loss", bytesMax: BYTES.length }).kind).toBe("pass");
  expect(singleOutcome({ kind: "oversize-loss", bytesMax: BYTES.length - 1 }).kind).toBe("drop");
});

describe("replay and echo", () => {
  test("a replay rule delivers the original message and a delayed copy", () => {
    const outcome = singleOutcome(
      { kind: "delay", delayMs: 5 },
      { kind: "replay", rate: 1, delayMs: 100 },
    );
    expect(copiesOf(outcome).map(({ delayMs }) => delayMs)).toEqual([5, 105]);
    expect(outcome).toMatchObject({ firings: [{ count: 1 }, { rule: 1, count: 1 }] });
  });

  test("an echo rule delivers a message once to the receiver and once to the sender", () => {
    const outcome = singleOutcome({ kind: "echo", rate: 1 });
    expect(copiesOf(outcome).map(({ toSender }) => toSender)).toEqual([false, true]);
    expect(outcome).toMatchObject({ firings: [{ rule: 0, count: 1 }] });
  });

  test("replay and echo rules fire at the configured rate", () => {
    for (const rule of [
      { kind: "replay", rate: 0.3, delayMs: 1 },
      { kind: "echo", rate: 0.3 },
    ] as const) {
      const hit = series(10_000, rule).filter(({ kind }) => kind === "deliver").length;
      // The tolerance of 230 is five standard deviations.
      expect(Math.abs(hit - 3000)).toBeLessThan(230);
    }
  });
});

describe("random delays", () => {
  test("exponential delays have the expected mean and tail", () => {
    const delays = delaysOf(series(50_000, { kind: "exponential-delay", meanMs: 20 }));
    // The tolerance of 0.45 is five standard deviations.
    expect(Math.abs(mean(delays) - 20)).toBeLessThan(0.45);
    const beyond = delays.filter((delayMs) => delayMs > 40).length / delays.length;
    expect(Math.abs(beyond - Math.exp(-2))).toBeLessThan(0.008);
  });

  test("Pareto delays have the expected minimum, mean and tail", () => {
    const delays = delaysOf(series(50_000, { kind: "pareto-delay", minMs: 5, shape: 3 }));
    expect(delays.reduce((least, delayMs) => Math.min(least, delayMs))).toBeGreaterThanOrEqual(5);
    // The expected mean is minMs * shape / (shape - 1) = 7.5 ms. A single delay has a standard
    // deviation of 4.3 ms.
    expect(Math.abs(mean(delays) - 7.5)).toBeLessThan(0.1);
    const beyond = delays.filter((delayMs) => delayMs > 10).length / delays.length;
    expect(Math.abs(beyond - 1 / 8)).toBeLessThan(0.008);
  });

  test("caps random delays at DELAY_MS_MAX", () => {
    const pareto = delaysOf(series(1000, { kind: "pareto-delay", minMs: 1, shape: 0.1 }));
    const exponential = delaysOf(series(1000, { kind: "exponential-delay", meanMs: DELAY_MS_MAX }));
    expect(Math.max(...pareto)).toBe(DELAY_MS_MAX);
    expect(Math.max(...exponential)).toBe(DELAY_MS_MAX);
  });

  test("delays only the configured fraction of messages", () => {
    const delays = delaysOf(
      series(10_000, { kind: "pareto-delay", minMs: 1, shape: 2, rate: 0.3 }),
    );
    expect(Math.abs(delays.filter((delayMs) => delayMs > 0).length - 3000)).toBeLessThan(230);
  });
});

describe("clog", () => {
  const rule: Rule = { kind: "clog", everyMs: 100, forMs: 30 };
  const times = Array.from({ length: 400 }, (_, i) => i);

  test("holds messages until a stall ends", () => {
    const delays = delaysAt(rule, ...times);
    expect(delays.filter((delayMs) => delayMs > 0)).toHaveLength(120);
    // All held messages are delivered together when the stall ends, which is at the same offset in
    // every 100 ms period.
    const ends = times.filter((_, i) => delays[i]! > 0).map((atMs) => atMs + delays[atMs]!);
    expect(new Set(ends.map((endMs) => (endMs % 100).toFixed(6))).size).toBe(1);
    expect(Math.max(...delays)).toBeLessThanOrEqual(30);
  });

  test("stalls different links at different times", () => {
    const starts = ["b", "c", "d", "e"].map((to) => {
      const traffic = times.map((atMs) => ({ from: "a", to, atMs }));
      const delays = delaysOf(applyPlan({ rules: [rule] }, "7", traffic));
      return delays.findIndex((delayMs) => delayMs > 29);
    });
    expect(new Set(starts).size).toBeGreaterThan(2);
  });

  test("releases a stalled link when the rule's time window ends", () => {
    const always: Rule = { kind: "clog", everyMs: 100, forMs: 100, untilMs: 250 };
    const delays = delaysAt(always, ...times);
    expect(delays[249]).toBeLessThanOrEqual(1);
    expect(delays[250]).toBe(0);
  });
});

describe("throttle", () => {
  const rule: Rule = { kind: "throttle", messagesPerSec: 10 };

  test("queues messages that exceed the rate limit", () => {
    expect(delaysAt(rule, 0, 0, 0, 150, 1000, 1050)).toEqual([0, 100, 200, 150, 0, 50]);
    expect(series(1, rule)[0]).toEqual({ kind: "pass" });
  });

  test("each link has its own queue", () => {
    const traffic = ["b", "c", "b", "c"].map((to) => ({ from: "a", to, atMs: 0 }));
    expect(delaysOf(applyPlan({ rules: [rule] }, "7", traffic))).toEqual([0, 0, 100, 100]);
  });

  test("a message counts once toward the rate limit even if it is dropped or duplicated", () => {
    const [, , third] = series(3, { kind: "periodic-loss", every: 2 }, rule);
    expect(copiesOf(third!)[0]!.delayMs).toBe(200);
    const [, second] = series(2, { kind: "duplicate", rate: 1, copies: 1 }, rule);
    expect(copiesOf(second!).map(({ delayMs }) => delayMs)).toEqual([100, 100]);
  });

  test("throttles only while active and caps the delay at DELAY_MS_MAX", () => {
    const until = { ...rule, afterMs: 100, untilMs: 250 };
    expect(delaysAt(until, 0, 0, 100, 100, 100, 260)).toEqual([0, 0, 0, 100, 150, 0]);
    const slowest: Rule = { kind: "throttle", messagesPerSec: 1000 / DELAY_MS_MAX };
    expect(delaysAt(slowest, 0, 0, 0, 0)).toEqual([0, DELAY_MS_MAX, DELAY_MS_MAX, DELAY_MS_MAX]);
  });
});

describe("corruption", () => {
  const anyBytes = fc.uint8Array({ minLength: 1, maxLength: 50 });
  const anyCount = fc.integer({ min: 1, max: 60 });

  test("a pad rule appends bytes and preserves the original ones", async () => {
    await fc.assert(
      fc.property(anyBytes, anyCount, (bytes, count) => {
        const arrived = deliveredBytes({ kind: "pad", rate: 1, bytes: count }, bytes)!;
        expect(arrived).toHaveLength(bytes.length + count);
        expect(arrived.subarray(0, bytes.length)).toEqual(bytes);
      }),
    );
  });

  test("a pad rule never grows a message beyond the size limit", () => {
    const pad: Rule = { kind: "pad", rate: 1, bytes: 16 };
    expect(deliveredBytes(pad, new Uint8Array(MESSAGE_BYTES_MAX - 4))).toHaveLength(
      MESSAGE_BYTES_MAX,
    );
    expect(deliveredBytes(pad, new Uint8Array(MESSAGE_BYTES_MAX))).toBeUndefined();
  });

  test("a 'blank' rule sets consecutive bytes to zero", async () => {
    await fc.assert(
      fc.property(anyBytes, anyCount, fc.string(), (given, count, seed) => {
        const bytes = given.map((byte) => byte || 1);
        const arrived = deliveredBytes({ kind: "blank", rate: 1, bytes: count }, bytes, seed)!;
        const changed = [...arrived.keys()].filter((i) => arrived[i] !== bytes[i]);
        expect(changed).toHaveLength(Math.min(count, bytes.length));
        expect(changed.at(-1)! - changed[0]! + 1).toBe(changed.length);
        expect(changed.every((i) => arrived[i] === 0)).toBe(true);
      }),
    );
  });

  test("a 'blank' rule does not fire on bytes that are already zero", () => {
    expect(deliveredBytes({ kind: "blank", rate: 1, bytes: 4 }, new Uint8Array(4))).toBeUndefined();
  });

  test("a 'garbage' rule changes the message's content but not its length", async () => {
    await fc.assert(
      fc.property(anyBytes, fc.string(), (bytes, seed) => {
        const arrived = deliveredBytes({ kind: "garbage", rate: 1 }, bytes, seed)!;
        expect(arrived).toHaveLength(bytes.length);
        expect(arrived).not.toEqual(bytes);
      }),
    );
    // Try many seeds to cover the 1-in-256 case in which the random byte equals the original.
    for (let seed = 0; seed < 2000; seed++) {
      expect(
        deliveredBytes({ kind: "garbage", rate: 1 }, Uint8Array.of(7), String(seed)),
      ).not.toEqual(Uint8Array.of(7));
    }
    const arrived = deliveredBytes({ kind: "garbage", rate: 1 }, new Uint8Array(1000))!;
    expect(new Set(arrived).size).toBeGreaterThan(200);
  });

  test("padding is the only kind of corruption that affects an empty message", () => {
    const rules: Rule[] = [
      { kind: "corrupt", rate: 1 },
      { kind: "blank", rate: 1 },
      { kind: "garbage", rate: 1 },
    ];
    for (const rule of rules) expect(deliveredBytes(rule, new Uint8Array())).toBeUndefined();
    expect(deliveredBytes({ kind: "pad", rate: 1, bytes: 2 }, new Uint8Array())).toHaveLength(2);
  });

  test("applies both corruption rules when two match the same message", () => {
    const pad: Rule = { kind: "pad", rate: 1, bytes: 8 };
    const outcome = singleOutcome(pad, pad);
    expect(copiesOf(outcome)[0]!.bytes).toHaveLength(BYTES.length + 16);
    expect(outcome).toMatchObject({ firings: [{ rule: 0 }, { rule: 1 }] });
  });
});
