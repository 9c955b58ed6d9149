/**
 * Base class of LwwRegister and LwwMap. The join of two writes is the later write. Timestamps are
 * totally ordered, so replicas agree without coordination (Shapiro, Preguiça, Baquero and Zawirski
 * 2011, specifications 8 and 9).
 *
 * @module
 */
import { compareBytes } from "../../lib/bytes.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";
import {
  compareStamps,
  HybridLogicalClock,
  isAhead,
  type HlcTimestamp,
} from "../../lib/hybrid_logical_clock.ts";

export interface Stamped {
  readonly stamp: HlcTimestamp;
  /** The written value, or `undefined` for a deletion. */
  readonly bytes: Uint8Array | undefined;
}

export abstract class StampedMap extends EntryMap<Stamped> {
  readonly #clock: HybridLogicalClock;

  /**
   * Creates an empty replica.
   *
   * @param node Unique name of this replica, used to break timestamp ties.
   */
  constructor(node: string) {
    super();
    this.#clock = new HybridLogicalClock(node);
  }

  /** Writes `bytes` to `key`, using a timestamp later than that of any stored write. */
  protected write(key: string, bytes: Uint8Array | undefined, nowMs: number): HlcTimestamp {
    const stamp = this.#clock.next(nowMs);
    this.put(key, { stamp, bytes });
    return stamp;
  }

  protected override put(key: string, { stamp, bytes }: Stamped): void {
    this.#clock.observe(stamp);
    super.put(key, { stamp, bytes: bytes && new Uint8Array(bytes) });
  }

  protected override joinValues(
    local: Stamped | undefined,
    remote: Stamped,
    nowMs: number,
  ): JoinResult<Stamped> {
    if (local !== undefined && compareWrites(remote, local) <= 0) return { value: local };
    return isAhead(remote.stamp, nowMs) ? { refused: "ahead" } : { value: remote };
  }
}

/**
 * Compares writes by timestamp. Only a faulty node can cause a tie, but ties must still resolve
 * deterministically: a deletion beats a value, and a greater value beats a smaller one.
 */
function compareWrites(a: Stamped, b: Stamped): number {
  const order = compareStamps(a.stamp, b.stamp);
  if (order !== 0) return order;
  if (a.bytes === undefined || b.bytes === undefined) {
    return Number(a.bytes === undefined) - Number(b.bytes === undefined);
  }
  return compareBytes(a.bytes, b.bytes);
}
