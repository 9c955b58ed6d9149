import { expect, test } from "vitest";
import { checkHistory } from "../../../workbench/testing/mod.ts";

test.each<[string, unknown]>([
  ["Set", new Set([1])],
  ["Date", [{ at: new Date(0) }]],
])("a built-in model rejects a %s, which it cannot compare", (name, value) => {
  const event = { process: 0, type: "invoke", f: "write", value: value as never } as const;
  expect(() => checkHistory([event], { model: "cas-register" })).toThrow(`got ${name}`);
});

test("abbreviates the backlog in the report of a long queue", () => {
  const history = [
    ...Array.from({ length: 1000 }, (_, value) => ({ f: "enqueue", argument: value, value })),
    { f: "dequeue", argument: null, value: 1 },
  ].flatMap(({ f, argument, value }) => [
    { process: 0, type: "invoke", f, value: argument } as const,
    { process: 0, type: "ok", f, value } as const,
  ]);
  const { state } = checkHistory(history, { model: "queue" }).anomalies[0]!.prefix!.steps.at(-1)!;
  expect(state).toHaveLength(41);
  expect(state).toEqual(expect.arrayContaining([0, 19, "… 960 more …", 980, 999]));
});
