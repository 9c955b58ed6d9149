/**
 * Goal: two numbers that a double cannot tell apart are two to every checker, and in what it tells.
 */
import { describe, expect, it } from "vitest";

import { echo } from "../../../../coordinator/workbench/checkers/echo.ts";
import type { HistoryEvent, Json } from "../../../../coordinator/workbench/checkers/history.ts";
import { compareJson, identityOf } from "../../../../coordinator/workbench/checkers/json_values.ts";
import { kafka } from "../../../../coordinator/workbench/checkers/kafka/kafka.ts";
import { checkLinearizability } from "../../../../coordinator/workbench/checkers/linearizability/linearizability.ts";
import { casRegister } from "../../../../coordinator/workbench/checkers/register_model.ts";
import { setFull } from "../../../../coordinator/workbench/checkers/set_full.ts";
import { checkListAppend } from "../../../../coordinator/workbench/checkers/transactions/list_append.ts";
import { checkRwRegister } from "../../../../coordinator/workbench/checkers/transactions/rw_register.ts";
import { uniqueIds } from "../../../../coordinator/workbench/checkers/unique_ids.ts";

const ONE = 2n ** 60n;
const TWO = ONE + 1n;

type Asked = readonly [f: string, asked: Json, told: Json];

/** Operations one after the other, each of a process of its own. */
function done(...operations: readonly Asked[]) {
  return operations.flatMap(([f, asked, told], at): HistoryEvent[] => [
    { process: at, type: "invoke", f, value: asked },
    { process: at, type: "ok", f, value: told },
  ]);
}

function ids(...all: readonly Json[]) {
  return uniqueIds(done(...all.map((id) => ["generate", null, id] as const)), "strict");
}

it("unique ids", () => {
  expect(ids(TWO, ONE, 7)).toMatchObject({ valid: true, range: [7, TWO] });
  expect(ids(ONE, TWO, ONE).duplicated).toMatchObject([{ id: ONE, count: 2 }]);
  // A text of the same digits, and a double of the same size, are others.
  expect(ids(ONE, String(ONE), Number(ONE)).valid).toBe(true);
});

it("echo", () => {
  const answer = (heard: Json) => echo(done(["echo", ONE, { echo: heard }]), "strict").valid;
  expect([answer(ONE), answer(TWO)]).toEqual([true, false]);
});

it("sets", () => {
  const read = (...elements: readonly Json[]) =>
    setFull(done(["add", ONE, ONE], ["add", TWO, TWO], ["read", null, elements]), "strict");
  expect(read(ONE, TWO).valid).toBe(true);
  expect(read(TWO)).toMatchObject({ valid: false, lost: [ONE] });
});

it("registers", () => {
  const read = (value: Json) =>
    checkLinearizability(
      done(["write", ONE, ONE], ["cas", [ONE, TWO], [ONE, TWO]], ["read", null, value]),
      { model: casRegister() },
    );
  expect(read(TWO).valid).toBe(true);
  expect(read(ONE).results[0]?.failure?.explanation).toContain(
    `read ${ONE} (events 4 to 5) has no place: every order that fits until then has ${TWO}`,
  );
});

function readOf(value: Json): Asked {
  return ["txn", [["r", "x", null]], [["r", "x", value]]];
}

it("transactions", () => {
  const [writes, appends] = ["w", "append"].map((f) => [
    [f, "x", ONE],
    [f, "x", TWO],
  ]);
  const models = ["strict-serializable"] as const;
  const registers = (value: Json) =>
    checkRwRegister(done(["txn", writes!, writes!], readOf(value)), { models }).anomalies;
  expect(Object.keys(registers(TWO))).toEqual([]);
  expect(Object.keys(registers(ONE))).toContain("G1b");
  const lists = (...value: readonly Json[]) =>
    checkListAppend(done(["txn", appends!, appends!], readOf(value)), { models }).anomalies;
  expect(Object.keys(lists(ONE, TWO))).toEqual([]);
  expect(lists(ONE)["G1b"]?.[0]?.sentence).toContain(String(ONE));
});

function send(offset: bigint, message: Json): Asked {
  return ["send", [["send", "k", message]], [["send", "k", [offset, message]]]];
}

function poll(...messages: readonly Json[]): Asked {
  return ["poll", [["poll"]], [["poll", { k: messages }]]];
}

function commit(offset: bigint): Asked {
  return ["commit_offsets", { k: offset }, { k: offset }];
}

function listing(offset: bigint): Asked {
  return ["list_committed_offsets", ["k"], { k: offset }];
}

function log(...operations: readonly Asked[]) {
  return kafka(done(...operations), "strict");
}

describe("logs", () => {
  it("have offsets such as nanoseconds", () => {
    const sent = [send(ONE, "a"), send(TWO, "b")] as const;
    expect(log(...sent, poll([ONE, "a"], [TWO, "b"])).valid).toBe(true);
    expect(log(...sent, poll([TWO, "b"], [ONE, "a"])).badErrorTypes).toEqual([
      "int-nonmonotonic-poll",
    ]);
    expect(log(...sent, poll([TWO, "b"])).anomalies["lost-write"]?.shown[0]).toMatchObject({
      offsets: [ONE, TWO],
    });
  });

  it("do not go back to what was committed before", () => {
    const sent = [send(ONE, "a"), send(TWO, "b"), poll([ONE, "a"], [TWO, "b"])] as const;
    expect(log(...sent, commit(TWO), listing(TWO)).valid).toBe(true);
    expect(log(...sent, commit(TWO), listing(ONE)).badErrorTypes).toEqual(["committed-backwards"]);
    expect(log(...sent, commit(ONE), listing(TWO + 1n)).badErrorTypes).toEqual([
      "committed-unsent",
    ]);
  });
});

it("have their place among the others", () => {
  const inOrder = [null, true, -TWO, -ONE, -1.5, 0, 7, Number.MAX_SAFE_INTEGER, ONE, TWO, "1"];
  expect(inOrder.toReversed().toSorted(compareJson)).toEqual(inOrder);
  expect(new Set(inOrder.map(identityOf)).size).toBe(inOrder.length);
});
