/** Checks what the explanations of single objects say. test/workbench/checkers/proofs.ts checks the proofs. */
import { expect, test } from "vitest";
import { checkHistory, type HistoryEvent } from "../../../workbench/testing/mod.ts";

type Value = HistoryEvent["value"];

function call(
  process: number,
  f: string,
  input: Value,
  output: Value = "OK",
  type: "ok" | "fail" = "ok",
): [HistoryEvent, HistoryEvent] {
  return [
    { process, type: "invoke", f, value: input },
    { process, type, f, value: output },
  ];
}

test.each([
  ["distinct", []],
  ["repeated", call(0, "write", "old")],
])("proves a stale read of %s values without the concurrent writes", (_name, earlier) => {
  const others = Array.from({ length: 9 }, (_, at) => call(at + 1, "write", `other${at}`));
  const [invoked, completed] = call(0, "read", null, "old");
  const history = [
    ...earlier,
    ...call(0, "write", "old"),
    ...call(0, "write", "new"),
    invoked,
    ...others.map(([invocation]) => invocation),
    ...others.map(([, completion]) => completion),
    completed,
  ];
  const { anomalies, explanation } = checkHistory(history, { model: "register" });
  expect(anomalies[0]!.events.map((at) => at - earlier.length)).toEqual([1, 3, 23]);
  expect(explanation).toContain("p0  |write old||write new||read old|");
});

test.each([
  ["register", "write", "read"],
  ["kv", "append", "get"],
] as const)("names the failed update whose value a read of a %s saw", (model, update, read) => {
  const history = [...call(0, update, "a", "a", "fail"), ...call(1, read, null, "a")];
  const [anomaly] = checkHistory(history, { model }).anomalies;
  expect(anomaly!.what).toContain(`${update} "a" -> failed`);
  expect(anomaly!.events).toEqual([1, 3]);
});

test("lists the states before and after a write that a read overlaps", () => {
  const [writeBegins, writeEnds] = call(1, "write", 2);
  const [readBegins, readEnds] = call(2, "read", null, null);
  const earlier = [...call(0, "write", 1), ...call(0, "write", 1)];
  const overlap = [writeBegins, readBegins, writeEnds, readEnds];
  const history = [...earlier, ...overlap, ...call(3, "read", null, 1)];
  const { explanation } = checkHistory(history, { model: "register" });
  expect(explanation).toMatch(/the state could be 1 \(.*\) or 2 /);
});

test.each([
  [1, "1"],
  ["true", true],
  [[1], "[1]"],
])("points out that the written %j and the read %j differ in type", (written, read) => {
  const history = [...call(0, "write", written), ...call(0, "read", null, read)];
  const { explanation } = checkHistory(history, { model: "register" });
  expect(explanation).toContain(`${JSON.stringify(written)} was written, but has another type`);
  expect(explanation).toContain(`process 0: read ${JSON.stringify(read)}`);
});
