/** Tests that list-append transactions are strict serializable under node and network faults. */
import { describe, expect, it } from "vitest";

import type { CheckMode } from "../../../../workbench/checkers/history.ts";
import txnListAppend, { Lists } from "../../../../apps/glomers/txn/list_append.ts";
import { startInitializedNode } from "../../../workbench/node/fixture.ts";
import { availabilityIn, ALL_FAULTS, nodes, runTrial } from "../raft/raft_trial.ts";

describe("Lists", () => {
  it("a read sees earlier appends from the same transaction", () => {
    const lists = new Lists();
    const first = lists.apply([
      ["r", 1, null],
      ["append", 1, 5],
      ["append", 1, 6],
      ["r", 1, null],
      ["append", 2, 7],
    ]);
    expect(first).toEqual({
      type: "txn_ok",
      txn: [
        ["r", 1, null],
        ["append", 1, 5],
        ["append", 1, 6],
        ["r", 1, [5, 6]],
        ["append", 2, 7],
      ],
    });
    // A later append must not mutate the earlier response.
    lists.apply([["append", 1, 8]]);
    expect(first.txn).toMatchObject([{}, {}, {}, ["r", 1, [5, 6]], {}]);
  });

  it("a snapshot is unaffected by later appends", () => {
    const lists = new Lists();
    const others = new Lists();
    lists.apply([["append", 1, 5]]);
    const state = lists.snapshot();
    lists.apply([["append", 1, 6]]);
    others.restore(state);
    others.apply([["append", 1, 7]]);
    const read = [["r", 1, null]];
    expect(lists.apply(read)).toMatchObject({ txn: [["r", 1, [5, 6]]] });
    expect(others.apply(read)).toMatchObject({ txn: [["r", 1, [5, 7]]] });
    others.restore(state);
    expect(others.apply(read)).toMatchObject({ txn: [["r", 1, [5]]] });
  });
});

describe("txn-list-append on Raft", () => {
  it.each([undefined, 1, [1], [["r", 1]], [["w", 1, 1]], [null]])(
    "rejects the malformed transaction %j",
    (txn) => {
      const node = startInitializedNode(txnListAppend);
      node.receive({ type: "txn", msg_id: 7, txn });
      expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    },
  );

  it.each<CheckMode>(["compat", "strict"])(
    "remains strictly serializable with all faults enabled (checked in %s mode)",
    async (checkMode) => {
      for (let n = 1; n <= 10; n++) {
        const seed = `${checkMode} ${n}`;
        const plan = { ...ALL_FAULTS, workload: "txn-list-append" as const, checkMode, seed };
        const tested = await runTrial(txnListAppend, {
          ...plan,
          nodes: nodes(n % 2 === 0 ? 3 : 5),
        });
        const { problems, valid } = tested.outcome;
        expect({ seed, problems, valid }).toEqual({ seed, problems: [], valid: true });
      }
    },
  );

  it("completes every operation when there are no faults", async () => {
    const tested = await runTrial(txnListAppend, { workload: "txn-list-append" });
    expect(availabilityIn(tested, 0, 5000).share).toBe(1);
  });
});

it("a node without a leader responds well before responses are dropped at 4.5 s", async () => {
  const node = startInitializedNode(txnListAppend);
  node.receive({ type: "txn", msg_id: 7, txn: [["append", 1, 1]] });
  await node.advance(4250);
  expect(node.bodies().filter(({ in_reply_to: id }) => id === 7)).toMatchObject([{ code: 11 }]);
});
