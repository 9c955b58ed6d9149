/**
 * Supervised queue workers. A worker restarts after an error. If an item keeps failing, the worker
 * reports it and moves on.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { delay } from "../../lib/platform/deadline.ts";

export interface WorkerOptions<Item> {
  readonly name: string;
  readonly after: Environment["after"];
  /** Returns the next item, or `undefined` if there is none. */
  readonly take: () => Item | undefined;
  /** Creates the item handler with fresh state. Called at startup and after each failure. */
  readonly createHandler: () => ItemHandler<Item> | Promise<ItemHandler<Item>>;
  /** Receives a one-line notice after each failure, and after the restart that follows `crash()`. */
  readonly onNotice: (line: string) => void;
  /** Called when an item has failed on every attempt. */
  readonly onGiveUp: (item: Item, reason: string) => void;
}

export type ItemHandler<Item> = (item: Item) => void | Promise<void>;

/**
 * Maximum number of attempts per item. Retrying lets the worker ride out transient disk or file
 * errors.
 */
const ATTEMPTS_MAX = 3;

/**
 * Number of items to process before yielding to the event loop. A batch of this size takes a few
 * milliseconds.
 */
const ITEMS_PER_YIELD = 500;

/** Base retry delay. The actual delay is this value times the attempt number. */
const RETRY_DELAY_MS = 100;

/** Restart delay after an injected crash, long enough for a user to type a message meanwhile. */
const CRASH_DELAY_MS = 5000;

/** The part of a worker that a front end uses to inject and display crashes. */
export type WorkerControl = Pick<Worker<unknown>, "name" | "isCrashed" | "crash">;

export class Worker<Item> {
  readonly #options: WorkerOptions<Item>;
  #handler: ItemHandler<Item> | undefined;
  #running: Promise<void> | undefined;
  #isCrashed = false;

  constructor(options: WorkerOptions<Item>) {
    this.#options = options;
  }

  get name(): string {
    return this.#options.name;
  }

  /** Whether the worker is waiting to restart after `crash()`. */
  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  /** Injects a failure after the current item. Later items stay queued until the restart. */
  crash(): void {
    this.#isCrashed = true;
    void this.wake();
  }

  /** Starts processing if idle. Resolves when no items remain. */
  wake(): Promise<void> {
    this.#running ??= this.#run();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { take, after } = this.#options;
    // Yield so that `wake` sets `#running` before this method can clear it.
    await Promise.resolve();
    for (let count = 1; ; count++) {
      if (this.#isCrashed) await this.#restartAfterCrash();
      const item = take();
      if (item === undefined) break;
      await this.#handle(item);
      if (count % ITEMS_PER_YIELD === 0) await delay(after, 0);
    }
    this.#running = undefined;
  }

  async #restartAfterCrash(): Promise<void> {
    const { name, after, onNotice } = this.#options;
    this.#fail("injected crash");
    await delay(after, CRASH_DELAY_MS);
    this.#isCrashed = false;
    onNotice(`${name} worker restarted`);
  }

  /** Reports a failure and discards the handler, so that the next attempt starts with fresh state. */
  #fail(reason: string): void {
    this.#handler = undefined;
    this.#options.onNotice(`${this.name} worker failed, restarting: ${reason}`);
  }

  async #handle(item: Item): Promise<void> {
    const { after, createHandler, onGiveUp } = this.#options;
    for (let attempt = 1; ; attempt++) {
      try {
        this.#handler ??= await createHandler();
        await this.#handler(item);
        return;
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        this.#fail(reason);
        if (attempt === ATTEMPTS_MAX) {
          onGiveUp(item, reason);
          return;
        }
        await delay(after, RETRY_DELAY_MS * attempt);
      }
    }
  }
}

/** FIFO queue that rejects new items when full instead of silently dropping them. */
export class BoundedQueue<Item> {
  readonly #items: Item[] = [];
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  /** Enqueues an item. Returns false if the queue is full. */
  offer(item: Item): boolean {
    if (this.#items.length >= this.#max) return false;
    this.#items.push(item);
    return true;
  }

  take(): Item | undefined {
    return this.#items.shift();
  }
}
