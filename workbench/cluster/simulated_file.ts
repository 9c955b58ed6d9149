/**
 * The content of a file on a simulated disk: a page cache over durable bytes.
 *
 * @module
 */
import { type Random, randomBelow, shuffle } from "../../lib/random.ts";

type Change =
  | { readonly kind: "write"; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly length: number };

export class SimulatedFile {
  readonly #durable = new Content();
  #cached = new Content();
  #unsynced: { readonly change: Change; readonly atMs: number }[] = [];
  readonly #nowMs: () => number;

  /**
   * @param bytes Initial content, which is durable.
   * @param nowMs The clock that dates the changes, for {@linkcode sync}.
   */
  constructor(bytes: Uint8Array = new Uint8Array(), nowMs = (): number => 0) {
    this.#nowMs = nowMs;
    this.write(0, bytes);
    this.sync();
  }

  /** A view of the content that a reader sees, valid until the next change. */
  get bytes(): Uint8Array {
    return this.#cached.bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    if (bytes.length > 0) this.#change({ kind: "write", offset, bytes: new Uint8Array(bytes) });
  }

  truncate(length: number): void {
    this.#change({ kind: "truncate", length });
  }

  /** Persists the changes that were made until `untilMs`, by default all. */
  sync(untilMs = Infinity): void {
    for (const { change, atMs } of this.#unsynced) if (atMs <= untilMs) this.#durable.apply(change);
    this.#unsynced = this.#unsynced.filter(({ atMs }) => atMs > untilMs);
  }

  /** Loses, tears or persists each unsynced change, in random order. */
  losePower(random: Random): void {
    const kept = shuffle(this.#unsynced.splice(0), random).filter(() => random() < 2 / 3);
    for (const { change } of kept)
      this.#durable.apply(random() < 1 / 2 ? tear(change, random) : change);
    this.#cached = new Content();
    this.#cached.apply({ kind: "write", offset: 0, bytes: this.#durable.bytes });
  }

  flipBit(bit: number): void {
    const offset = Math.floor(bit / 8);
    for (const { bytes } of [this.#cached, this.#durable])
      if (offset < bytes.length) bytes[offset]! ^= 1 << (bit % 8);
  }

  #change(change: Change): void {
    this.#cached.apply(change);
    this.#unsynced.push({ change, atMs: this.#nowMs() });
  }
}

/** A growable byte array. Gaps read as zeros. */
class Content {
  #buffer = new Uint8Array();
  #length = 0;

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  apply(change: Change): void {
    if (change.kind === "truncate") this.#resize(change.length);
    else {
      this.#resize(Math.max(this.#length, change.offset + change.bytes.length));
      this.#buffer.set(change.bytes, change.offset);
    }
  }

  #resize(length: number): void {
    if (length > this.#buffer.length) {
      const grown = new Uint8Array(2 * length);
      grown.set(this.bytes);
      this.#buffer = grown;
    }
    this.#buffer.fill(0, length, this.#length);
    this.#length = length;
  }
}

/** Keeps only the start or the end of a write, or replaces its end with garbage. */
function tear(change: Change, random: Random): Change {
  if (change.kind === "truncate") return change;
  const { offset, bytes } = change;
  const split = randomBelow(random, bytes.length);
  switch (randomBelow(random, 3)) {
    case 0:
      return { ...change, bytes: bytes.subarray(0, split) };
    case 1:
      return { ...change, offset: offset + split, bytes: bytes.subarray(split) };
    default:
      return { ...change, bytes: bytes.slice().fill(randomBelow(random, 256), split) };
  }
}
