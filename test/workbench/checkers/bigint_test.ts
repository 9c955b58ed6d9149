/** Tests that the checkers correctly compare and print integers that are too large for a double. */
import { describe, expect, it } from "vitest";

import { echo } from "../../../workbench/checkers/echo.ts";
import type { HistoryEvent, Json } from "../../../workbench/checkers/history.ts";
import { compareJson, identityOf } from "../../../workbench/checkers/json_values.ts";
import { kafka } from "../../../workbench/checkers/kafka/kafka.ts";
import { checkLinearizability } from "../../../workbench/checkers/linearizability/linearizability.ts";
import { casRegister } from "../../../workbench/checkers/register_model.ts";
import { setFull } from "../../../workbench/checkers/set_full.ts";
import { checkListAppend } from "../../../workbench/checkers/transactions/list_append.ts";
import { checkRwRegister } from "../../../workbench/checkers/transactions/rw_register.ts";
import { uniqueIds } from "../../../workbench/checkers/unique_ids.ts";

const ONE = 2n ** 60n;
const TWO = ONE + 1n;

type Call = readonly [f: string, argument: Json, result: Json];

/** Builds a sequential history with one process per operation. */
function historyOf(...operations: readonly Call[]) {
  return operations.flatMap(([f, argument, result], at): HistoryEvent[] => [
    { process: at, type: "invoke", f, value: argument },
    { process: at, type: "ok", f, value: result },
  ]);
}

function ids(...all: readonly Json[]) {
  return uniqueIds(historyOf(...all.map((id) => ["generate", null, id] as const)), "strict");
}

it("the unique ID checker distinguishes bigints that differ by one", () => {
  expect(ids(TWO, ONE, 7)).toMatchObject({ valid: true, range: [7, TWO] });
  expect(ids(ONE, TWO, ONE).duplicated).toMatchObject([{ id: ONE, count: 2 }]);
  // A bigint differs from both its string form and the equivalent double.
  expect(ids(ONE, String(ONE), Number(ONE)).valid).toBe(true);
});

it("the echo checker distinguishes bigints that differ by one", () => {
  const check = (received: Json) =>
    echo(historyOf(["echo", ONE, { echo: received }]), "strict").valid;
  expect([check(ONE), check(TWO)]).toEqual([true, false]);
});

it("the set checker distinguishes bigints that differ by one", () => {
  const read = (...elements: readonly Json[]) =>
    setFull(historyOf(["add", ONE, ONE], ["add", TWO, TWO], ["read", null, elements]), "strict");
  expect(read(ONE, TWO).valid).toBe(true);
  expect(read(TWO)).toMatchObject({ valid: false, lost: [ONE] });
});

it("the linearizability checker compares and prints bigints without losing precision", () => {
  const read = (value: Json) =>
    checkLinearizability(
      historyOf(["write", ONE, ONE], ["cas", [ONE, TWO], [ONE, TWO]], ["read", null, value]),
      { model: casRegister() },
    );
  expect(read(TWO).valid).toBe(true);
  expect(read(ONE).results[0]?.failure?.explanation).toContain(
    `read ${ONE} (events 4 to 5) cannot be linearized: process 1's cas [${ONE},${TWO}]`,
  );
});

function readOf(value: Json): Call {
  return ["txn", [["r", "x", null]], [["r", "x", value]]];
}

it("the transaction checkers compare and print bigints without losing precision", () => {
  const [writes, appends] = ["w", "append"].map((f) => [
    [f, "x", ONE],
    [f, "x", TWO],
  ]);
  const models = ["strict-serializable"] as const;
  const registers = (value: Json) =>
    checkRwRegister(historyOf(["txn", writes!, writes!], readOf(value)), { models }).anomalies;
  expect(Object.keys(registers(TWO))).toEqual([]);
  expect(Object.keys(registers(ONE))).toContain("G1b");
  const lists = (...value: readonly Json[]) =>
    checkListAppend(historyOf(["txn", appends!, appends!], readOf(value)), { models }).anomalies;
  expect(Object.keys(lists(ONE, TWO))).toEqual([]);
  expect(lists(ONE)["G1b"]?.[0]?.sentence).toContain(String(ONE));
});

function send(offset: bigint, message: Json): Call {
  return ["send", [["send", "k", message]], [["send", "k", [offset, message]]]];
}

function poll(...messages: readonly Json[]): Call {
  return ["poll", [["poll"]], [["poll", { k: messages }]]];
}

function commit(offset: bigint): Call {
  return ["commit_offsets", { k: offset }, { k: offset }];
}

function listing(offset: bigint): Call {
  return ["list_committed_offsets", ["k"], { k: offset }];
}

function log(...operations: readonly Call[]) {
  return kafka(historyOf(...operations), "strict");
}

describe("Kafka checker", () => {
  it("orders bigint offsets without losing precision", () => {
    const sent = [send(ONE, "a"), send(TWO, "b")] as const;
    expect(log(...sent, poll([ONE, "a"], [TWO, "b"])).valid).toBe(true);
    expect(log(...sent, poll([TWO, "b"], [ONE, "a"])).badErrorTypes).toEqual([
      "int-nonmonotonic-poll",
    ]);
    expect(log(...sent, poll([TWO, "b"])).anomalies["lost-write"]?.shown[0]).toMatchObject({
      offsets: [ONE, TWO],
    });
  });

  it("compares committed bigint offsets without losing precision", () => {
    const sent = [send(ONE, "a"), send(TWO, "b"), poll([ONE, "a"], [TWO, "b"])] as const;
    expect(log(...sent, commit(TWO), listing(TWO)).valid).toBe(true);
    expect(log(...sent, commit(TWO), listing(ONE)).badErrorTypes).toEqual(["committed-backwards"]);
    expect(log(...sent, commit(ONE), listing(TWO + 1n)).badErrorTypes).toEqual([
      "committed-unsent",
    ]);
  });
});

it("compareJson sorts a mix of bigints and numbers by value", () => {
  const inOrder = [null, true, -TWO, -ONE, -1.5, 0, 7, Number.MAX_SAFE_INTEGER, ONE, TWO, "1"];
  expect(inOrder.toReversed().toSorted(compareJson)).toEqual(inOrder);
  expect(new Set(inOrder.map(identityOf)).size).toBe(inOrder.length);
});
