/**
 * Generates small concurrent histories for the brute-force tests of sets, counters and logs, and
 * compares `checkHistory` with an oracle on them.
 *
 * @module
 */
import { expect } from "vitest";
import { checkHistory, type HistoryEvent, type Verdict } from "../../../workbench/testing/mod.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { HAS_FIXED_SEEDS, runs, seedFor } from "../../support/runs.ts";
import { allowingNoEvidence } from "./evidence.ts";
import { expectProofs } from "./proofs.ts";

type Value = HistoryEvent["value"];

/** Returns a random integer from 0 up to, but not including, `bound`. */
export type Dice = (bound: number) => number;

/** One operation. `start` and `end` are history indexes, and `end` is Infinity if it never ends. */
export interface Call {
  readonly process: number;
  readonly f: string;
  readonly input: Value;
  readonly final: boolean;
  readonly outcome: "ok" | "fail" | "info";
  readonly start: number;
  end: number;
  output: Value;
}

export interface Intent {
  readonly f: string;
  readonly input: Value;
  readonly final?: boolean;
  /** Waits until no other operation is running, and succeeds more often. */
  readonly isLate?: boolean;
  /** Runs on this one of the three client threads. @default any idle thread */
  readonly thread?: number;
}

/**
 * Runs the operations on three client threads. `perform` is called between the invocation and the
 * completion. It is called for some failed operations too, which makes their failure a lie.
 */
export function interleave(
  dice: Dice,
  intents: readonly Intent[],
  perform: (call: Call) => Value,
): { calls: Call[]; history: HistoryEvent[] } {
  const calls: Call[] = [];
  const history: HistoryEvent[] = [];
  const processes = [0, 1, 2];
  const running = new Map<number, { call: Call; isPerformed: boolean }>();
  while (calls.length < intents.length || running.size > 0) {
    const thread = dice(3);
    const active = running.get(thread);
    if (active === undefined) {
      const intent = intents[calls.length];
      if (intent === undefined || (intent.thread ?? thread) !== thread) continue;
      const { f, input, final = false, isLate = false } = intent;
      if (isLate && running.size > 0 && dice(30) > 0) continue;
      const outcome = (["fail", "info"] as const)[dice(isLate ? 30 : 7)] ?? "ok";
      const process = processes[thread]!;
      const start = history.length;
      const call: Call = { process, f, input, final, outcome, start, end: Infinity, output: input };
      history.push({ process, type: "invoke", f, value: input, final });
      calls.push(call);
      running.set(thread, { call, isPerformed: false });
      continue;
    }
    const { call } = active;
    const { process, f, final, outcome } = call;
    if (!active.isPerformed) {
      active.isPerformed = true;
      const output = dice({ ok: 1, info: 2, fail: 5 }[outcome]) === 0 ? perform(call) : null;
      if (outcome === "ok") call.output = output;
      continue;
    }
    running.delete(thread);
    if (outcome === "info") processes[thread]! += 3;
    if (outcome === "info" && dice(3) === 0) continue;
    call.end = history.length;
    history.push({ process, type: outcome, f, value: call.output, final });
  }
  return { calls, history };
}

/** Asserts that `checkHistory` and the oracle agree on a varied sample of histories. */
export function expectAgreement(
  model: Parameters<typeof checkHistory>[1]["model"] & string,
  generate: (dice: Dice) => ReturnType<typeof interleave>,
  oracle: (calls: readonly Call[]) => Verdict,
): void {
  const count = runs(300, 5000);
  const verdicts: Verdict[] = [];
  const outcomes = new Set<string>();
  for (let seed = 0; seed < count; seed++) {
    const random = seededRandom(seedFor(`${model} ${seed}`));
    const { calls, history } = generate((bound) => randomBelow(random, bound));
    const verdict = checkHistory(history, { model });
    const expected = allowingNoEvidence(oracle(calls), verdict, history);
    const { valid, explanation } = verdict;
    if (valid !== expected) {
      const events = history.map((event) => JSON.stringify(event)).join("\n");
      expect.fail(`seed ${seed}: expected ${expected}, got ${valid}\n${explanation}\n${events}`);
    }
    expectProofs(history, { model });
    verdicts.push(valid);
    for (const { outcome, end } of calls) outcomes.add(end === Infinity ? "pending" : outcome);
  }
  if (!HAS_FIXED_SEEDS) return;
  expect([...outcomes].toSorted()).toEqual(["fail", "info", "ok", "pending"]);
  expect(verdicts.filter((valid) => valid === false).length).toBeGreaterThanOrEqual(count / 4);
  expect(verdicts.filter((valid) => valid === true).length).toBeGreaterThanOrEqual(count / 5);
}

export function subsetsOf<T>(items: readonly T[]): T[][] {
  return items.reduce<T[][]>((all, item) => all.flatMap((some) => [some, [...some, item]]), [[]]);
}
