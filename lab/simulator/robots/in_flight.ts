/**
 * Storage for in-flight and queued messages. The struct-of-arrays layout holds millions of messages
 * without per-message allocation.
 *
 * @module
 */
import { type MessageId, messageId, type RobotId } from "../../../lib/ids.ts";
import type { Draft, GossipMessage } from "../../../robots/engine/message.ts";

/** Initial number of message slots. The pool doubles in size whenever it is full. */
const INITIAL_CAPACITY = 256;

/** Approximate memory of a protocol's message, and of each word that it refers to. */
export const NAMED_MESSAGE_BYTES = 200;
const WORD_REFERENCE_BYTES = 8;

const WANTS = 1;
const OFFERS = 2;
const NAMED = 4;
const NONE = -1;

/** A pool of message slots. Each slot can be linked into one list, such as its receiver's inbox. */
export class InFlight<Summary, Update> {
  #free = NONE;
  #used = 0;
  #size = 0;
  #namedBytes = 0;
  #from = new Int32Array(INITIAL_CAPACITY);
  #to = new Int32Array(INITIAL_CAPACITY);
  #generations = new Int32Array(INITIAL_CAPACITY);
  #seqs = new Int32Array(INITIAL_CAPACITY);
  #lamports = new Uint32Array(INITIAL_CAPACITY);
  #flags = new Uint8Array(INITIAL_CAPACITY);
  #next = new Int32Array(INITIAL_CAPACITY);
  readonly #summaries: (Summary | undefined)[] = [];
  readonly #updates: (Update | undefined)[] = [];
  readonly #names: (string | undefined)[] = [];
  readonly #data: (string | undefined)[] = [];
  readonly #bytes: (Uint8Array | undefined)[] = [];

  /** Number of messages that are in flight or queued. */
  get size(): number {
    return this.#size;
  }

  /** Approximate memory of the messages that have a name. */
  get namedBytes(): number {
    return this.#namedBytes;
  }

  /** Total number of slots, used or free. */
  get capacity(): number {
    return this.#next.length;
  }

  /**
   * Stores a copy of `message` and returns its slot.
   *
   * @param bytes If set, these bytes are delivered in place of the message, for example to simulate
   *   corruption.
   */
  put(
    from: number,
    to: number,
    message: GossipMessage<Summary, Update>,
    bytes: Uint8Array | undefined,
  ): number {
    const slot = this.#allocate();
    this.#size += 1;
    this.#from[slot] = from;
    this.#to[slot] = to;
    this.#generations[slot] = message.generation;
    this.#seqs[slot] = message.seq;
    this.#lamports[slot] = message.lamport;
    this.#flags[slot] = (message.wantsUpdate ? WANTS : 0) | (message.offersUpdate ? OFFERS : 0);
    this.#summaries[slot] = message.summary;
    this.#updates[slot] = message.update;
    this.#bytes[slot] = bytes;
    if (message.name !== undefined) {
      this.#flags[slot] |= NAMED;
      this.#names[slot] = message.name;
      this.#data[slot] = message.data;
      this.#namedBytes += this.#memoryOf(slot);
    }
    return slot;
  }

  from(slot: number): number {
    return this.#from[slot]!;
  }

  to(slot: number): number {
    return this.#to[slot]!;
  }

  /** Returns the ID of the message in a slot. */
  messageId(slot: number, from: RobotId): MessageId {
    return messageId({ from, generation: this.#generations[slot]!, seq: this.#seqs[slot]! });
  }

  bytes(slot: number): Uint8Array | undefined {
    return this.#bytes[slot];
  }

  /** Loads the message stored in `slot`, overwriting the fields of the `into` argument. */
  load(slot: number, from: RobotId, into: Draft<Summary, Update>): void {
    const flags = this.#flags[slot]!;
    into.from = from;
    into.generation = this.#generations[slot]!;
    into.seq = this.#seqs[slot]!;
    into.lamport = this.#lamports[slot]!;
    into.wantsUpdate = (flags & WANTS) !== 0;
    into.offersUpdate = (flags & OFFERS) !== 0;
    into.summary = this.#summaries[slot];
    into.update = this.#updates[slot];
    into.name = flags & NAMED ? this.#names[slot] : undefined;
    into.data = flags & NAMED ? this.#data[slot] : undefined;
  }

  drop(slot: number): void {
    this.#size -= 1;
    if (this.#flags[slot]! & NAMED) this.#namedBytes -= this.#memoryOf(slot);
    this.#summaries[slot] = undefined;
    this.#updates[slot] = undefined;
    this.#bytes[slot] = undefined;
    this.#next[slot] = this.#free;
    this.#free = slot;
  }

  next(slot: number): number {
    return this.#next[slot]!;
  }

  link(slot: number, next: number): void {
    this.#next[slot] = next;
  }

  #memoryOf(slot: number): number {
    const update = this.#updates[slot];
    const words = Array.isArray(update) ? update.length : 0;
    return NAMED_MESSAGE_BYTES + words * WORD_REFERENCE_BYTES + (this.#data[slot]?.length ?? 0);
  }

  #allocate(): number {
    const slot = this.#free;
    if (slot >= 0) {
      this.#free = this.#next[slot]!;
      return slot;
    }
    if (this.#used === this.#next.length) this.#grow();
    return this.#used++;
  }

  #grow(): void {
    const size = this.#next.length * 2;
    this.#from = copyInto(this.#from, new Int32Array(size));
    this.#to = copyInto(this.#to, new Int32Array(size));
    this.#generations = copyInto(this.#generations, new Int32Array(size));
    this.#seqs = copyInto(this.#seqs, new Int32Array(size));
    this.#lamports = copyInto(this.#lamports, new Uint32Array(size));
    this.#flags = copyInto(this.#flags, new Uint8Array(size));
    this.#next = copyInto(this.#next, new Int32Array(size));
  }
}

function copyInto<T extends Int32Array | Uint32Array | Uint8Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
