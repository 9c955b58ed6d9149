/**
 * Fuzzes every strategy with truncated, corrupted, spliced and random messages. A session must
 * never throw, change its state on a refused message, or exceed its reply limits.
 */
import { describe, expect, test } from "vitest";
import { encodeState } from "../../../crdt/types/entries.ts";
import { type Random, randomBelow, seededRandom } from "../../../lib/random.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { strategyOf } from "../../../tools/reconciliation/strategy_of.ts";
import {
  type ReceiveResult,
  type SyncSession,
  STRATEGY_CODES,
  STRATEGY_NAMES,
  type StrategyName,
} from "../../../crdt/reconcile/strategy.ts";
import { ANY_TYPE, type AnyType } from "../../support/any_type.ts";
import { runs } from "../../support/runs.ts";

const SEED_COUNT = Number(process.env["HEARSAY_TEST_SEEDS"] ?? runs(1, 4));
const MESSAGE_COUNT = 150;
const LIMITS = { messageBytesMax: 1024, burstMessagesMax: 8 };
const NOW_MS = 1_000_000;

/** Creates a state by applying the given number of random operations. */
function createRandomState(
  type: AnyType,
  node: string,
  times: number,
  random: Random,
): Reconcilable {
  const { state, act } = type.make(node);
  for (let i = 0; i < times; i++) act(random, NOW_MS);
  return new Reconcilable(state);
}

/** Captures the messages of a real exchange in both directions. */
function captureMessages(type: AnyType, strategy: StrategyName, random: Random): Uint8Array[] {
  const sessions = ["x", "y"].map((node) => {
    return strategyOf(strategy).createSession(createRandomState(type, node, 40, random), LIMITS);
  });
  const all: Uint8Array[] = [];
  let waiting: { to: number; bytes: Uint8Array }[] = sessions[0]!
    .begin(NOW_MS)
    .map((bytes) => ({ to: 1, bytes }));
  while (waiting.length > 0 && all.length < MESSAGE_COUNT) {
    const next: typeof waiting = [];
    for (const { to, bytes } of waiting) {
      all.push(bytes);
      const result = sessions[to]!.receive(bytes, NOW_MS);
      if (result.kind === "refused") continue;
      next.push(...result.replies.map((reply) => ({ to: 1 - to, bytes: reply })));
    }
    waiting = next;
  }
  return all;
}

function mutate(messages: readonly Uint8Array[], random: Random): Uint8Array {
  const message = Uint8Array.from(messages[randomBelow(random, messages.length)]!);
  const other = messages[randomBelow(random, messages.length)]!;
  const at = randomBelow(random, message.length);
  switch (randomBelow(random, 6)) {
    case 0:
      return message.subarray(0, at);
    case 1:
      message[at] = randomBelow(random, 256);
      return message;
    case 2:
      message[at]! ^= 1 << randomBelow(random, 8);
      return message;
    case 3:
      return Uint8Array.from([...message.subarray(0, at), ...other.subarray(at)]);
    case 4:
      // Insert the largest valid varint.
      return Uint8Array.from([
        ...message.subarray(0, at),
        255,
        255,
        255,
        255,
        255,
        255,
        255,
        15,
        ...message.subarray(at),
      ]);
    default:
      return Uint8Array.from([
        ...message.subarray(0, 2),
        ...Array.from({ length: randomBelow(random, 200) }, () => randomBelow(random, 256)),
      ]);
  }
}

function expectBounded(result: ReceiveResult): void {
  if (result.kind === "refused") return;
  expect(result.replies.length).toBeLessThanOrEqual(LIMITS.burstMessagesMax);
  for (const reply of result.replies) {
    expect(reply.length).toBeLessThanOrEqual(LIMITS.messageBytesMax);
  }
}

function bytesOf(state: Reconcilable): string {
  return Buffer.from(encodeState(state.entries)).toString("hex");
}

/**
 * Delivers `message`. If the session rejects it or finds no new entries in it, asserts that the
 * state is unchanged.
 */
function receiveAndCheck(
  session: SyncSession,
  state: Reconcilable,
  message: Uint8Array,
): ReceiveResult {
  const before = bytesOf(state);
  const result = session.receive(message, NOW_MS);
  expectBounded(result);
  if (result.kind === "refused") expect(bytesOf(state)).toBe(before);
  else if (result.items === 0) expect(bytesOf(state)).toBe(before);
  return result;
}

describe.each(STRATEGY_NAMES)("%s", (strategy) => {
  test.each(ANY_TYPE.map((type) => [type.name, type] as const))(
    "handles fuzzed %s messages without throwing or exceeding its limits",
    (name, type) => {
      for (let seed = 1; seed <= SEED_COUNT; seed++) {
        const random = seededRandom(`hostile ${strategy} ${name} ${seed}`);
        const messages = captureMessages(type, strategy, random);
        const state = createRandomState(type, "n", 30, random);
        const session = strategyOf(strategy).createSession(state, LIMITS);
        for (let i = 0; i < MESSAGE_COUNT; i++) {
          if (random() < 0.2) session.begin(NOW_MS);
          receiveAndCheck(session, state, mutate(messages, random));
        }
        // The session can still start an exchange.
        expect(session.begin(NOW_MS).length).toBeGreaterThan(0);
      }
    },
  );

  test("rejects a message that is oversized, empty or truncated, or has an unknown strategy", () => {
    const state = createRandomState(ANY_TYPE[0]!, "n", 30, seededRandom("1"));
    const session = strategyOf(strategy).createSession(state, LIMITS);
    const code = STRATEGY_CODES[strategy];
    const huge = new Uint8Array(LIMITS.messageBytesMax + 1).fill(code);
    for (const message of [huge, new Uint8Array(0), Uint8Array.of(code), Uint8Array.of(200, 3)]) {
      expect(receiveAndCheck(session, state, message).kind).toBe("refused");
    }
  });
});
