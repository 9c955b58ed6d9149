/**
 * Supervised queue workers. A worker restarts after an error. If an item keeps failing, the worker
 * reports it and moves on.
 *
 * @module
 */
import type { Environment } from "../../robots/engine/environment.ts";
import { delay } from "../../robots/platform/deadline.ts";

export interface WorkerOptions<Item> {
  readonly name: string;
  readonly after: Environment["after"];
  /** Returns the next item, or `undefined` if there is none. */
  readonly take: () => Item | undefined;
  /** Creates the item handler with fresh state. Called at startup and after each failure. */
  readonly createHandler: () => Handler<Item> | Promise<Handler<Item>>;
  /** Called after each failed attempt. */
  readonly onError: (reason: string) => void;
  /** Called when an item has failed on every attempt. */
  readonly onGiveUp: (item: Item, reason: string) => void;
}

export type Handler<Item> = (item: Item) => void | Promise<void>;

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

export class Worker<Item> {
  readonly #options: WorkerOptions<Item>;
  #handler: Handler<Item> | undefined;
  #running: Promise<void> | undefined;

  constructor(options: WorkerOptions<Item>) {
    this.#options = options;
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
    let count = 0;
    for (let item = take(); item !== undefined; item = take()) {
      await this.#handle(item);
      count += 1;
      if (count % ITEMS_PER_YIELD === 0) await delay(after, 0);
    }
    this.#running = undefined;
  }

  async #handle(item: Item): Promise<void> {
    const { name, after, createHandler, onError, onGiveUp } = this.#options;
    for (let attempt = 1; ; attempt++) {
      try {
        this.#handler ??= await createHandler();
        await this.#handler(item);
        return;
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        this.#handler = undefined;
        onError(`${name} worker failed, restarting: ${reason}`);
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
