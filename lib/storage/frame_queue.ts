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
  /** The encoded records. Once it is set, the batch takes no more. */
  body?: Uint8Array;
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
    if (batch === undefined || batch.body !== undefined || batch.sizeBytes >= FRAME_BYTES)
      this.#batches.push((batch = { records: [], sizeBytes: 0 }));
    const sizeBytes = numberBytes(record.length) + record.length;
    batch.records.push(record);
    batch.sizeBytes += sizeBytes;
    this.#sizeBytes += sizeBytes;
  }

  /** Returns all queued bodies without removing them. */
  peek(): Uint8Array[] {
    return this.#batches.map(seal);
  }

  /**
   * Yields the bodies of at least the records queued before the call, and removes each one when the
   * caller asks for the next. A body whose write fails therefore stays unchanged at the front of the
   * queue. Calls must not overlap.
   */
  *drain(): Generator<Uint8Array, void> {
    for (let remainingBytes = this.sizeBytes; remainingBytes > 0;) {
      const batch = this.#batches[0]!;
      // Seal as late as possible, so that failed retries do not produce many small frames.
      yield seal(batch);
      this.#batches.shift();
      this.#sizeBytes -= batch.sizeBytes;
      remainingBytes -= batch.sizeBytes;
    }
  }
}

function seal(batch: Batch): Uint8Array {
  if (batch.body !== undefined) return batch.body;
  const body = new ByteWriter(batch.sizeBytes);
  for (const record of batch.records) body.bytes(record);
  return (batch.body = body.view(0));
}
