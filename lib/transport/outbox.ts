/**
 * The send queue for one peer. Messages added while batches are in flight are combined into the
 * next batch. This gives low latency when idle and few round trips under load, without a timer.
 *
 * @module
 */
import type { LossReason, MessageLabel } from "./transport.ts";

/**
 * Maximum number of batches in flight. With two, one batch can be in transit while the server
 * processes the other.
 */
const BATCHES_IN_FLIGHT_MAX = 2;

/** Maximum number of messages per batch, which limits how long one script call blocks Redis. */
export const BATCH_MESSAGES_MAX = 2048;

/** Maximum size of a batch in bytes. A batch that holds a single message may be larger. */
export const BATCH_BYTES_MAX = 1024 * 1024;

/** Maximum number of queued messages. Further messages are dropped. */
const WAITING_MESSAGES_MAX = 100_000;

/** Maximum number of queued bytes. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** Messages packed into one stream entry. */
export interface OutboxEntry {
  readonly messages: Uint8Array[];
  readonly ids: string[];
  readonly kinds: string[];
  bytes: number;
}

export interface OutboxBatch {
  readonly entries: OutboxEntry[];
  readonly messageCount: number;
}

export interface OutboxOptions {
  /** Maximum number of messages per stream entry. */
  readonly entryMessagesMax: number;
  /** Maximum size of a stream entry in bytes. A larger message gets an entry of its own. */
  readonly entryBytesMax: number;
  /**
   * Sends a batch. The promise resolves once the batch is accepted or lost, and it never rejects.
   */
  readonly deliver: (batch: OutboxBatch) => Promise<void>;
  readonly lost: (count: number, reason: LossReason) => void;
  /** Called when the last message has been sent, so that the owner can release the outbox. */
  readonly drained?: () => void;
}

/** A batch that has not been sent yet. */
interface PendingBatch {
  readonly entries: OutboxEntry[];
  messageCount: number;
  bytes: number;
  /** Resolves once the batch is accepted or lost. All messages in the batch share this promise. */
  readonly sent: PromiseWithResolvers<void>;
}

export class Outbox {
  readonly #options: OutboxOptions;
  /** Unsent batches, oldest first. New messages go into the last one. */
  readonly #waiting: PendingBatch[] = [];
  #waitingMessages = 0;
  #waitingBytes = 0;
  readonly #inFlight = new Set<Promise<void>>();
  #scheduled = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Queues a message. Resolves once it has been sent or dropped. */
  add(bytes: Uint8Array, label: MessageLabel | undefined): Promise<void> {
    if (
      this.#waitingMessages >= WAITING_MESSAGES_MAX ||
      this.#waitingBytes + bytes.length > WAITING_BYTES_MAX
    ) {
      this.#options.lost(1, "outbox-full");
      return Promise.resolve();
    }
    const batch = this.#batchFor(bytes);
    const entry = this.#entryFor(batch, bytes);
    entry.messages.push(bytes);
    entry.bytes += bytes.length;
    if (label !== undefined) {
      entry.ids.push(label.id);
      if (entry.kinds.at(-1) !== label.kind) entry.kinds.push(label.kind);
    }
    batch.messageCount += 1;
    batch.bytes += bytes.length;
    this.#waitingMessages += 1;
    this.#waitingBytes += bytes.length;
    this.#scheduleFlush();
    return batch.sent.promise;
  }

  /** Sends all queued messages and waits for the attempts to finish. */
  async close(): Promise<void> {
    while (this.#waiting.length > 0 || this.#inFlight.size > 0) {
      this.#flush();
      await Promise.all(this.#inFlight);
    }
  }

  #batchFor(bytes: Uint8Array): PendingBatch {
    const last = this.#waiting.at(-1);
    const fits =
      last !== undefined &&
      last.messageCount < BATCH_MESSAGES_MAX &&
      last.bytes + bytes.length <= BATCH_BYTES_MAX;
    if (fits) return last;
    const sent = Promise.withResolvers<void>();
    const batch: PendingBatch = { entries: [], messageCount: 0, bytes: 0, sent };
    this.#waiting.push(batch);
    return batch;
  }

  #entryFor({ entries }: PendingBatch, bytes: Uint8Array): OutboxEntry {
    const { entryMessagesMax, entryBytesMax } = this.#options;
    const last = entries.at(-1);
    const fits =
      last !== undefined &&
      last.messages.length < entryMessagesMax &&
      last.bytes + bytes.length <= entryBytesMax;
    if (fits) return last;
    const entry: OutboxEntry = { messages: [], ids: [], kinds: [], bytes: 0 };
    entries.push(entry);
    return entry;
  }

  /** Schedules a flush after the current burst of sends, unless the in-flight limit is reached. */
  #scheduleFlush(): void {
    if (this.#scheduled || this.#inFlight.size >= BATCHES_IN_FLIGHT_MAX) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    while (this.#inFlight.size < BATCHES_IN_FLIGHT_MAX) {
      const batch = this.#waiting.shift();
      if (batch === undefined) return;
      this.#waitingMessages -= batch.messageCount;
      this.#waitingBytes -= batch.bytes;
      const delivery = this.#options.deliver(batch);
      this.#inFlight.add(delivery);
      void delivery.finally(() => {
        this.#inFlight.delete(delivery);
        batch.sent.resolve();
        if (this.#waiting.length > 0) this.#scheduleFlush();
        else if (this.#inFlight.size === 0) this.#options.drained?.();
      });
    }
  }
}
