/**
 * Mutates binary messages and JSON documents field by field, favoring boundary values.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { type Random, randomBelow, seededRandom } from "../../lib/random.ts";
import { flipBits, pad, randomize, truncate } from "../../lib/faults/corruption.ts";
import { type Field, replaceFields, type Sample } from "./fields.ts";

const INTEGERS = [0, 1, 2, 7, 8, 16, 31, 32, 48, 52, 53].flatMap((bits) => [
  2 ** bits - 1,
  2 ** bits,
]);

const STRINGS = [
  [
    "",
    "victim",
    "peer",
    "ghost",
    "~",
    ".",
    "a b",
    "\0",
    "é😀",
    '"\\\n',
    "\u001B[2J",
    "zzzzzzzzzzzzzzzzz",
  ],
  ["__proto__", "constructor", "toString"],
  [":", "10.0.0.1:7946", "10.0.0.2:0", "[::1]:65536", "[::]:1", "nowhere:1", "a\0b:1", "http://%/"],
].flat();

/** Lengths around the limits for IDs, addresses, keys and values. */
const LONG_LENGTHS = [65, 257, 7995, 40_000, 125_000];

const JSON_VALUES = [
  [
    "null",
    "true",
    "0",
    "-1",
    "0.5",
    "1e308",
    "-1e308",
    "1e999",
    "9007199254740991",
    "9".repeat(30),
  ],
  ["[]", "{}", "[null]", '{"toString":1,"valueOf":1}', '{"__proto__":1}', '{"toJSON":1}', "", "{"],
].flat();

/** Matches a string, a literal, or an innermost array or object. */
const JSON_FIELD = /"(?:[^"\\]|\\.)*"|[\w.+-]+|(?=(\[[^[\]]*\]|\{[^{}]*\}))/g;

/** Probability of a very large field. It is low because such inputs dominate the running time. */
const LARGE_RATE = 0.02;

export class Mutator {
  readonly #random: Random;

  constructor(seed: string) {
    this.#random = seededRandom(seed);
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  pick<T>(items: readonly T[]): T {
    return items[randomBelow(this.#random, items.length)]!;
  }

  /** Mutates one field, or a few fields that are close together and so likely to interact. */
  message(sample: Sample): Uint8Array {
    const { bytes, fields } = sample;
    const first = randomBelow(this.#random, fields.length);
    const chosen = fields.slice(first, first + 5).filter((_, i) => i === 0 || this.chance(0.25));
    const mutate = (field: Field): [Field, Uint8Array] => [
      field,
      this.#field(field, bytes.subarray(field.start, field.end)),
    ];
    return replaceFields(sample, new Map(chosen.map(mutate)));
  }

  integer(original: number): number {
    const value = this.chance(0.3) ? original + this.pick([-1, 1, 2, 1000]) : this.pick(INTEGERS);
    return Math.min(Math.max(0, value), Number.MAX_SAFE_INTEGER);
  }

  text(original: string): string {
    if (this.chance(LARGE_RATE)) return original.padEnd(this.pick(LONG_LENGTHS), "x");
    const keptLength = this.chance(0.7) ? 0 : randomBelow(this.#random, original.length + 1);
    return original.slice(0, keptLength) + this.pick(STRINGS);
  }

  /** Replaces one name or value of a JSON document, or the entire document. */
  json(original: string): string {
    const matches = [...original.matchAll(JSON_FIELD)];
    if (matches.length === 0 || this.chance(0.15)) return this.#jsonValue();
    const match = this.pick(matches);
    const end = match.index + (match[1] ?? match[0]).length;
    return original.slice(0, match.index) + this.#jsonValue() + original.slice(end);
  }

  bytes(original: Uint8Array): Uint8Array {
    const random = this.#random;
    if (original.length === 0 || this.chance(0.15))
      return pad(original, this.pick([1, 9, 600]), random);
    if (this.chance(0.2)) return truncate(original, random);
    if (this.chance(0.1)) return randomize(original, random);
    if (this.chance(0.5)) return flipBits(original, 1, random);
    const start = randomBelow(random, original.length);
    const end = start + this.pick([1, 4, 8, 32]);
    return new Uint8Array(original).fill(this.pick([0, 0xff]), start, end);
  }

  #jsonValue(): string {
    if (this.chance(LARGE_RATE)) {
      const depth = this.pick([100, 10_000]);
      return "[".repeat(depth) + "]".repeat(depth);
    }
    if (this.chance(0.2)) return String(this.integer(0));
    return this.chance(0.25) ? JSON.stringify(this.text("")) : this.pick(JSON_VALUES);
  }

  #field({ kind }: Field, encoded: Uint8Array): Uint8Array {
    const reader = new ByteReader(encoded);
    const writer = new ByteWriter();
    if (kind === "raw" || this.chance(0.03)) return this.bytes(encoded);
    if (kind === "fixed") writer.fixed(this.integer(reader.fixed(encoded.length)), encoded.length);
    else if (kind === "number") writer.number(this.integer(reader.number()));
    // Sometimes lie about the length instead of changing the content.
    else if (this.chance(0.1)) writer.number(this.integer(encoded.length)).raw(reader.bytes());
    else if (kind === "text") writer.text(this.text(reader.text()));
    else writer.bytes(this.bytes(reader.bytes()));
    return writer.finish();
  }
}
