/**
 * Selects the hub, which is the first responsive node in id order. No election is needed: if nodes
 * disagree about the hub, the only cost is extra messages.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";

/**
 * How long to avoid a hub after it stops responding. This allows time for a partition to heal or
 * the hub to restart.
 */
const COOLDOWN_MS = 5000;

export class HubChoice {
  readonly #ids: readonly string[];
  readonly #self: string;
  readonly #cooldownUntilMs = new Map<string, number>();
  #current: string;
  #failures = 0;

  constructor(ids: readonly string[], self: string) {
    this.#ids = ids;
    this.#self = self;
    this.#current = ids[0]!;
  }

  get current(): string {
    return this.#current;
  }

  get isSelf(): boolean {
    return this.#current === this.#self;
  }

  /**
   * Whether this node is next in line to become the hub, and is therefore responsible for detecting
   * hub failure.
   */
  get isSuccessor(): boolean {
    return !this.isSelf && this.#successorOf(this.#current) === this.#self;
  }

  /**
   * Abandons an unresponsive hub. The first failover picks the next node in id order so that all
   * nodes agree. Later failovers pick a random node, because a partition may have made half of the
   * nodes unreachable.
   */
  failOver(nowMs: number, random: Random): void {
    this.#cooldownUntilMs.set(this.#current, nowMs + COOLDOWN_MS);
    this.#failures += 1;
    const next = this.#successorOf(this.#current);
    if (this.#failures === 1 && !this.#isCoolingDown(next, nowMs)) this.#current = next;
    else {
      const others = this.#ids.filter((id) => id !== this.#self && !this.#isCoolingDown(id, nowMs));
      this.#current =
        others.length === 0 ? this.#self : others[randomBelow(random, others.length)]!;
    }
  }

  /** Resets the failure count after the hub acknowledges a message. */
  recordSuccess(): void {
    this.#failures = 0;
  }

  /**
   * Handles a message from a competing hub. Switches to that hub if its ID sorts first or the
   * current hub is failing.
   *
   * @param isSuspect Whether the current hub's acknowledgments are overdue.
   * @returns Whether the hub changed.
   */
  observe(other: string, nowMs: number, isSuspect: boolean): boolean {
    if (other === this.#current || this.#isCoolingDown(other, nowMs)) return false;
    const isEarlier = this.#ids.indexOf(other) < this.#ids.indexOf(this.#current);
    if (!isEarlier && !isSuspect && this.#failures === 0) return false;
    this.#current = other;
    return true;
  }

  #successorOf(id: string): string {
    return this.#ids[(this.#ids.indexOf(id) + 1) % this.#ids.length]!;
  }

  #isCoolingDown(id: string, nowMs: number): boolean {
    return (this.#cooldownUntilMs.get(id) ?? -Infinity) > nowMs;
  }
}
