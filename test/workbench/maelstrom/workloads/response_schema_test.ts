/**
 * Tests response validation and its error messages.
 *
 * @module
 */
import { expect, test } from "vitest";
import {
  anything,
  validateResponse,
  list,
  pair,
  record,
  text,
  integer,
} from "../../../../workbench/maelstrom/workloads/response_schema.ts";
import type { ResponseSchema } from "../../../../workbench/maelstrom/workloads/response_schema.ts";
import { MalformedResponseError } from "../../../../workbench/maelstrom/workload.ts";
import type { Body } from "../../../../workbench/node/message.ts";
import { LONG } from "../../../support/runs.ts";

const common = { type: "read_ok", in_reply_to: 1 };

function validationError(body: Body, fields: Record<string, ResponseSchema>): string {
  try {
    validateResponse(body, "read_ok", fields);
  } catch (error) {
    expect(error).toBeInstanceOf(MalformedResponseError);
    return (error as MalformedResponseError).message;
  }
  return "none";
}

test("returns a valid response unchanged", () => {
  const body = { ...common, msg_id: 4, offsets: { k1: [[0, null]] }, name: "n1" };
  const fields = { offsets: record(list(pair(integer, anything))), name: text };
  expect(validateResponse(body, "read_ok", fields)).toBe(body);
  expect(validationError(common, {})).toBe("none");
});

test.each<[string, object, string]>([
  ["the wrong type", { type: "add_ok", value: 1 }, 'type must be "read_ok", got "add_ok"'],
  [
    "a missing field",
    {},
    'read_ok must have the field value, got {"type":"read_ok","in_reply_to":1}',
  ],
  [
    "an extra field",
    { value: 1, extra: 2 },
    'read_ok must have only the fields type, msg_id, in_reply_to, value, got "extra"',
  ],
  ["a non-integer msg_id", { value: 1, msg_id: "x" }, 'msg_id must be an integer, got "x"'],
  ["a fractional value", { value: 1.5 }, "value must be an integer, got 1.5"],
  ["null", { value: null }, "value must be an integer, got null"],
])("rejects a response with %s", (_, body, reason) => {
  expect(validationError({ ...common, ...body }, { value: integer })).toBe(
    `invalid response: ${reason}`,
  );
});

test("does not mistake Object.prototype properties for fields", () => {
  expect(validationError({ ...common, toString: 1 }, {})).toContain('got "toString"');
  const named = JSON.parse('{"type":"read_ok","__proto__":1}') as Body;
  expect(validationError(named, {})).toContain('got "__proto__"');
  expect(validationError(common, { constructor: anything })).toContain("the field constructor");
});

test("treats null as an empty array, as Maelstrom does", () => {
  const value = { k1: null, k2: [[0, 1]] };
  const schema = record(list(pair(integer, anything)));
  expect(validationError({ ...common, value }, { value: schema })).toBe("none");
});

test.each<[string, ResponseSchema, unknown, string]>([
  ["an invalid array item", list(integer), [1, 2, "3"], 'value[2] must be an integer, got "3"'],
  ["a non-array", list(anything), { 0: 1 }, 'value must be an array, got {"0":1}'],
  [
    "an invalid nested entry",
    record(list(integer)),
    { k: [0.5] },
    "value.k[0] must be an integer, got 0.5",
  ],
  [
    "an entry whose key needs quoting",
    record(integer),
    { "a b": null },
    'value["a b"] must be an integer',
  ],
  ["a non-object", record(integer), [1], "value must be an object, got [1]"],
  ["an invalid item in a pair", pair(integer, text), [1, 2], "value[1] must be a string, got 2"],
  [
    "a pair with three items",
    pair(integer, text),
    [1, "2", 3],
    'value must be an array of two items, got [1,"2",3]',
  ],
])("the validation error includes the path to %s", (_, schema, value, reason) => {
  expect(validationError({ ...common, value }, { value: schema })).toContain(reason);
});

test("truncates a long value in the error message", () => {
  const value = "x".repeat(1_000_000);
  const message = validationError({ ...common, value }, { value: integer });
  expect(message.length).toBeLessThan(200);
  expect(message).toMatch(/…$/);
});

test("rejects a deeply nested value without overflowing the stack", () => {
  const value: unknown = JSON.parse("[".repeat(100_000) + "]".repeat(100_000));
  expect(validationError({ ...common, value }, { value: integer })).toMatch(/got \[+…$/);
});

// This stays out of the gate, because `npm run coverage` slows the loop down beyond the limit.
test("validates an array of 100,000 items in under 10 ms of CPU time", LONG, () => {
  const messages = Array.from({ length: 100_000 }, (_, at) => at);
  let fastestMs = Infinity;
  for (let round = 0; round < 20; round++) {
    const before = process.threadCpuUsage();
    validateResponse({ ...common, messages }, "read_ok", { messages: list(integer) });
    const { user, system } = process.threadCpuUsage(before);
    fastestMs = Math.min(fastestMs, (user + system) / 1000);
  }
  expect(fastestMs).toBeLessThan(10);
});
