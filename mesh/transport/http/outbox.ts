/**
 * The send queue for one peer. Messages added while batches are in flight are combined into the
 * next batch. This gives low latency when idle and few round trips under load, without a timer.
 *
 * @module
 */

/**
 * Maximum number of batches in flight. With two, one batch can be in transit while the server
 * processes the other.
 */
const BATCHES_IN_FLIGHT_MAX = 2;

/** Maximum number of messages per batch, which limits the work that one request causes. */
export const BATCH_MESSAGES_MAX = 2048;

/** Maximum size of a batch in bytes. A batch that holds a single message may be larger. */
export const BATCH_BYTES_MAX = 1024 * 1024;

/** Maximum number of queued messages. Further messages are dropped. */
const WAITING_MESSAGES_MAX = 100_000;

/** Maximum number of queued bytes. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** A batch that has not been sent yet. */
interface PendingBatch {
  readonly messages: Uint8Array[];
  bytes: number;
  /** Resolves once the batch is accepted or lost. All messages in the batch share this promise. */
  readonly sent: PromiseWithResolvers<void>;
}

export class Outbox {
  readonly #deliver: (batch: readonly Uint8Array[]) => Promise<void>;
  /** Unsent batches, oldest first. New messages go into the last one. */
  readonly #waiting: PendingBatch[] = [];
  #waitingMessages = 0;
  #waitingBytes = 0;
  readonly #inFlight = new Set<Promise<void>>();
  #scheduled = false;

  /** @param deliver Sends a batch. It resolves once the batch is accepted or lost, and never rejects. */
  constructor(deliver: (batch: readonly Uint8Array[]) => Promise<void>) {
    this.#deliver = deliver;
  }

  /** Queues a message. Resolves once it has been sent or dropped. */
  add(bytes: Uint8Array): Promise<void> {
    if (
      this.#waitingMessages >= WAITING_MESSAGES_MAX ||
      this.#waitingBytes + bytes.length > WAITING_BYTES_MAX
    ) {
      return Promise.resolve();
    }
    const batch = this.#batchFor(bytes);
    batch.messages.push(bytes);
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
      last.messages.length < BATCH_MESSAGES_MAX &&
      last.bytes + bytes.length <= BATCH_BYTES_MAX;
    if (fits) return last;
    const sent = Promise.withResolvers<void>();
    const batch: PendingBatch = { messages: [], bytes: 0, sent };
    this.#waiting.push(batch);
    return batch;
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
      this.#waitingMessages -= batch.messages.length;
      this.#waitingBytes -= batch.bytes;
      const delivery = this.#deliver(batch.messages);
      this.#inFlight.add(delivery);
      void delivery.finally(() => {
        this.#inFlight.delete(delivery);
        batch.sent.resolve();
        if (this.#waiting.length > 0) this.#scheduleFlush();
      });
    }
  }
}
