/**
 * Tests that RIBLT exchanges terminate and respect the per-message reply limit, even when both
 * replicas are missing entries or the peer's state keeps changing.
 */
import { expect, test } from "vitest";
import { GSet } from "../../../crdt/types/g_set.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { riblt } from "../../../crdt/reconcile/riblt.ts";
import type { Limits, SyncSession } from "../../../crdt/reconcile/strategy.ts";
import { runExchange } from "../../support/sync_exchange.ts";

function setOf(from: number, to: number): GSet {
  const set = new GSet();
  for (let i = from; i < to; i++) set.add(`element ${i}`.padEnd(40, "."));
  return set;
}

/** Wraps a session to track the maximum number of replies per incoming message. */
function trackBursts(session: SyncSession): SyncSession & { burstMax: number } {
  const watched = {
    burstMax: 0,
    begin: (nowMs: number) => session.begin(nowMs),
    receive(message: Uint8Array, nowMs: number) {
      const result = session.receive(message, nowMs);
      if (result.kind === "accepted")
        watched.burstMax = Math.max(watched.burstMax, result.replies.length);
      return result;
    },
  };
  return watched;
}

test.each([1, 2, 3])("converges when burstMessagesMax is %i", (burstMax) => {
  const limits: Limits = { messageBytesMax: 512, burstMessagesMax: burstMax };
  const states = [setOf(0, 400), setOf(100, 500)].map((set) => new Reconcilable(set)) as [
    Reconcilable,
    Reconcilable,
  ];
  const a = trackBursts(riblt.createSession(states[0], limits));
  const b = trackBursts(riblt.createSession(states[1], limits));
  for (let i = 0; i < 60; i++) runExchange(a, b);
  expect(states[0].index.count).toBe(500);
  expect(states[0].index.digest).toEqual(states[1].index.digest);
  expect(Math.max(a.burstMax, b.burstMax)).toBe(burstMax);
});

test("terminates even if the peer's state changes on every message", () => {
  const limits: Limits = { messageBytesMax: 512, burstMessagesMax: 4 };
  const remote = setOf(3000, 6000);
  const session = riblt.createSession(new Reconcilable(remote), limits);
  let changes = 0;
  const changing: SyncSession = {
    begin: (nowMs) => session.begin(nowMs),
    receive(message, nowMs) {
      remote.add(`change ${changes++}`);
      return session.receive(message, nowMs);
    },
  };
  const local = riblt.createSession(new Reconcilable(setOf(0, 3000)), limits);
  expect(runExchange(local, changing).messages).toBeLessThan(200);
});
