/**
 * Records the old values that `seq-kv` served, so that a failure report can name them.
 *
 * @module
 */
import type { Json } from "../../checkers/history.ts";
import { canonical } from "../../checkers/json_values.ts";
import { clipJson } from "../format.ts";

/** A response of `seq-kv` that was based on an old value. Values are abbreviated JSON. */
export interface StaleRead {
  readonly node: string;
  readonly atNs: number;
  readonly key: string;
  readonly served: string;
  readonly latest: string;
  /** The time of the node's next request for the key, or Infinity. */
  readonly untilNs: number;
}

/** The value that a request saw and the latest one. A missing key is `undefined`. */
export interface StaleValue {
  readonly served: Json | undefined;
  readonly latest: Json | undefined;
}

/** Maximum number of stale reads to keep, about 20 MB. The older half is then dropped. */
const READS_MAX = 100_000;

export class StaleReadLog {
  readonly #reads: StaleRead[] = [];
  /** For each node and key, the stale read that was its last request. */
  readonly #current = new Map<string, { untilNs: number }>();

  get reads(): readonly StaleRead[] {
    return this.#reads;
  }

  /** Records a request, which ends the effect of the node's earlier stale read of its key. */
  record(node: string, key: Json, stale: StaleValue | undefined, atNs: number): void {
    const name = canonical([node, key]);
    const previous = this.#current.get(name);
    if (previous !== undefined) previous.untilNs = atNs;
    this.#current.delete(name);
    if (stale === undefined) return;
    const values = { served: describe(stale.served), latest: describe(stale.latest) };
    const read = { node, atNs, key: clipJson(key), ...values, untilNs: Infinity };
    this.#current.set(name, read);
    if (this.#reads.push(read) < READS_MAX) return;
    const dropped = new Set<object>(this.#reads.splice(0, READS_MAX / 2));
    for (const [each, entry] of this.#current) if (dropped.has(entry)) this.#current.delete(each);
  }
}

function describe(value: Json | undefined): string {
  return value === undefined ? "no value" : clipJson(value);
}
