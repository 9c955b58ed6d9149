/**
 * Measures the bytes and round trips needed to reconcile two replicas, using real sync sessions
 * over a lossless link.
 *
 * @module
 */
import type { VersionVector } from "../../lib/version_vector.ts";
import { Reconcilable } from "../../crdt/reconcile/reconcilable.ts";
import { strategyOf } from "./strategy_of.ts";
import type { Limits, SyncSession, StrategyName } from "../../crdt/reconcile/strategy.ts";
import { ENTRIES, REQUEST } from "../../crdt/reconcile/entry_transfer.ts";
import { NumberedEntries } from "./numbered_entries.ts";

/** IDs of the eight nodes that write entries. */
const ORIGINS = Array.from({ length: 8 }, (_, i) => `r${String(i).padStart(3, "0")}`);

/**
 * Transport limits. The maximum message size is that of every transport. One burst can
 * carry 100,000 entries.
 */
const LIMITS: Limits = { messageBytesMax: 128 * 1024, burstMessagesMax: 64 };

/** A trial fails if the replicas have not converged after this many exchanges. */
const EXCHANGES_MAX = 1000;

/** Theoretical minimum cost per differing entry: one 64-bit ID. */
export const LOWER_BOUND_BYTES_PER_DIFFERENCE = 8;

export interface Cost {
  /** Total number of bytes sent, excluding the contents of the missing entries. */
  readonly overheadBytes: number;
  /**
   * Bytes sent to identify the differing entries. Excludes the cost of requesting and transferring
   * them.
   */
  readonly discoveryBytes: number;
  /** Encoded size of the missing entries. */
  readonly missingBytes: number;
  readonly messages: number;
  /** Number of round trips until the initiating replica knows which entries differ. */
  readonly discoveryTrips: number;
  /** Round trips until both replicas have all entries. */
  readonly trips: number;
  /** Number of sync exchanges until convergence. */
  readonly exchanges: number;
}

/** A pair of equally sized replicas that can be reused for several measurements. */
export class ReconciliationTrial {
  readonly #entries: number;
  readonly #a: NumberedEntries;
  readonly #b: NumberedEntries;
  readonly #left: Reconcilable;
  readonly #right: Reconcilable;

  constructor(entries: number) {
    this.#entries = entries;
    const [countsOfA, countsOfB] = divergentVersions(entries, 0);
    this.#a = new NumberedEntries(countsOfA);
    this.#b = new NumberedEntries(countsOfB);
    this.#left = new Reconcilable(this.#a);
    this.#right = new Reconcilable(this.#b);
  }

  /**
   * Makes the replicas differ in the given number of entries, split evenly between them, and then
   * reconciles them.
   *
   * @param shift Offset that selects which entries differ. Vary it to get independent samples.
   * @throws Error if the replicas do not converge.
   */
  run(strategy: StrategyName, differences: number, shift = 0): Cost {
    const entries = this.#entries + shift * (differences + ORIGINS.length);
    const [countsOfA, countsOfB] = divergentVersions(entries, differences);
    this.#a.resetTo(countsOfA);
    this.#b.resetTo(countsOfB);
    const missingBytes =
      NumberedEntries.bytesBetween(countsOfA, countsOfB) +
      NumberedEntries.bytesBetween(countsOfB, countsOfA);
    const traffic = reconcile(this.#left, this.#right, strategy);
    return { ...traffic, overheadBytes: traffic.bytes - missingBytes, missingBytes };
  }
}

/**
 * Returns two version vectors that differ by the given number of entries. Each vector is ahead for
 * half of the writers.
 */
function divergentVersions(entries: number, differences: number): [VersionVector, VersionVector] {
  const half = ORIGINS.length / 2;
  const all = splitEvenly(entries, ORIGINS.length);
  const ahead = [
    ...splitEvenly(Math.ceil(differences / 2), half),
    ...splitEvenly(Math.floor(differences / 2), half),
  ];
  const vectorFor = (isAhead: (origin: number) => boolean): VersionVector =>
    new Map(ORIGINS.map((origin, i) => [origin, all[i]! + (isAhead(i) ? ahead[i]! : 0)]));
  return [vectorFor((i) => i < half), vectorFor((i) => i >= half)];
}

/** Splits `total` into `parts` integers that differ by at most one. */
function splitEvenly(total: number, parts: number): number[] {
  const least = Math.floor(total / parts);
  return Array.from({ length: parts }, (_, i) => least + (i < total - least * parts ? 1 : 0));
}

type Traffic = Omit<Cost, "overheadBytes" | "missingBytes"> & { readonly bytes: number };

/** Runs exchanges initiated by `a` until the replicas converge. */
function reconcile(a: Reconcilable, b: Reconcilable, name: StrategyName): Traffic {
  const strategy = strategyOf(name);
  const sides: readonly SyncSession[] = [
    strategy.createSession(a, LIMITS),
    strategy.createSession(b, LIMITS),
  ];
  const sum = { bytes: 0, discoveryBytes: 0, messages: 0, discoveryTrips: 0, trips: 0 };
  let exchanges = 0;
  do {
    exchanges += 1;
    let legs = 0;
    let discoveryLegs = 0;
    let burst: { by: 0 | 1; messages: readonly Uint8Array[] } = {
      by: 0,
      messages: sides[0]!.begin(0),
    };
    while (burst.messages.length > 0) {
      legs += 1;
      const receiver = burst.by === 0 ? 1 : 0;
      const replies: Uint8Array[] = [];
      for (const message of burst.messages) {
        sum.messages += 1;
        sum.bytes += message.length;
        if (message[1] !== ENTRIES && message[1] !== REQUEST) {
          sum.discoveryBytes += message.length;
          discoveryLegs = legs;
        }
        const result = sides[receiver]!.receive(message, 0);
        if (result.kind === "refused")
          throw new Error(`strategy ${name} rejected a message: ${result.reason}`);
        replies.push(...result.replies);
      }
      burst = { by: receiver, messages: replies };
    }
    sum.trips += legs / 2;
    sum.discoveryTrips += discoveryLegs / 2;
  } while (!haveConverged(a, b) && exchanges < EXCHANGES_MAX);
  if (!haveConverged(a, b)) throw new Error(`replicas did not converge with strategy ${name}`);
  return { ...sum, exchanges };
}

function haveConverged(a: Reconcilable, b: Reconcilable): boolean {
  const left = a.index;
  const right = b.index;
  return (
    left.count === right.count &&
    left.digest.high === right.digest.high &&
    left.digest.low === right.digest.low
  );
}
