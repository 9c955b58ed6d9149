/**
 * A keyed hash of strings: HalfSipHash-1-3 of their UTF-16LE encoding (Aumasson and Bernstein 2012,
 * "SipHash: a fast short-input PRF"). Without the secret, a client that chooses keys cannot make
 * them collide.
 *
 * @module
 */

/** Size of the secret. */
export const HASH_SECRET_BYTES = 8;

const FINAL_ROUNDS = 3;

export class KeyHasher {
  readonly #secretLow: number;
  readonly #secretHigh: number;
  /** A write looks up the same key several times in a row. */
  #lastKey = "";
  #lastHash: number;

  /** @param secret Random bytes. The default is safe only if all keys are trusted. */
  constructor(secret: Uint8Array = new Uint8Array(HASH_SECRET_BYTES)) {
    const wordAt = (at: number): number =>
      secret[at]! | (secret[at + 1]! << 8) | (secret[at + 2]! << 16) | (secret[at + 3]! << 24);
    this.#secretLow = wordAt(0);
    this.#secretHigh = wordAt(4);
    this.#lastHash = this.#compute("");
  }

  /** Returns the hash of `key` as a signed 32-bit integer. */
  hash(key: string): number {
    if (key !== this.#lastKey) this.#lastHash = this.#compute(key);
    this.#lastKey = key;
    return this.#lastHash;
  }

  #compute(key: string): number {
    let v0 = this.#secretLow;
    let v1 = this.#secretHigh;
    let v2 = v0 ^ 0x6c796765;
    let v3 = v1 ^ 0x74656462;
    const { length } = key;
    const lastWord = length >> 1;
    for (let round = 0; round <= lastWord + FINAL_ROUNDS; round++) {
      const at = 2 * round;
      let word = 0;
      if (round < lastWord) word = key.charCodeAt(at) | (key.charCodeAt(at + 1) << 16);
      // The top byte of the last word is the length in bytes.
      else if (round === lastWord) word = (length << 25) | (at < length ? key.charCodeAt(at) : 0);
      else if (round === lastWord + 1) v2 ^= 0xff;
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = rotate(v1, 5) ^ v0;
      v2 = (v2 + v3) | 0;
      v3 = rotate(v3, 8) ^ v2;
      v0 = (rotate(v0, 16) + v3) | 0;
      v3 = rotate(v3, 7) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = rotate(v1, 13) ^ v2;
      v2 = rotate(v2, 16);
      v0 ^= word;
    }
    return v1 ^ v3;
  }
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
