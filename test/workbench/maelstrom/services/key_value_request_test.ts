import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import { keyValueRequest } from "../../../../workbench/maelstrom/services/key_value_request.ts";
import type { KeyValueStep } from "../../../../workbench/maelstrom/services/key_value_request.ts";
import type { Body } from "../../../../workbench/node/message.ts";
import { request } from "../../../support/store_requests.ts";

function keyOf(key: Json): number | string {
  const read = keyValueRequest(request("n0", { type: "read", key }));
  if (read.kind === "refused") throw new Error(JSON.stringify(read.response));
  return read.key;
}

function step(body: Body, current: Json | undefined): KeyValueStep {
  const valid = keyValueRequest(request("n0", body));
  if (valid.kind === "refused") throw new Error(JSON.stringify(valid.response));
  return valid.step(current);
}

describe("read", () => {
  test("a read returns the stored value even if that value is null", () => {
    const read = { type: "read", key: "x" };
    expect(step(read, [1])).toEqual({ response: { type: "read_ok", value: [1] } });
    expect(step(read, null)).toEqual({ response: { type: "read_ok", value: null } });
  });

  test("reading a missing key fails with key-does-not-exist (code 20)", () => {
    const response = { type: "error", code: 20, text: "key does not exist" };
    expect(step({ type: "read", key: "x" }, undefined)).toEqual({ response });
  });
});

function cas(from: Json, to: Json, rest: object = {}): Body {
  return { type: "cas", key: "x", from, to, ...rest };
}

test("write sets the key regardless of its current value", () => {
  const write = { type: "write", key: "x", value: 2 };
  for (const current of [undefined, null, 2])
    expect(step(write, current)).toEqual({ response: { type: "write_ok" }, next: 2 });
});

describe("cas", () => {
  test("updates the key when the expected value matches", () => {
    expect(step(cas(1, 2), 1)).toEqual({ response: { type: "cas_ok" }, next: 2 });
  });

  test("compares values by deep equality", () => {
    const from = { a: [1, { b: null, c: "" }], d: 0 };
    const equal = { d: 0, a: [1, { c: "", b: null }] };
    expect(step(cas(from, 2), equal).response).toEqual({ type: "cas_ok" });
    for (const [a, b] of [
      [1, "1"],
      [null, 0],
      [
        [1, 2],
        [2, 1],
      ],
      [{ a: null }, {}],
    ] as const)
      expect(step(cas(a, 2), b).response["code"]).toBe(22);
  });

  test("on a mismatch, returns error code 22 with the current and expected values", () => {
    const text = 'current value {"a":1} is not "1"';
    expect(step(cas("1", 2), { a: 1 })).toEqual({ response: { type: "error", code: 22, text } });
  });

  test("truncates a long value in the error text", () => {
    const { response } = step(cas(1, 2), "a".repeat(1_000_000));
    expect(String(response["text"]).length).toBeLessThan(200);
  });

  test("creates a missing key when create_if_not_exists is set", () => {
    const create = { create_if_not_exists: true };
    expect(step(cas(1, 2, create), undefined)).toEqual({ response: { type: "cas_ok" }, next: 2 });
    expect(step(cas(1, 2, create), 3).response["code"]).toBe(22);
  });

  test("cas on a missing key fails unless create_if_not_exists is set", () => {
    for (const create of [{}, { create_if_not_exists: false }, { create_if_not_exists: null }]) {
      const response = { type: "error", code: 20, text: "key does not exist" };
      expect(step(cas(null, 2, create), undefined)).toEqual({ response });
    }
  });
});

test("compares keys by deep JSON equality", () => {
  const keys: Json[] = [1, "1", null, "null", true, "true", [1], "[1]", { a: 1 }, '{"a":1}', ""];
  expect(new Set(keys.map(keyOf)).size).toBe(keys.length);
  expect(keyOf({ a: 1, b: 2 })).toBe(keyOf({ b: 2, a: 1 }));
});

test("treats an omitted value as null", () => {
  expect(step({ type: "write", key: 1 }, 2)).toEqual({
    response: { type: "write_ok" },
    next: null,
  });
  const done = { response: { type: "cas_ok" } };
  expect(step({ type: "cas", key: 1, to: 2 }, null)).toEqual({ ...done, next: 2 });
  expect(step({ type: "cas", key: 1, from: 2 }, 2)).toEqual({ ...done, next: null });
  expect(step({ type: "cas", key: 1, to: 3 }, 2).response["code"]).toBe(22);
});

describe("invalid requests", () => {
  test.each(["read", "write", "cas"])(
    "returns error code 12 for a %s request that has no key",
    (type) => {
      const text = `cannot ${type}: request has no key`;
      const response = { type: "error", code: 12, text };
      const body = { type, value: 1, from: 1, to: 1 };
      expect(keyValueRequest(request("n0", body))).toEqual({ kind: "refused", response });
    },
  );

  test.each(["ts", "toString", ""])(
    "rejects the unknown request type %j with error code 10 (not-supported)",
    (type) => {
      const refused = keyValueRequest(request("n0", { type, key: 1 }));
      expect(refused).toMatchObject({ kind: "refused", response: { type: "error", code: 10 } });
    },
  );
});
