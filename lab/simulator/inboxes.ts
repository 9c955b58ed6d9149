/**
 * Per-robot message queues.
 *
 * @module
 */
import type { InFlight } from "./in_flight.ts";

const NONE = -1;

/**
 * One FIFO message queue per robot. Messages are identified by their slot number in
 * {@linkcode InFlight}.
 */
export class Inboxes {
  readonly #messages: InFlight;
  readonly #heads: Int32Array;
  readonly #tails: Int32Array;
  readonly #backlogs: Int32Array;
  #total = 0;

  constructor(robots: number, messages: InFlight) {
    this.#messages = messages;
    this.#heads = new Int32Array(robots).fill(NONE);
    this.#tails = new Int32Array(robots);
    this.#backlogs = new Int32Array(robots);
  }

  backlog(robot: number): number {
    // Usually all inboxes are empty, and reading the array would only cost a cache miss.
    return this.#total === 0 ? 0 : this.#backlogs[robot]!;
  }

  add(robot: number, slot: number): void {
    this.#messages.link(slot, NONE);
    if (this.#heads[robot]! < 0) this.#heads[robot] = slot;
    else this.#messages.link(this.#tails[robot]!, slot);
    this.#tails[robot] = slot;
    this.#backlogs[robot]! += 1;
    this.#total += 1;
  }

  /**
   * Dequeues a robot's oldest message. Returns the message's slot index, or -1 if the inbox is
   * empty.
   */
  take(robot: number): number {
    const slot = this.#heads[robot]!;
    if (slot < 0) return NONE;
    this.#heads[robot] = this.#messages.next(slot);
    this.#backlogs[robot]! -= 1;
    this.#total -= 1;
    return slot;
  }
}
