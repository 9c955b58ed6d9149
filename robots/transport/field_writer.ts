/**
 * Packs length-prefixed fields into one buffer, so that they can be sent as a single Redis
 * argument.
 *
 * @module
 */

/** Size of the big-endian length prefix (`>I4` in Lua's struct library). */
const LENGTH_BYTES = 4;

export class FieldWriter {
  #buffer: Buffer;
  #end = 0;

  /** @param bytesExpected Initial capacity. The buffer grows as needed, at the cost of a copy. */
  constructor(bytesExpected: number) {
    this.#buffer = Buffer.allocUnsafe(bytesExpected);
  }

  text(text: string): void {
    this.#reserve(LENGTH_BYTES + Buffer.byteLength(text));
    const length = this.#buffer.write(text, this.#end + LENGTH_BYTES);
    this.#buffer.writeUInt32BE(length, this.#end);
    this.#end += LENGTH_BYTES + length;
  }

  bytes(bytes: Uint8Array): void {
    this.#reserve(LENGTH_BYTES + bytes.length);
    this.#buffer.writeUInt32BE(bytes.length, this.#end);
    this.#buffer.set(bytes, this.#end + LENGTH_BYTES);
    this.#end += LENGTH_BYTES + bytes.length;
  }

  /** Returns the written bytes. The writer must not be used afterward. */
  finish(): Buffer {
    return this.#buffer.subarray(0, this.#end);
  }

  #reserve(bytes: number): void {
    const needed = this.#end + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(needed, 2 * this.#buffer.length));
    this.#buffer.copy(larger, 0, 0, this.#end);
    this.#buffer = larger;
  }
}
