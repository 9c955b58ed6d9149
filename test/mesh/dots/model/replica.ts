/**
 * The code under test: a dot store that holds a map and a counter in the same way as the mesh. The
 * model reaches the dot store only through this module, so that it can be loaded with a mutant.
 *
 * @module
 */
import assert from "node:assert/strict";

import {
  amountOf,
  type Contribution,
  increment,
  mergeContributions,
  NO_CONTRIBUTION,
  reset,
} from "../../../../mesh/dots/contribution.ts";
import { type Delta, DeltaDecoder, encodeDelta } from "../../../../mesh/dots/delta.ts";
import { DotStore } from "../../../../mesh/dots/dot_store.ts";
import { omitKept, PartialDelta } from "../../../../mesh/dots/partial_delta.ts";
import { type VersionVector, versionOf } from "../../../../lib/version_vector.ts";
import type { Operation } from "./specification.ts";

const COUNTER_PREFIX = "counter/";

/** All writes have the same timestamp, because safety must not depend on clocks. */
export const STAMP = { era: 0, wallMs: 1, counter: 0, node: "n" };

export class Replica extends DotStore {
  /** Encodes and decodes a delta, as the network and the journal do. */
  static roundTrip(delta: Delta): Delta {
    const decoder = new DeltaDecoder();
    for (const { bytes } of encodeDelta(delta)) assert(decoder.add(bytes), "page is malformed");
    return decoder.delta;
  }

  /** Keeps `receivedCount` entries of the reply `first`, and pulls the rest of `second`. */
  static resume(context: VersionVector, first: Delta, receivedCount: number, second: Delta): Delta {
    const received = new Set(first.flatMap(({ entries }) => entries).slice(0, receivedCount));
    const partial = new PartialDelta();
    partial.add(
      first.map((section) => ({
        ...section,
        entries: section.entries.filter((entry) => received.has(entry)),
      })),
    );
    // The first attempt may reveal that an omitted entry is missing.
    for (let attempt = 0; attempt < 2; attempt++) {
      const request = Replica.roundTrip(partial.request(context));
      const reply = partial.complete(Replica.roundTrip(omitKept(second, request)), context);
      if (reply.every(({ writer, requires }) => requires <= versionOf(context, writer)))
        return reply;
    }
    return assert.fail("a resumed pull did not complete");
  }

  apply({ kind, key, id, amount }: Operation): void {
    if (kind === "write") this.set(key, String(id), STAMP);
    else if (kind === "delete") this.delete(key);
    else if (kind === "increment") this.increment(amount);
    else this.reset();
  }

  increment(amount: number): void {
    const key = COUNTER_PREFIX + this.writer;
    this.set(key, JSON.stringify(increment(this.#contribution(key), amount)), STAMP);
  }

  reset(): void {
    for (const key of this.#keys().filter((each) => each.startsWith(COUNTER_PREFIX))) {
      const contribution = this.#contribution(key);
      if (amountOf(contribution) !== undefined)
        this.set(key, JSON.stringify(reset(contribution)), STAMP);
    }
  }

  /** Returns the readable values in the format of the specification. */
  values(): string[] {
    const values = this.#keys().flatMap((key) => {
      if (!key.startsWith(COUNTER_PREFIX))
        return this.index.get(key).map(({ value }) => `${key}=${String(value)}`);
      const amount = amountOf(this.#contribution(key));
      return amount === undefined ? [] : [`${key}=${amount}`];
    });
    return values.sort();
  }

  /** Lists the dots of all entries, with siblings in the order in which they are read. */
  dots(): string {
    return this.#keys()
      .map((key) =>
        this.index
          .get(key)
          .map(({ writer, seq }) => `${writer}:${seq}`)
          .join(),
      )
      .join();
  }

  #keys(): string[] {
    return [...this.index.keys()].sort();
  }

  #contribution(key: string): Contribution {
    return this.index
      .get(key)
      .map(({ value }) => JSON.parse(String(value)) as Contribution)
      .reduce(mergeContributions, NO_CONTRIBUTION);
  }
}
