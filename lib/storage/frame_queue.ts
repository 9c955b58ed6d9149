/**
 * A queue that batches records into frame bodies until they are written.
 *
 * @module
 */
import { ByteWriter, numberBytes } from "../bytes.ts";
import { FRAME_BYTES } from "./record_file.ts";

/** The records of one frame. They are copied only when it is written, so queuing is cheap. */
interface Batch {
  readonly records: Uint8Array[];
  sizeBytes: number;
  isSealed: boolean;
}

export class FrameQueue {
  readonly #batches: Batch[] = [];
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Queues a record, which must not be modified afterward. */
  push(record: Uint8Array): void {
    let batch = this.#batches.at(-1);
    if (batch === undefined || batch.isSealed || batch.sizeBytes >= FRAME_BYTES)
      this.#batches.push((batch = { records: [], sizeBytes: 0, isSealed: false }));
    const sizeBytes = numberBytes(record.length) + record.length;
    batch.records.push(record);
    batch.sizeBytes += sizeBytes;
    this.#sizeBytes += sizeBytes;
  }

  /**
   * Writes at least the records queued before the call. A body whose write fails stays unchanged at
   * the front of the queue. Calls must not overlap.
   */
  async drain(write: (body: Uint8Array) => Promise<void>): Promise<void> {
    for (let remainingBytes = this.sizeBytes; remainingBytes > 0;) {
      const batch = this.#batches[0]!;
      // Seal as late as possible, so that failed retries do not produce many small frames.
      batch.isSealed = true;
      const body = new ByteWriter(batch.sizeBytes);
      for (const record of batch.records) body.bytes(record);
      await write(body.view(0));
      this.#batches.shift();
      this.#sizeBytes -= batch.sizeBytes;
      remainingBytes -= batch.sizeBytes;
    }
  }
}
