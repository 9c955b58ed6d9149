/**
 * Message loss in the vectorized model. Drops exactly the messages that the fault injector would
 * drop.
 *
 * @module
 */
import { ruleKeys } from "../../../../lib/faults/draws.ts";
import type { FaultPlan } from "../../../../lib/faults/plan.ts";
import { FirstDraws } from "./first_draws.ts";
import { BATCH, GETS, type VectorBatch } from "./vector_batch.ts";
import type { VectorCells } from "./vector_cells.ts";

/** Which messages can be dropped: all, or only those that carry words. */
export type LossOf = "messages" | "updates";

/** Returns a fault plan that contains only message loss. */
export function lossPlan(loss: number, lossOf: LossOf): FaultPlan {
  if (loss === 0) return { rules: [] };
  const carrying = lossOf === "updates" ? { carrying: "update" as const } : {};
  return { rules: [{ kind: "loss", rate: loss, ...carrying }] };
}

interface LossSetting {
  readonly robots: number;
  readonly loss: number;
  readonly lossOf: LossOf;
  readonly seed: string;
}

/**
 * Number of extra fields stored per robot: the hash of its ID and the number of replies it has
 * sent.
 */
export const LOSS_FIELDS = 2;

const KEY = 0;
const SENT = 1;

/** Drops messages deterministically, based on sender, receiver and sequence number. */
export class VectorLoss {
  /** A message is dropped if its 32-bit random value is below this threshold. */
  readonly #lostBelow: number;
  readonly #updatesOnly: boolean;
  readonly #ruleKey: number;
  readonly #draws: FirstDraws;
  readonly #cells: VectorCells;
  /** Number of replies that each robot had sent by the start of the round. */
  readonly #sentBefore: Int32Array;
  /**
   * Sender of each update that was deferred in this round. Only the third message of an exchange is
   * deferred.
   */
  readonly #deferredFrom: Int32Array;
  /** Receiver of each update that was deferred in this round. */
  readonly #deferredTo: Int32Array;
  #deferredCount = 0;
  #deferredSent = 0;
  #ticks = 0;

  /**
   * @param robotKeys Hash of each robot's ID.
   * @param cells Must reserve {@linkcode LOSS_FIELDS} extra fields.
   */
  constructor(
    { robots, loss, lossOf, seed }: LossSetting,
    robotKeys: Int32Array,
    cells: VectorCells,
  ) {
    this.#lostBelow = loss * 2 ** 32;
    this.#updatesOnly = lossOf === "updates";
    this.#ruleKey = ruleKeys(lossPlan(loss, lossOf).rules)[0]!;
    this.#draws = new FirstDraws(seed);
    this.#cells = cells;
    this.#sentBefore = new Int32Array(robots);
    this.#deferredFrom = new Int32Array(robots);
    this.#deferredTo = new Int32Array(robots);
    const { data, size, fieldsAt } = cells;
    for (let i = 0; i < robots; i++) data[i * size + fieldsAt + KEY] = robotKeys[i]!;
  }

  /** Resets the per-round state. @param round Zero-based round number. */
  beginRound(round: number): void {
    const { data, size, fieldsAt } = this.#cells;
    this.#ticks = round + 1;
    this.#deferredCount = 0;
    this.#deferredSent = 0;
    const sentBefore = this.#sentBefore;
    for (let i = 0; i < sentBefore.length; i++) sentBefore[i] = data[i * size + fieldsAt + SENT]!;
  }

  /** Removes exchanges whose first message, the summary, is lost. */
  filterSummaries(batch: VectorBatch): void {
    if (this.#updatesOnly) return;
    const { data, size, fieldsAt } = this.#cells;
    const { callers, callees } = batch;
    let passed = 0;
    for (let at = 0; at < batch.size; at++) {
      const from = callers[at]! * size + fieldsAt;
      const to = callees[at]! * size + fieldsAt;
      const seq = this.#ticks + this.#sentBefore[callers[at]!]!;
      const lost = this.#loses(data[from + KEY]!, data[to + KEY]!, seq);
      batch.move(at, passed);
      if (!lost) passed += 1;
    }
    batch.size = passed;
  }

  /**
   * Simulates loss of replies, and removes the affected exchanges from `batch`. A lost reply still
   * consumes a sequence number.
   */
  filterReplies(batch: VectorBatch): void {
    const { data, size, fieldsAt } = this.#cells;
    const { callers, callees, needs } = batch;
    let passed = 0;
    for (let at = 0; at < batch.size; at++) {
      const from = callees[at]! * size + fieldsAt;
      const to = callers[at]! * size + fieldsAt;
      const sent = (data[from + SENT]! += 1);
      const isDroppable = !this.#updatesOnly || (needs[at]! & GETS) !== 0;
      const lost =
        isDroppable && this.#loses(data[from + KEY]!, data[to + KEY]!, this.#ticks + sent);
      batch.move(at, passed);
      if (!lost) passed += 1;
    }
    batch.size = passed;
  }

  /** Defers the final update of an exchange until all replies in the round have been sent. */
  defer(from: number, to: number): void {
    this.#deferredFrom[this.#deferredCount] = from;
    this.#deferredTo[this.#deferredCount] = to;
    this.#deferredCount += 1;
  }

  /**
   * Applies message loss to the next batch of deferred updates. The surviving updates are written
   * to `batch` in order.
   *
   * @returns `false` if there were no updates left to process.
   */
  sendDeferred(batch: VectorBatch): boolean {
    const { data, size, fieldsAt } = this.#cells;
    const { callers, callees } = batch;
    const start = this.#deferredSent;
    const count = Math.min(BATCH, this.#deferredCount - start);
    for (let at = 0; at < count; at++) {
      callers[at] = this.#deferredFrom[start + at]!;
      callees[at] = this.#deferredTo[start + at]!;
    }
    this.#cells.prefetch(callees, count);
    this.#cells.prefetchCurrent(callees, count);
    let passed = 0;
    for (let at = 0; at < count; at++) {
      const from = callers[at]! * size + fieldsAt;
      const to = callees[at]! * size + fieldsAt;
      const sent = (data[from + SENT]! += 1);
      const lost = this.#loses(data[from + KEY]!, data[to + KEY]!, this.#ticks + sent);
      batch.move(at, passed);
      if (!lost) passed += 1;
    }
    batch.size = passed;
    this.#deferredSent = start + count;
    return count > 0;
  }

  #loses(fromKey: number, toKey: number, seq: number): boolean {
    return this.#draws.bits(this.#ruleKey, fromKey, toKey, seq) >>> 0 < this.#lostBelow;
  }
}
