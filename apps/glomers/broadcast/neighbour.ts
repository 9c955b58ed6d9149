/**
 * Tracks which elements one neighbor still needs, and when they are sent again.
 *
 * @module
 */
import { stringifyJson } from "../../../robots/engine/json.ts";

/** Before elements are sent again: twice the round trip of most tests. */
const PAUSE_MS_MIN = 500;

/** Pauses double up to this, so a healed neighbor soon gets everything. */
const PAUSE_MS_MAX = 1000;

/** Elements in one message. */
export const TELL_MAX = 5000;

interface Owed {
  readonly element: unknown;
  tries: number;
  dueMs: number;
}

export class Neighbor {
  readonly #owed = new Map<string, Owed>();
  #asks = 0;
  #hasAnswered = false;
  #askMs = -Infinity;

  /** Elements that it has not confirmed. */
  get owed(): number {
    return this.#owed.size;
  }

  /** It may lack these. */
  owe(news: readonly unknown[]): void {
    for (const element of news) {
      const key = stringifyJson(element);
      if (!this.#owed.has(key)) this.#owed.set(key, { element, tries: 0, dueMs: -Infinity });
    }
  }

  confirm(news: readonly unknown[]): void {
    for (const element of news) this.#owed.delete(stringifyJson(element));
  }

  /** Elements to send now: new ones, and those whose confirmation is late. */
  due(nowMs: number): unknown[] {
    const due: unknown[] = [];
    for (const owed of this.#owed.values()) {
      if (owed.dueMs > nowMs || due.length >= TELL_MAX) continue;
      owed.dueMs = nowMs + pauseMs(owed.tries);
      owed.tries += 1;
      due.push(owed.element);
    }
    return due;
  }

  /** Whether to ask it for all its elements now: until it has answered once. */
  mustAsk(nowMs: number): boolean {
    if (this.#hasAnswered || nowMs < this.#askMs) return false;
    this.#askMs = nowMs + pauseMs(this.#asks);
    this.#asks += 1;
    return true;
  }

  /** It has received the question, and must send all its elements. */
  answered(): void {
    this.#hasAnswered = true;
  }
}

function pauseMs(tries: number): number {
  return Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** tries);
}
