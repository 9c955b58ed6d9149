/**
 * Single-writer counter in a key-value store. Additions that arrive during a write are batched into
 * the next one and resolve only once stored.
 *
 * ```text
 * value    [sum, token]
 * ```
 *
 * A request that timed out, or came from an earlier generation, may still take effect. Each write
 * is therefore a compare-and-set that replaces a unique token: a late write fails the comparison,
 * and the stored token identifies the write that succeeded. After an indeterminate outcome, writing
 * a new token fences off all older writes.
 *
 * @module
 */
import { isRpcError } from "../../workbench/node/message.ts";
import type { KeyValue } from "../../workbench/node/node.ts";

/** Delay before retrying a failed request. */
const RETRY_MS = 100;

/**
 * Maximum number of pending additions. At 1,000 additions per second, a longer queue would only
 * hold requests whose clients have already timed out.
 */
const WAITING_MAX = 10_000;

export type StoredCount = readonly [sum: number, token: string];

export interface LocalCountOptions {
  readonly store: Pick<KeyValue, "read" | "compareAndSet">;
  readonly key: string;
  /** Returns a unique string. */
  readonly token: () => string;
  /** Ensures that subsequent reads are not stale. */
  readonly refresh: () => Promise<void>;
  readonly sleep: (ms: number) => Promise<void>;
}

interface Addition {
  readonly delta: number;
  readonly done: () => void;
}

export class LocalCount {
  readonly #options: LocalCountOptions;
  #waiting: Addition[] = [];
  #isWorking = false;
  /** Cached copy of the count in the store, or `undefined` until it has been read. */
  #stored: StoredCount | undefined;

  constructor(options: LocalCountOptions) {
    this.#options = options;
  }

  /** The last sum known to have been stored, or `undefined` until {@linkcode start} completes. */
  get sum(): number | undefined {
    return this.#stored?.[0];
  }

  /** Recovers the value that this node stored before it restarted. */
  async start(): Promise<void> {
    if (!this.#isWorking) await this.#work();
  }

  /**
   * Adds `delta` and resolves once it is stored.
   *
   * @returns `false`, without adding, if too many additions are pending.
   */
  add(delta: number): false | Promise<void> {
    if (this.#waiting.length >= WAITING_MAX) return false;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push({ delta, done: resolve });
    if (!this.#isWorking) void this.#work();
    return promise;
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    if (this.#stored === undefined) await this.#fence();
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      await this.#increment(batch.reduce((sum, { delta }) => sum + delta, 0));
      for (const { done } of batch) done();
    }
    this.#isWorking = false;
  }

  async #increment(by: number): Promise<void> {
    for (;;) {
      const stored = this.#stored!;
      const next: StoredCount = [stored[0] + by, this.#options.token()];
      if (await this.#set(stored, next)) {
        this.#stored = next;
        return;
      }
      if (await this.#fence(next[1])) return;
    }
  }

  /**
   * Replaces the stored token so that any write still in flight fails its compare-and-set.
   *
   * @param pendingToken Token of a write whose outcome is unknown.
   * @returns Whether that write had already taken effect.
   */
  async #fence(pendingToken?: string): Promise<boolean> {
    const { store, key, token, refresh, sleep } = this.#options;
    let wasApplied = false;
    for (;;) {
      try {
        await refresh();
        const found = parseStoredCount(await store.read(key, null));
        wasApplied ||= found !== undefined && found[1] === pendingToken;
        const next: StoredCount = [found?.[0] ?? 0, token()];
        if (await this.#set(found, next)) {
          this.#stored = next;
          return wasApplied;
        }
      } catch (error) {
        if (!isRpcError(error)) throw error;
      }
      await sleep(RETRY_MS);
    }
  }

  /** Attempts a compare-and-set. Returns true only on confirmed success. */
  async #set(from: StoredCount | undefined, to: StoredCount): Promise<boolean> {
    const { store, key } = this.#options;
    try {
      return await store.compareAndSet(key, from ?? null, to, { create: from === undefined });
    } catch (error) {
      if (!isRpcError(error)) throw error;
      return false;
    }
  }
}

/** Parses a stored count. Returns `undefined` if it is absent or malformed. */
export function parseStoredCount(value: unknown): StoredCount | undefined {
  if (!Array.isArray(value)) return undefined;
  const [sum, token] = value as readonly unknown[];
  return typeof sum === "number" && typeof token === "string" ? [sum, token] : undefined;
}
