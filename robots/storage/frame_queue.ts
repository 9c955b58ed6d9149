/**
 * A queue that batches records into frame bodies until they are written.
 *
 * @module
 */
import { ByteWriter } from "../crdt/bytes.ts";
import { FRAME_BYTES } from "./record_file.ts";

export class FrameQueue {
  readonly #sealed: Uint8Array[] = [];
  #sealedBytes = 0;
  #batch = new ByteWriter();

  get sizeBytes(): number {
    return this.#sealedBytes + this.#batch.length;
  }

  push(record: Uint8Array): void {
    this.#batch.bytes(record);
    if (this.#batch.length >= FRAME_BYTES) this.#seal();
  }

  /**
   * Writes at least the records queued before the call. A body whose write fails stays unchanged at
   * the front of the queue. Calls must not overlap.
   */
  async drain(write: (body: Uint8Array) => Promise<void>): Promise<void> {
    for (let remainingBytes = this.sizeBytes; remainingBytes > 0;) {
      // Seal as late as possible, so that failed retries do not produce many small frames.
      if (this.#sealed.length === 0) this.#seal();
      const body = this.#sealed[0]!;
      await write(body);
      this.#sealed.shift();
      this.#sealedBytes -= body.length;
      remainingBytes -= body.length;
    }
  }

  #seal(): void {
    this.#sealed.push(this.#batch.finish());
    this.#sealedBytes += this.#batch.length;
    this.#batch = new ByteWriter();
  }
}
