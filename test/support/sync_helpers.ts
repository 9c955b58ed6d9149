/**
 * Helpers for strategy tests: session pairs, limit checks and fuzzing.
 *
 * @module
 */
import { expect } from "vitest";
import { equalBytes } from "../../lib/bytes.ts";
import { encodeState } from "../../crdt/types/entries.ts";
import { randomBelow, type Random } from "../../lib/random.ts";
import type { Reconcilable } from "../../crdt/reconcile/reconcilable.ts";
import type { StateDigest } from "../../crdt/reconcile/state_digest.ts";
import type {
  ReceiveResult,
  Limits,
  SyncSession,
  Strategy,
} from "../../crdt/reconcile/strategy.ts";
import { equalStates } from "./equal_states.ts";
import { type Link, type ExchangeStats, runExchange } from "./sync_exchange.ts";

export const WIDE: Limits = { messageBytesMax: 64 * 1024, burstMessagesMax: 16 };
export const NARROW: Limits = { messageBytesMax: 512, burstMessagesMax: 16 };

/**
 * Wraps a session to assert that its output is within `limits`. Incoming messages are appended to
 * `captured`.
 */
function withLimitChecks(
  limits: Limits,
  session: SyncSession,
  captured: Uint8Array[] = [],
): SyncSession {
  const check = (messages: readonly Uint8Array[]): void => {
    expect(messages.length).toBeLessThanOrEqual(limits.burstMessagesMax);
    for (const { length } of messages) expect(length).toBeLessThanOrEqual(limits.messageBytesMax);
  };
  return {
    begin(nowMs) {
      const messages = session.begin(nowMs);
      check(messages);
      return messages;
    },
    receive(message, nowMs) {
      captured.push(message);
      const result = session.receive(message, nowMs);
      if (result.kind === "accepted") check(result.replies);
      return result;
    },
  };
}

/**
 * Creates a sync session for each of two states. Both sessions assert that their messages are
 * within the limits.
 */
export function createSessionPair(
  strategy: Strategy,
  a: Reconcilable,
  b: Reconcilable,
  limits: Limits,
  captured: Uint8Array[] = [],
): [SyncSession, SyncSession] {
  const session = (state: Reconcilable): SyncSession =>
    withLimitChecks(limits, strategy.createSession(state, limits), captured);
  return [session(a), session(b)];
}

export function areEqual(a: Reconcilable, b: Reconcilable): boolean {
  return equalStates(a.entries, b.entries);
}

/**
 * Syncs two states until they are equal and returns the number of exchanges. Throws if that takes
 * more than `exchangesMax`.
 */
export function syncUntilEqual(
  [a, b]: readonly [Reconcilable, Reconcilable],
  [left, right]: readonly [SyncSession, SyncSession],
  link: Link,
  exchangesMax: number,
): number {
  for (let times = 0; times <= exchangesMax; times++) {
    if (a.index.count === b.index.count && areEqual(a, b)) return times;
    runExchange(left, right, link);
  }
  throw new Error(`states did not converge after ${exchangesMax} exchanges`);
}

/**
 * Asserts that syncing two equal states takes a single message, and returns the size of that
 * message.
 */
export function idleBytes(strategy: Strategy, a: Reconcilable, b: Reconcilable): number {
  const [left, right] = createSessionPair(strategy, a, b, WIDE);
  const idle: ExchangeStats = runExchange(left, right);
  expect(idle).toMatchObject({ messages: 1, hops: 1, refusals: [] });
  return idle.bytes;
}

/**
 * Delivers fuzzed messages to a new sync session. A corrupted message can still decode and add
 * entries to the receiver's `state`. Asserts that `state` does not change unless the
 * session reports new entries.
 */
export function receiveAndCheckAll(
  strategy: Strategy,
  state: Reconcilable,
  messages: Iterable<Uint8Array>,
  limits: Limits,
): ReceiveResult["kind"][] {
  const session = withLimitChecks(limits, strategy.createSession(state, limits));
  const { index } = state;
  let before = encodeState(state.entries);
  const kinds = Array.from(messages, (message) => {
    const { count, digest } = index;
    const result = session.receive(message, 0);
    if (result.kind === "refused") expect({ count, digest }).toEqual(copyDigest(index));
    else if (result.items > 0) before = encodeState(state.entries);
    return result.kind;
  });
  // The checks above only compare the index's count and digest, so compare the encoded state as
  // well.
  expect(equalBytes(encodeState(state.entries), before)).toBe(true);
  return kinds;
}

function copyDigest({ count, digest }: StateDigest): StateDigest {
  return { count, digest };
}

/** Yields random messages, and truncated or bit-flipped copies of real messages. */
export function* fuzzMessages(
  messages: readonly Uint8Array[],
  code: number,
  random: Random,
  times: number,
): Generator<Uint8Array> {
  for (let i = 0; i < times; i++) {
    const bytes = Array.from({ length: randomBelow(random, 60) }, () => randomBelow(random, 256));
    yield Uint8Array.from([code, 1 + randomBelow(random, 9), ...bytes]);
    const real = messages[randomBelow(random, messages.length)]!;
    yield real.slice(0, randomBelow(random, real.length));
    const flipped = real.slice();
    flipped[randomBelow(random, real.length)]! ^= 1 << randomBelow(random, 8);
    yield flipped;
  }
}
