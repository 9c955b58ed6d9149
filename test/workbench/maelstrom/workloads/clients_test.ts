/**
 * Tests the requests, response validation and history values of the echo, unique-ids, set and
 * counter clients.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import type { WorkloadFactory } from "../../../../workbench/maelstrom/workload.ts";
import { MalformedResponseError } from "../../../../workbench/maelstrom/workload.ts";
import { broadcast } from "../../../../workbench/maelstrom/workloads/broadcast.ts";
import { gCounter, pnCounter } from "../../../../workbench/maelstrom/workloads/counters.ts";
import { echo } from "../../../../workbench/maelstrom/workloads/echo.ts";
import { gSet } from "../../../../workbench/maelstrom/workloads/g_set.ts";
import { uniqueIds } from "../../../../workbench/maelstrom/workloads/unique_ids.ts";
import type { Content } from "../../../../workbench/node/node.ts";
import { perform, workerOf } from "../../../support/perform.ts";

interface Row {
  readonly factory: WorkloadFactory;
  readonly f: string;
  readonly argument: Json;
  readonly request: Content;
  readonly response: Content;
  readonly value: Json;
  readonly malformed: Content;
}

const ROWS: readonly Row[] = [
  {
    factory: echo,
    f: "echo",
    argument: "Please echo 37",
    request: { type: "echo", echo: "Please echo 37" },
    response: { type: "echo_ok", echo: "Please echo 37" },
    value: { type: "echo_ok", echo: "Please echo 37", in_reply_to: 1 },
    malformed: { type: "echo_ok" },
  },
  {
    factory: uniqueIds,
    f: "generate",
    argument: null,
    request: { type: "generate" },
    response: { type: "generate_ok", id: ["n1", 3] },
    value: ["n1", 3],
    malformed: { type: "generate_ok", uuid: 1 },
  },
  {
    factory: broadcast,
    f: "broadcast",
    argument: 5,
    request: { type: "broadcast", message: 5 },
    response: { type: "broadcast_ok" },
    value: 5,
    malformed: { type: "broadcast_ok", message: 5 },
  },
  {
    factory: broadcast,
    f: "read",
    argument: null,
    request: { type: "read" },
    response: { type: "read_ok", messages: [5, 1] },
    value: [5, 1],
    malformed: { type: "read_ok", messages: { 5: true } },
  },
  {
    factory: gSet,
    f: "add",
    argument: 0,
    request: { type: "add", element: 0 },
    response: { type: "add_ok" },
    value: 0,
    malformed: { type: "broadcast_ok" },
  },
  {
    factory: gSet,
    f: "read",
    argument: null,
    request: { type: "read" },
    response: { type: "read_ok", value: [] },
    value: [],
    malformed: { type: "read_ok", messages: [] },
  },
  // Go serializes a nil slice as null.
  {
    factory: gSet,
    f: "read",
    argument: null,
    request: { type: "read" },
    response: { type: "read_ok", value: null },
    value: [],
    malformed: { type: "read_ok" },
  },
  {
    factory: broadcast,
    f: "read",
    argument: null,
    request: { type: "read" },
    response: { type: "read_ok", messages: null },
    value: [],
    malformed: { type: "read_ok" },
  },
  ...[gCounter, pnCounter].flatMap((factory): Row[] => [
    {
      factory,
      f: "add",
      argument: 4,
      request: { type: "add", delta: 4 },
      response: { type: "add_ok", msg_id: 9 },
      value: 4,
      malformed: { type: "add_ok", value: 4 },
    },
    {
      factory,
      f: "read",
      argument: null,
      request: { type: "read" },
      response: { type: "read_ok", value: -3 },
      value: -3,
      malformed: { type: "read_ok", value: 0.5 },
    },
  ]),
];

describe.each(ROWS.map((row) => ({ ...row, name: row.factory(DEFAULT_PLAN).name })))(
  "$name client: $f",
  ({ factory, f, argument, request, response, value, malformed }) => {
    const client = factory(DEFAULT_PLAN).newClient(workerOf());
    const invocation = { f, value: argument };

    test("sends one request and records the response", () => {
      const { requests, done } = perform(client, invocation, () => response);
      expect(requests).toEqual([request]);
      expect(done).toEqual({ type: "ok", value });
    });

    test("rejects a response that is malformed or has an extra field", () => {
      expect(() => perform(client, invocation, () => malformed)).toThrow(MalformedResponseError);
      const extra = { ...response, extra: 1 };
      expect(() => perform(client, invocation, () => extra)).toThrow(
        /must have only the fields .*, got "extra"/,
      );
    });
  },
);
