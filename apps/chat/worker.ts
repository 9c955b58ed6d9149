/**
 * Workers, each with one task. One that fails begins anew and says so; what makes it fail again and again is given
 * up, in words.
 *
 * @module
 */
import { sleep } from "../../robots/platform/deadline.ts";

export interface WorkerOptions<Item> {
  readonly name: string;
  /** The next item, if there is any. */
  readonly take: () => Item | undefined;
  /** Begins, or begins again with nothing that it had. Returns what to do with each item. */
  readonly begin: () => Handler<Item> | Promise<Handler<Item>>;
  /** Hears of each failure. */
  readonly failed: (reason: string) => void;
  /** An item has failed for the last time. */
  readonly gaveUp: (item: Item, reason: string) => void;
}

export type Handler<Item> = (item: Item) => void | Promise<void>;

/** Attempts for one item: a disk or a file may be away for a moment. */
const ATTEMPTS_MAX = 3;

/** Then others get their turn: some milliseconds. */
const ITEMS_AT_ONCE = 500;

/** Before the second attempt, and twice as long before the third. */
const PAUSE_MS = 100;

export class Worker<Item> {
  readonly #options: WorkerOptions<Item>;
  #handler: Handler<Item> | undefined;
  #running: Promise<void> | undefined;

  constructor(options: WorkerOptions<Item>) {
    this.#options = options;
  }

  /** There may be something to do. Resolves when all is done. */
  wake(): Promise<void> {
    this.#running ??= this.#run();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { take } = this.#options;
    // `wake` remembers this call first.
    await Promise.resolve();
    let count = 0;
    for (let item = take(); item !== undefined; item = take()) {
      await this.#handle(item);
      count += 1;
      if (count % ITEMS_AT_ONCE === 0) await sleep(0);
    }
    this.#running = undefined;
  }

  async #handle(item: Item): Promise<void> {
    const { name, begin, failed, gaveUp } = this.#options;
    for (let attempt = 1; ; attempt++) {
      try {
        this.#handler ??= await begin();
        await this.#handler(item);
        return;
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        this.#handler = undefined;
        failed(`${name} has failed and begins again: ${reason}`);
        if (attempt === ATTEMPTS_MAX) {
          gaveUp(item, reason);
          return;
        }
        await sleep(PAUSE_MS * attempt);
      }
    }
  }
}

/** Items that wait. When there are too many it refuses more, so nothing is lost without a word. */
export class BoundedQueue<Item> {
  readonly #items: Item[] = [];
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns whether there was room. */
  offer(item: Item): boolean {
    if (this.#items.length >= this.#max) return false;
    this.#items.push(item);
    return true;
  }

  take(): Item | undefined {
    return this.#items.shift();
  }
}
