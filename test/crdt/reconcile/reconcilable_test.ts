/** Tests Reconcilable.merge with new, malformed, conflicting and future-dated entries. */
import { expect, test } from "vitest";
import { encodeState, type Entries } from "../../../crdt/types/entries.ts";
import { FUTURE_MS_MAX } from "../../../lib/hybrid_logical_clock.ts";
import { LwwMap } from "../../../crdt/types/lww_map.ts";
import { TxnRegister } from "../../../crdt/types/txn_register.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { lwwEntry } from "../../support/lww_entry.ts";

const ONE = new Uint8Array([1]);

function entriesOf(state: Entries): Uint8Array[] {
  return [...state.keys()].map((key) => state.entry(key)!);
}

test("merge() returns the number of new entries", () => {
  const remote = new LwwMap("b");
  remote.set("x", ONE, 1);
  remote.set("y", ONE, 2);
  const local = new Reconcilable(new LwwMap("a"));
  expect(local.merge(entriesOf(remote), 10)).toMatchObject({ kind: "merged", items: 2 });
  expect(local.merge(entriesOf(remote), 10)).toMatchObject({ kind: "merged", items: 0 });
  expect(encodeState(local.entries)).toEqual(encodeState(remote));
});

test("skips an entry with a future timestamp until local time catches up", () => {
  const remote = new LwwMap("b");
  remote.set("now", ONE, 1000);
  const stamp = { era: 1001 + FUTURE_MS_MAX, wallMs: 0, counter: 0, node: "b" };
  remote.join(lwwEntry("soon", stamp), 1001);
  const local = new Reconcilable(new LwwMap("a"));
  expect(local.merge(entriesOf(remote), 1000)).toMatchObject({ items: 1, ahead: 1 });
  expect([...local.entries.keys()]).toEqual(["now"]);
  expect(local.merge(entriesOf(remote), 1001)).toMatchObject({ items: 1, ahead: 0 });
});

test.each([
  ["a malformed entry", (entries: Uint8Array[]) => [...entries, ONE]],
  ["a duplicate entry", (entries: Uint8Array[]) => [...entries, entries[0]!] as Uint8Array[]],
])("rejects the entire batch if it contains %s", (_label, corrupt) => {
  const remote = new LwwMap("b");
  remote.set("x", ONE, 1);
  const local = new Reconcilable(new LwwMap("a"));
  expect(local.merge(corrupt(entriesOf(remote)), 10)).toEqual({ kind: "malformed" });
  expect(local.entries.size).toBe(0);
});

test("skips a conflicting entry and merges the rest", () => {
  const honest = new TxnRegister("b");
  const faulty = new TxnRegister("b");
  honest.commit(new Map([["x", ONE]]), 0);
  faulty.commit(new Map([["x", Uint8Array.of(2)]]), 0);
  faulty.commit(new Map([["y", Uint8Array.of(3)]]), 0);
  const local = new Reconcilable(new TxnRegister("a"));
  local.merge(entriesOf(honest), 0);
  const [known] = entriesOf(local.entries);
  expect(local.merge(entriesOf(faulty), 0)).toMatchObject({ items: 1, contradictions: 1 });
  expect(entriesOf(local.entries)[0]).toEqual(known);
  const before = encodeState(local.entries);
  expect(local.merge(entriesOf(faulty), 0)).toMatchObject({ items: 0, contradictions: 1 });
  expect(encodeState(local.entries)).toEqual(before);
});
