/**
 * Seeded randomness: the same seed gives the same numbers on every machine.
 *
 * @module
 */
import { xoroshiro128plusFromState } from "pure-rand/generator/xoroshiro128plus";

/** A random number generator that returns uniform values in [0, 1). */
export type Random = () => number;

/**
 * Returns a signed, non-cryptographic 32-bit hash of `text` (FNV-1a with a MurmurHash3 finalizer).
 *
 * @param salt Selects a different hash function. Defaults to 0.
 */
export function hash32(text: string, salt = 0): number {
  let hash = 0x811c9dc5 ^ salt;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  }
  return mix32(hash);
}

/** Applies the MurmurHash3 32-bit finalizer (fmix32). */
function mix32(value: number): number {
  let mixed = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) | 0;
}

/**
 * Creates a deterministic xoroshiro128+ generator with 53 random bits per number. The seed is
 * hashed, because a small initial state would make the first outputs close to 1.
 *
 * @example
 * ```ts
 * import { seededRandom } from "./random.ts";
 * const random = seededRandom("7:r1");
 * console.log(random() === seededRandom("7:r1")()); // true
 * ```
 */
export function seededRandom(seed: string): Random {
  const state = [1, 2, 3, 4].map((salt) => hash32(seed, Math.imul(salt, 0x9e3779b9)));
  if (!state.some(Boolean)) state[0] = 1;
  const generator = xoroshiro128plusFromState(state);
  return () => {
    const high = generator.next() >>> 5;
    const low = generator.next() >>> 6;
    return (high * 0x4000000 + low) / 0x20000000000000;
  };
}

/**
 * 2^32 divided by the golden ratio. Because it is odd, adding it repeatedly cycles through every
 * 32-bit integer, with consecutive values far apart.
 */
const GOLDEN_RATIO_32 = 0x9e3779b9;

/**
 * Independent random streams addressed by key. Call {@linkcode select} with a key such as (robot,
 * action, attempt), and {@linkcode next} returns that key's sequence regardless of earlier draws.
 * Robots, links and rules can share one generator without affecting each other, so a failing case
 * can be shrunk one part at a time. Each number has 32 random bits (splitmix32 from a hashed
 * state).
 *
 * @example
 * ```ts
 * import { hash32, KeyedRandom } from "./random.ts";
 * const draws = new KeyedRandom("7");
 * draws.select(hash32("r1"), 3);
 * const number = draws.next();
 * draws.select(hash32("r2"), 3);
 * draws.select(hash32("r1"), 3);
 * console.log(draws.next() === number); // true
 * ```
 */
export class KeyedRandom {
  readonly #low: number;
  readonly #high: number;
  #state = 0;

  /** Creates a generator. Equal seeds produce equal streams. */
  constructor(seed: string) {
    this.#low = hash32(seed, GOLDEN_RATIO_32);
    this.#high = hash32(seed, ~GOLDEN_RATIO_32);
  }

  /**
   * Selects and restarts the random number stream identified by a key of up to four 32-bit
   * integers. Omitted integers default to 0.
   */
  select(a: number, b = 0, c = 0, d = 0): void {
    let state = mix32(this.#low ^ a);
    state = mix32((state + Math.imul(b, GOLDEN_RATIO_32)) ^ this.#high);
    state = mix32((state + Math.imul(c, GOLDEN_RATIO_32)) | 0);
    this.#state = mix32((state + Math.imul(d, GOLDEN_RATIO_32)) | 0);
  }

  /**
   * Returns the next number of the selected stream, uniform in [0, 1). Can be passed as a `Random`.
   */
  readonly next: Random = () => {
    this.#state = (this.#state + GOLDEN_RATIO_32) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return ((mixed ^ (mixed >>> 15)) >>> 0) / 2 ** 32;
  };
}

/** Returns a uniform random integer in [0, bound). */
export function randomBelow(random: Random, bound: number): number {
  return Math.floor(random() * bound);
}

/** Shuffles `items` in place (Fisher-Yates, Durstenfeld's variant) and returns the array. */
export function shuffle<T>(items: T[], random: Random): T[] {
  for (let i = items.length - 1; i > 0; i--) {
    const j = randomBelow(random, i + 1);
    [items[i], items[j]] = [items[j]!, items[i]!];
  }
  return items;
}
