/**
 * Measures the bytes and round trips needed to reconcile two replicas, using real sync sessions
 * over a lossless link.
 *
 * @module
 */
import type { VersionVector } from "../../robots/crdt/version_vector.ts";
import { Reconcilable } from "../../robots/reconcile/reconcilable.ts";
import { strategyOf } from "../../robots/reconcile/strategies.ts";
import type { Limits, SyncSession, StrategyName } from "../../robots/reconcile/strategy.ts";
import { ENTRIES, REQUEST } from "../../robots/reconcile/entry_transfer.ts";
import { NumberedEntries } from "./numbered_entries.ts";

/** IDs of the eight nodes that write entries. */
export const ORIGINS = Array.from({ length: 8 }, (_, i) => `r${String(i).padStart(3, "0")}`);

/** The message size limit used with Redis Streams, with bursts large enough for 100,000 entries. */
const LIMITS: Limits = { messageBytesMax: 128 * 1024, burstMessagesMax: 64 };

/** A trial fails if the replicas have not converged after this many exchanges. */
const EXCHANGES_MAX = 1000;

/** Lower bound on the bytes per difference: one 64-bit ID. */
export const LOWER_BOUND_BYTES_PER_DIFFERENCE = 8;

export interface Cost {
  /** Total bytes, excluding the missing entries themselves. */
  readonly overheadBytes: number;
  /** Bytes spent identifying the difference, excluding entry requests and transfers. */
  readonly discoveryBytes: number;
  /** Encoded size of the missing entries. */
  readonly missingBytes: number;
  readonly messages: number;
  /** Round trips until the initiator has identified the difference. */
  readonly discoveryTrips: number;
  /** Round trips until both replicas have all entries. */
  readonly trips: number;
  /** Number of exchanges the initiator had to start. */
  readonly exchanges: number;
}

/** A reusable pair of replicas with `entries` entries each. */
export class ReconciliationTrial {
  readonly #entries: number;
  readonly #a: NumberedEntries;
  readonly #b: NumberedEntries;
  readonly #left: Reconcilable;
  readonly #right: Reconcilable;

  /**
   * @param exposesVersions Whether updates are versioned. The delta strategy requires versions, and
   *   digest uses them if available.
   */
  constructor(entries: number, exposesVersions: boolean) {
    this.#entries = entries;
    const [countsOfA, countsOfB] = counts(entries, 0);
    this.#a = new NumberedEntries(countsOfA, exposesVersions);
    this.#b = new NumberedEntries(countsOfB, exposesVersions);
    this.#left = new Reconcilable(this.#a);
    this.#right = new Reconcilable(this.#b);
  }

  /**
   * Makes the replicas differ by `differences` entries, half on each side, then reconciles them.
   *
   * @param shift Selects which entries differ, to get independent samples.
   * @throws Error if the replicas do not converge.
   */
  run(strategy: StrategyName, differences: number, shift = 0): Cost {
    const entries = this.#entries + shift * (differences + ORIGINS.length);
    const [countsOfA, countsOfB] = counts(entries, differences);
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
 * Returns the version vectors of both replicas. The first replica has more entries from one half of
 * the writers, and the second has more from the other half.
 */
function counts(entries: number, differences: number): [VersionVector, VersionVector] {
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
          throw new Error(`${name} rejected a message: ${result.reason}`);
        replies.push(...result.replies);
      }
      burst = { by: receiver, messages: replies };
    }
    sum.trips += legs / 2;
    sum.discoveryTrips += discoveryLegs / 2;
  } while (!agree(a, b) && exchanges < EXCHANGES_MAX);
  if (!agree(a, b)) throw new Error(`replicas did not converge with strategy ${name}`);
  return { ...sum, exchanges };
}

function agree(a: Reconcilable, b: Reconcilable): boolean {
  const [left, right] = [a.index, b.index];
  return (
    left.count === right.count &&
    left.digest.high === right.digest.high &&
    left.digest.low === right.digest.low
  );
}
