/**
 * Tests the search for a commit order on histories that are too long to try every order. The verdicts
 * are compared with those of the linearizability checker and of a search over database states.
 */
import { describe, expect, it } from "vitest";

import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import { checkLinearizability } from "../../../../workbench/checkers/linearizability/linearizability.ts";
import { casRegister } from "../../../../workbench/checkers/register_model.ts";
import { checkRwRegister } from "../../../../workbench/checkers/transactions/rw_register.ts";
import { loadCases } from "./oracle.ts";
import { hasSerialOrder } from "./serial_order.ts";
import { runs } from "../../../support/runs.ts";
import { concurrently, type Micro } from "./histories.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import type { Random } from "../../../../lib/random.ts";

/** Generates a concurrent single-register history with occasional stale reads. */
function register(random: Random, stale: number): HistoryEvent[] {
  const history: HistoryEvent[] = [];
  const states: (number | null)[] = [null];
  const open = new Map<number, () => HistoryEvent>();
  const clients = Array.from({ length: 3 }, (_, client) => client);
  for (let step = 0; step < 40; step++) {
    const at = Math.floor(random() * clients.length);
    const process = clients[at]!;
    const end = open.get(process);
    const event = (type: HistoryEvent["type"], f: string, value: number | null): HistoryEvent => ({
      process,
      type,
      f: "txn",
      value: [[f, "x", value]],
    });
    if (end !== undefined) {
      open.delete(process);
      history.push(end());
    } else if (random() < 0.5) {
      history.push(event("invoke", "w", step));
      // Choose at random whether the write takes effect when it is invoked or when it completes.
      // One write in ten gets an unknown outcome.
      const late = random() < 0.5;
      if (!late) states.push(step);
      const isLost = random() < 0.1;
      if (isLost) clients[at] = process + 3;
      open.set(process, () => {
        if (late && !isLost) states.push(step);
        return event(isLost ? "info" : "ok", "w", step);
      });
      if (isLost) history.push(open.get(process)!());
    } else {
      history.push(event("invoke", "r", null));
      const back = random() < stale ? 1 + Math.floor(random() * 3) : 1;
      const value = states.at(-back) ?? null;
      open.set(process, () => event("ok", "r", value));
    }
  }
  return history;
}

function isLinearizable(history: readonly HistoryEvent[]): boolean | "unknown" {
  const steps = history.map((event): HistoryEvent => {
    const [[f, , value]] = event.value as unknown as [[string, string, number | null]];
    return { ...event, f: f === "r" ? "read" : "write", value };
  });
  return checkLinearizability(steps, { model: casRegister("strict") }).valid;
}

describe("single-operation transactions on one register", () => {
  it("accepts a history as strictly serializable if and only if it is linearizable", () => {
    const verdicts = { true: 0, false: 0 };
    for (let seed = 0; seed < 300; seed++) {
      const history = register(seededRandom(`${seed}`), (seed % 3) / 10);
      const expected = isLinearizable(history);
      const { valid, anomalies } = checkRwRegister(history, { mode: "strict" });
      expect({ seed, valid, names: Object.keys(anomalies) }).toMatchObject({ valid: expected });
      verdicts[`${expected as boolean}`] += 1;
    }
    expect(Math.min(...Object.values(verdicts))).toBeGreaterThan(50);
  });
});

it("strict mode agrees with a brute-force search on all recorded histories", () => {
  const wrong: number[] = [];
  for (const { id, history } of loadCases("txn_rw_register")) {
    const { valid } = checkRwRegister(history, { mode: "strict" });
    if (valid !== hasSerialOrder(history)) wrong.push(id);
  }
  expect(wrong).toEqual([]);
});

/**
 * Generates concurrent transactions in which each key has two writes and one read of each. A hidden
 * serial order explains all keys but the first `conflictCount`. The history does not reveal that
 * order, so the search has to guess and backtrack.
 */
function tangle(
  random: Random,
  count: number,
  keyCount: number,
  conflictCount = 0,
): HistoryEvent[] {
  const transactions = Array.from({ length: count }, () => ({
    at: random(),
    steps: [] as Micro[],
  }));
  for (let key = 0; key < keyCount; key++) {
    const drawn = new Set<number>();
    while (drawn.size < 4) drawn.add(randomBelow(random, count));
    const [a, b, c, d] = [...drawn].toSorted((x, y) => x - y);
    for (const [at, t] of (key < conflictCount ? [a, c, b, d] : [a, b, c, d]).entries())
      transactions[t!]!.steps.push([at % 2 === 0 ? "w" : "r", `k${key}`, at >> 1]);
  }
  return concurrently(transactions.toSorted((a, b) => a.at - b.at).map(({ steps }) => steps));
}

it("finds the order of a database whose read-only transactions use old snapshots", () => {
  const random = seededRandom("stale");
  const states: (number | null)[][] = [Array.from({ length: 10 }, () => null)];
  const history = Array.from({ length: 1500 }, (_, t): HistoryEvent[] => {
    const isReadOnly = random() < 0.5;
    const state = [...states.at(-1 - (isReadOnly ? randomBelow(random, states.length) : 0))!];
    const value = Array.from({ length: 3 }, (_step, at): Micro => {
      const key = randomBelow(random, state.length);
      if (isReadOnly) return ["r", `k${key}`, state[key] ?? null];
      state[key] = 3 * t + at;
      return ["w", `k${key}`, 3 * t + at];
    });
    if (!isReadOnly) states.push(state);
    return concurrently([value]);
  }).flat();
  const options = { mode: "strict", models: ["serializable"], stepsMax: 100_000 } as const;
  expect(checkRwRegister(history, options).valid).toBe(true);
});

describe("histories that require backtracking", () => {
  const options = { mode: "strict", models: ["serializable"] } as const;

  it("agrees with a search over database states", () => {
    const random = seededRandom("small");
    const count = runs(60, 2000);
    let validCount = 0;
    for (let run = 0; run < count; run++) {
      const history = tangle(random, 10, 6, 1);
      const expected = hasSerialOrder(history);
      validCount += Number(expected);
      expect(checkRwRegister(history, options).valid, `history ${run}`).toBe(expected);
    }
    expect(Math.min(validCount, count - validCount)).toBeGreaterThan(count / 4);
  });

  it.each(["serializable", "snapshot-isolation"] as const)("finds a hidden %s order", (level) => {
    const random = seededRandom(level);
    for (let run = 0; run < runs(15, 300); run++) {
      const { valid } = checkRwRegister(tangle(random, 200, 200), { ...options, models: [level] });
      expect(valid, `history ${run}`).toBe(true);
    }
  });

  it("is undecided at the step limit, unless an independent group has a violation", () => {
    const difficult = tangle(seededRandom("limit"), 200, 200);
    const limited = { ...options, stepsMax: 100 };
    const { valid, anomalies } = checkRwRegister(difficult, limited);
    expect(valid).toBe("unknown");
    expect(anomalies["undecided"]![0]!.sentence).toContain("serializable was not established");
    const readSkew = concurrently([
      [
        ["w", "x", 1],
        ["w", "y", 1],
      ],
      [
        ["w", "x", 2],
        ["w", "y", 2],
      ],
      [
        ["r", "x", 1],
        ["r", "y", 2],
      ],
    ]);
    expect(checkRwRegister([...difficult, ...readSkew], limited).valid).toBe(false);
  });
});
