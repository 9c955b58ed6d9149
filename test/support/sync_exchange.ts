/**
 * Runs an exchange between two sync sessions over a simulated link.
 *
 * @module
 */
import type { Random } from "../../lib/random.ts";
import { randomBelow } from "../../lib/random.ts";
import type { ReceiveResult, SyncSession } from "../../crdt/reconcile/strategy.ts";

/** Per-message fault probabilities. All default to 0. */
export interface Link {
  readonly random?: Random;
  readonly loss?: number;
  readonly duplicate?: number;
  /** Probability that a random in-flight message is delivered instead of the oldest. */
  readonly reorder?: number;
}

/** Statistics of one exchange. */
export interface ExchangeStats {
  /** Number of messages sent, including dropped messages but not duplicates. */
  readonly messages: number;
  readonly bytes: number;
  /** Length of the longest reply chain, including the opening message. */
  readonly hops: number;
  readonly largestBytes: number;
  readonly refusals: readonly string[];
}

/** Message limit used to detect an exchange that never terminates. */
const MESSAGES_MAX = 100_000;

/** Runs an exchange initiated by `a` until no messages are in flight. */
export function runExchange(
  a: SyncSession,
  b: SyncSession,
  link: Link = {},
  nowMs = 0,
): ExchangeStats {
  const sessions = [a, b] as const;
  const roll = (probability = 0): boolean =>
    probability > 0 && (link.random?.() ?? 1) < probability;
  const inFlight: { to: 0 | 1; bytes: Uint8Array; hop: number }[] = [];
  const stats = { messages: 0, bytes: 0, hops: 0, largestBytes: 0, refusals: [] as string[] };
  const send = (to: 0 | 1, messages: readonly Uint8Array[], hop: number): void => {
    for (const bytes of messages) {
      stats.messages += 1;
      stats.bytes += bytes.length;
      stats.hops = Math.max(stats.hops, hop);
      stats.largestBytes = Math.max(stats.largestBytes, bytes.length);
      if (roll(link.loss)) continue;
      inFlight.push({ to, bytes, hop });
      if (roll(link.duplicate)) inFlight.push({ to, bytes, hop });
    }
    if (stats.messages > MESSAGES_MAX)
      throw new Error(`exchange did not terminate after ${stats.messages} messages`);
  };
  send(1, a.begin(nowMs), 1);
  while (inFlight.length > 0) {
    const next = roll(link.reorder) ? randomBelow(link.random!, inFlight.length) : 0;
    const [{ to, bytes, hop }] = inFlight.splice(next, 1) as [(typeof inFlight)[number]];
    const result: ReceiveResult = sessions[to].receive(bytes, nowMs);
    if (result.kind === "refused") stats.refusals.push(result.reason);
    else send(to === 0 ? 1 : 0, result.replies, hop + 1);
  }
  return stats;
}
