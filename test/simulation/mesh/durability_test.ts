/**
 * Tests which flushes the oracle requires after each kind of fault.
 */
import { describe, expect, test } from "vitest";

import type { NodeChange } from "../deployment/workload.ts";
import { DurabilityLedger } from "./durability.ts";
import { vector } from "./fixtures.ts";

const DISK = 0;
const OTHER_DISK = 1;
const MEMORY = 2;
const POWER_CUT: NodeChange = { kind: "exited", cause: "power-cut" };

function promisedTo(...holders: number[]): DurabilityLedger {
  const ledger = new DurabilityLedger((node) => node !== MEMORY);
  ledger.promise(vector({ a: 1 }), holders);
  return ledger;
}

describe("DurabilityLedger", () => {
  test.each<[string, number, NodeChange]>([
    ["a disk loses power", DISK, POWER_CUT],
    ["a bit flip goes unreported", DISK, { kind: "bit-flipped" }],
    ["a node without a disk pauses", MEMORY, { kind: "paused" }],
  ])("still requires a flush after %s", (_name, node, change) => {
    const ledger = promisedTo(node);
    ledger.onEvent({ ...change, node });
    expect(ledger.requiredOf([node])).toEqual(vector({ a: 1 }));
  });

  test.each<[string, number, NodeChange]>([
    ["a node without a disk exits", MEMORY, POWER_CUT],
    ["a disk is discarded", DISK, { kind: "disk-discarded" }],
    ["a node is retired", DISK, { kind: "retired" }],
  ])("exempts a flush after %s", (_name, node, change) => {
    const ledger = promisedTo(node);
    ledger.onEvent({ ...change, node });
    expect(ledger.requiredOf([node])).toEqual(vector());
  });

  test("requires a flush of its possible holders together, but not of each one", () => {
    const ledger = promisedTo(DISK, MEMORY);
    expect(ledger.requiredOf([DISK, MEMORY])).toEqual(vector({ a: 1 }));
    expect(ledger.requiredOf([DISK])).toEqual(vector());
  });

  test.each([DISK, OTHER_DISK])(
    "requires only the backed-up flushes after a restore to node %d",
    (node) => {
      const ledger = promisedTo(DISK);
      ledger.onEvent({ kind: "backed-up", node: DISK });
      ledger.promise(vector({ a: 2 }), [node]);
      ledger.onEvent({ kind: "restored", node, from: DISK });
      expect(ledger.requiredOf([node])).toEqual(vector({ a: 1 }));
    },
  );
});
