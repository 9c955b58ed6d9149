import { expect, test } from "vitest";
import { KINDS } from "../../../../workbench/checkers/transactions/cycle_kinds.ts";
import {
  MODELS,
  boundary,
  forbiddenBy,
  modelNamed,
  ruledOutBy,
} from "../../../../workbench/checkers/transactions/models.ts";

test("ruledOutBy and forbiddenBy agree for every anomaly and model", () => {
  const names = [
    ...KINDS.map(({ name }) => name),
    "G1a",
    "G1b",
    "internal",
    "lost-update",
    "duplicate-elements",
    "cyclic-versions",
    "dirty-update",
    "incompatible-order",
    "future-read",
  ];
  for (const name of names) {
    const out = ruledOutBy([name]);
    for (const model of MODELS)
      expect([name, model, forbiddenBy([model]).has(name)]).toEqual([name, model, out.has(model)]);
  }
});

test("boundary() returns the weakest consistency models that the given anomalies violate", () => {
  expect(boundary(["G1a"]).not).toEqual(["read-committed"]);
  expect(boundary(["internal"]).not).toEqual(["read-atomic"]);
  expect(boundary(["lost-update"]).not).toEqual(["cursor-stability", "update-atomic"]);
  expect(boundary(["G0-realtime"]).not).toEqual(["strong-read-uncommitted"]);
  expect(boundary(["G2-item-realtime"])).toMatchObject({
    not: ["strict-serializable"],
    alsoNot: [],
  });
  expect(boundary([])).toEqual({ not: [], alsoNot: [] });
});

test("resolves aliases of consistency models, such as Adya's isolation level names", () => {
  expect(["PL-1", "PL-2.99", "PL-SS", "conflict-serializable", "toString"].map(modelNamed)).toEqual(
    ["read-uncommitted", "repeatable-read", "strict-serializable", "serializable", undefined],
  );
});
