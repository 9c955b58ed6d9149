/**
 * Unfinished transfers, limited in number, size and idle time. The least recently used transfer is
 * dropped first.
 *
 * @module
 */
import { TRANSFER_TIMEOUT_MS } from "./download.ts";

/**
 * Maximum number of unfinished transfers. It is generous, because all members may transfer at the
 * same time regardless of the fanout, and a peer whose transfer is dropped waits until its download
 * times out. The separate limit on bytes is what bounds memory use.
 */
const TRANSFERS_MAX = 1024;

export class TransferTable<T extends { readonly sizeBytes: number }> {
  readonly #nowMs: () => number;
  readonly #bytesMax: number;
  /** Least recently used first. */
  readonly #byId = new Map<string, { readonly transfer: T; readonly usedAtMs: number }>();

  constructor(nowMs: () => number, bytesMax: number) {
    this.#nowMs = nowMs;
    this.#bytesMax = bytesMax;
  }

  get(id: string): T | undefined {
    return this.#byId.get(id)?.transfer;
  }

  /** Returns the transfers that were used within the last `periodMs`. */
  usedWithin(periodMs: number): T[] {
    return [...this.#byId.values()]
      .filter(({ usedAtMs }) => this.#nowMs() - usedAtMs <= periodMs)
      .map(({ transfer }) => transfer);
  }

  /** Adds a transfer or resets its idle time. */
  touch(id: string, transfer: T): void {
    this.#byId.delete(id);
    this.#byId.set(id, { transfer, usedAtMs: this.#nowMs() });
    this.expire();
  }

  delete(id: string): void {
    this.#byId.delete(id);
  }

  deleteIf(predicate: (transfer: T) => boolean): void {
    for (const [id, { transfer }] of this.#byId) if (predicate(transfer)) this.#byId.delete(id);
  }

  expire(): void {
    let totalBytes = this.#byId.values().reduce((sum, { transfer }) => sum + transfer.sizeBytes, 0);
    for (const [id, { transfer, usedAtMs }] of this.#byId) {
      const fits = this.#byId.size <= TRANSFERS_MAX && totalBytes <= this.#bytesMax;
      if (fits && this.#nowMs() - usedAtMs < TRANSFER_TIMEOUT_MS) return;
      this.#byId.delete(id);
      totalBytes -= transfer.sizeBytes;
    }
  }
}
