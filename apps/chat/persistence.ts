/**
 * The persistence worker, which copies new records to the archive. If the disk fails, the chat
 * continues in memory and the worker keeps retrying.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { pluralize } from "../../lib/format.ts";
import type { Archive } from "./archive.ts";
import type { ChatRecord } from "./core/record.ts";
import { Worker, type WorkerControl } from "./worker.ts";

export interface PersistenceOptions {
  readonly archive: Archive;
  /** All records in arrival order. The caller appends to this array and then calls `wake`. */
  readonly records: readonly ChatRecord[];
  readonly after: Environment["after"];
  /** Receives one-line notices when the disk fails or recovers. */
  readonly onNotice: (line: string) => void;
}

/** How long to wait before trying the disk again once the worker's retries are exhausted. */
const DISK_RETRY_MS = 10_000;

export class Persistence {
  readonly #options: PersistenceOptions;
  readonly #worker: Worker<number>;
  /** Number of records on disk. */
  #persistedCount = 0;
  #isFailing = false;
  /** Defined while the worker is paused after a failure. */
  #cancelRetry: Cancel | undefined;

  constructor(options: PersistenceOptions) {
    const { records, after, onNotice } = options;
    this.#options = options;
    this.#worker = new Worker({
      name: "persistence",
      after,
      take: () =>
        this.#persistedCount < records.length && this.#cancelRetry === undefined
          ? records.length
          : undefined,
      createHandler: () => (count) => this.#persist(count),
      onNotice: (line) => {
        if (!this.#isFailing) onNotice(line);
      },
      onGiveUp: (_, reason) => this.#pause(reason),
    });
  }

  get worker(): WorkerControl {
    return this.#worker;
  }

  /** Whether writing has failed and has not recovered yet. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  /** Resolves when all records are on disk or writing has failed. */
  wake(): Promise<void> {
    return this.#worker.wake();
  }

  /** Makes a last attempt to write the remaining records, then closes the archive. */
  async close(): Promise<void> {
    const { archive, onNotice } = this.#options;
    await this.#resume();
    this.#cancelRetry?.();
    if (this.#isFailing) onNotice(`cannot persist ${this.#describeBacklog()} before closing`);
    await archive.close();
  }

  async #persist(count: number): Promise<void> {
    const { archive, records, onNotice } = this.#options;
    await archive.persist(records.slice(this.#persistedCount, count));
    this.#persistedCount = count;
    if (this.#isFailing) onNotice("the disk has recovered and the history is persisted again");
    this.#isFailing = false;
  }

  #pause(reason: string): void {
    const { after, onNotice } = this.#options;
    if (!this.#isFailing) onNotice(`cannot persist ${this.#describeBacklog()} yet: ${reason}`);
    this.#isFailing = true;
    this.#cancelRetry = after(DISK_RETRY_MS, () => void this.#resume());
  }

  #resume(): Promise<void> {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    return this.wake();
  }

  #describeBacklog(): string {
    return pluralize(this.#options.records.length - this.#persistedCount, "record");
  }
}
