/** Checks the scan that refutes a register's history when the search is too slow. */
import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { checkLinearizability } from "../../../../workbench/checkers/linearizability/linearizability.ts";
import { casRegister } from "../../../../workbench/checkers/register_model.ts";
import { checkHistory } from "../../../../workbench/testing/mod.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";

const model = casRegister("strict");

const withoutSearch = (history: readonly HistoryEvent[]) =>
  checkLinearizability(history, { model, limits: { stepsMax: 0 } }).results[0]!;

function call(
  process: number,
  f: string,
  value: Json,
  type: "ok" | "fail" | "info" = "ok",
): HistoryEvent[] {
  return [
    { process, type: "invoke", f, value: f === "read" ? null : value },
    { process, type, f, value, ...(type === "fail" && { error: "precondition-failed" }) },
  ];
}

/** Returns a history of 50 clients that write and read 30 values, which no search can exhaust. */
function crowded(): HistoryEvent[] {
  const random = seededRandom("crowded");
  const history: HistoryEvent[] = [];
  const clients = new Map<number, { events: HistoryEvent[]; hasEffect: boolean }>();
  let state: Json = null;
  for (let move = 0; move < 6000 || clients.size > 0; move++) {
    const process = randomBelow(random, 50);
    const client = clients.get(process);
    if (client === undefined) {
      if (move >= 6000) continue;
      const events = call(move, random() < 0.5 ? "read" : "write", randomBelow(random, 30));
      history.push(events[0]!);
      clients.set(process, { events, hasEffect: false });
    } else if (client.hasEffect) {
      history.push(client.events[1]!);
      clients.delete(process);
    } else {
      const completion = client.events[1]!;
      if (completion.f === "write") state = completion.value;
      client.events[1] = { ...completion, value: state };
      client.hasEffect = true;
    }
  }
  return history;
}

test.each([
  ["was never written", call(-1, "read", 77), 1],
  [
    'the state was "last"',
    [...call(-1, "write", "last"), ...call(-1, "cas", ["last", 1], "fail")],
    2,
  ],
  ['the state was "last"', [...call(-1, "write", "last"), ...call(-1, "read", 1)], 2],
])("refutes a crowded history: %s (%#)", (reason, ending, proofSize) => {
  const history = [...crowded(), ...ending];
  const { failure } = withoutSearch(history);
  expect(failure?.proof).toHaveLength(proofSize);
  expect(failure?.explanation).toContain(reason);
  expect(checkHistory(history, { model: "cas-register" }).valid).toBe(false);
});

test("knows that an indeterminate write took effect before it was read", () => {
  const start = [...call(0, "write", 1, "info"), ...call(1, "read", 1)];
  const end = [...call(1, "write", 2), ...call(1, "cas", [2, 3], "fail")];
  expect(withoutSearch([...start, ...end]).failure?.proof).toHaveLength(3);
  expect(withoutSearch([...start.slice(0, 2), ...end]).valid).toBe(true);
});

test("refutes only histories that the search refutes, with a proof", () => {
  const random = seededRandom("unsupported");
  const value = () => randomBelow(random, 4) || null;
  let refutedCount = 0;
  for (let run = 0; run < 5000; run++) {
    const calls = Array.from({ length: 3 + randomBelow(random, 5) }, (_, process) => {
      const f = ["read", "write", "write", "cas"][randomBelow(random, 4)]!;
      const type = random() < 0.2 ? "info" : f === "cas" && random() < 0.7 ? "fail" : "ok";
      const [invoked, completed] = call(
        process,
        f,
        f === "cas" ? [value(), value()] : value(),
        type,
      );
      return [
        { event: invoked!, at: process },
        { event: completed!, at: process + 0.1 + 4 * random() ** 2 },
      ];
    });
    const history = calls
      .flat()
      .sort((a, b) => a.at - b.at)
      .map(({ event }) => event);
    const { failure } = withoutSearch(history);
    if (failure === undefined || failure.prefix !== undefined) continue;
    refutedCount += 1;
    for (const density of [0, 0.5, 0.8, 1]) {
      const kept = new Set<unknown>([...calls.keys()].filter(() => random() < density));
      for (const { process } of failure.proof) kept.add(process);
      const part = history.filter(({ process }) => kept.has(process));
      expect(checkLinearizability(part, { model }).valid, JSON.stringify(history)).toBe(false);
    }
  }
  expect(refutedCount).toBeGreaterThan(200);
});

test("advises distinct values only if a value is written twice", () => {
  const advice = "no value is written twice";
  const repeated = [...call(0, "write", 1), ...call(0, "write", 1), ...call(0, "read", 1)];
  expect(withoutSearch(repeated).reason).toContain(advice);
  // Updates that only build on each other need a search, although their values are distinct.
  const circular = [call(0, "cas", [1, 2]), call(1, "cas", [2, 1])];
  const { reason } = withoutSearch([0, 1].flatMap((at) => circular.map((events) => events[at]!)));
  expect(reason).toContain("fewer clients");
  expect(reason).not.toContain(advice);
});
