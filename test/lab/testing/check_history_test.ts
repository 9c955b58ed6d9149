import { expect, test } from "vitest";
import { checkHistory } from "../../../lab/testing/mod.ts";

test.each<[string, unknown]>([
  ["Set", new Set([1])],
  ["Date", [{ at: new Date(0) }]],
])("a built-in model rejects a %s, which it cannot compare", (name, value) => {
  const event = { process: 0, type: "invoke", f: "write", value: value as never } as const;
  expect(() => checkHistory([event], { model: "cas-register" })).toThrow(`got ${name}`);
});
