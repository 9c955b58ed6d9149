/**
 * Cost model that predicts which reconciliation strategy will send the fewest bytes.
 *
 * @module
 */
import type { StrategyName } from "./strategy.ts";

export interface CostInputs {
  /** Number of entries on the local replica. */
  readonly local: number;
  /** Number of entries on the remote replica. */
  readonly remote: number;
  /** Mean encoded size of an entry. */
  readonly entryBytes: number;
  /** Estimated size of the symmetric difference between the replicas, in entries. */
  readonly expected: number;
}

/** The reconciliation strategy selected in `auto` mode, and its estimated cost. */
export interface StrategyChoice {
  /** Name of the selected strategy. */
  readonly strategy: StrategyName;
  /** Estimated overhead in bytes, excluding the missing entries themselves. */
  readonly bytes: number;
  /** Human-readable explanation of the choice. */
  readonly reason: string;
}

/** Above this many entries, computing RIBLT symbols takes seconds and gigabytes of memory. */
export const RIBLT_ENTRIES_MAX = 10_000_000;

/** Fixed cost per message, covering the envelope and transport overhead. */
const MESSAGE_OVERHEAD_BYTES = 64;
/** Number of messages per exchange for each strategy, excluding entry transfers. */
const MESSAGES_PER_EXCHANGE = { full_state: 1, digest: 3, riblt: 3, range_based: 8 };

/** Maximum number of differences that RIBLT can decode (coded_symbols.ts). */
const RIBLT_DIFFERENCES_MAX = 1_000_000;

/**
 * Fallback strategies for when the cheapest strategy stalls. They compare entry IDs, so they find
 * every difference. A stall may just be message loss, so the more expensive full_state and digest
 * strategies are excluded.
 */
const FALLBACK_STRATEGIES: readonly StrategyName[] = ["riblt", "range_based"];

/** Estimated size of the message that opens a RIBLT exchange. */
const RIBLT_OPENING_BYTES = 110;
/**
 * Estimated number of bytes that RIBLT sends per differing entry, including the coded symbols and a
 * 4-byte request.
 */
const RIBLT_BYTES_PER_DIFFERENCE = 20;
/**
 * Bytes that the range_based strategy sends per differing entry, as measured by
 * tools/reconciliation/reconciliation_table.ts.
 */
const RANGE_BYTES_PER_DIFFERENCE = 300;
/** Per-entry cost of the digest strategy in bytes: one truncated entry ID. */
const DIGEST_BYTES_PER_ENTRY = 5;

type Cost = [strategy: keyof typeof MESSAGES_PER_EXCHANGE, bytes: number, what: string];

function bytesOf([strategy, bytes]: Cost): number {
  return bytes + MESSAGES_PER_EXCHANGE[strategy] * MESSAGE_OVERHEAD_BYTES;
}

function cheapest(costs: readonly Cost[]): Cost {
  return costs.reduce((best, cost) => (bytesOf(cost) < bytesOf(best) ? cost : best));
}

const NONE: ReadonlySet<StrategyName> = new Set();

/**
 * Chooses the strategy with the lowest estimated cost in bytes.
 *
 * @param excluded Strategies already tried without progress.
 */
export function chooseStrategy(
  inputs: CostInputs,
  excluded: ReadonlySet<StrategyName> = NONE,
): StrategyChoice {
  const { local, remote, entryBytes } = inputs;
  const expected = Math.max(inputs.expected, Math.abs(local - remote));
  const all = local + remote;
  const larger = Math.max(local, remote);
  const costs: Cost[] = [
    ["full_state", Math.max(0, all - expected) * (entryBytes + 1), `all ${all} entries`],
    ["digest", larger * DIGEST_BYTES_PER_ENTRY, `${larger} ids`],
  ];
  if (larger <= RIBLT_ENTRIES_MAX && expected <= RIBLT_DIFFERENCES_MAX) {
    const bytes = RIBLT_OPENING_BYTES + expected * RIBLT_BYTES_PER_DIFFERENCE;
    costs.push(["riblt", bytes, `symbols for about ${expected} differences`]);
  }
  costs.push(["range_based", expected * RANGE_BYTES_PER_DIFFERENCE, `ranges of ${larger} ids`]);
  const lowest = cheapest(costs);
  const others = costs.filter(
    ([name]) => FALLBACK_STRATEGIES.includes(name) && !excluded.has(name),
  );
  const best = excluded.has(lowest[0]) && others.length > 0 ? cheapest(others) : lowest;
  const [strategy, , description] = best;
  const bytes = Math.round(bytesOf(best));
  return {
    strategy,
    bytes,
    reason: `${strategy}: ${description} (lowest estimated cost: ${bytes} bytes)`,
  };
}
