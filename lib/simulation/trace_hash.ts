/**
 * A running, non-cryptographic hash of all steps in a simulated run, used to check that two runs
 * are identical.
 *
 * @module
 */

/** A 64-bit hash stored as two 32-bit halves. */
export class TraceHash {
  #low = 0x2545f491;
  #high = 0x6c8e9cf5;

  add(a: number, b: number, c: number): void {
    let low = Math.imul(this.#low ^ a, 0x85ebca6b);
    let high = Math.imul(this.#high ^ b, 0xc2b2ae35);
    low = (low ^ (low >>> 15)) + c;
    high = (high ^ (high >>> 13)) + low;
    this.#low = Math.imul(low, 0x27d4eb2f) ^ (high >>> 16);
    this.#high = Math.imul(high, 0x165667b1) ^ (low >>> 17);
  }

  get text(): string {
    return hex(this.#high) + hex(this.#low);
  }
}

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}
