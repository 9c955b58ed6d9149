/**
 * Changes as server-sent events. Whoever was away names the last event that it has seen, and is sent what each
 * player has become since; a slow reader is never sent more than that either.
 *
 * ```text
 * event: reset      load again what you show: changes follow from here on
 * event: player     a player as in the leaderboard, or {"id":"alice","deleted":true}
 * ```
 *
 * @module
 */
import type { ServerResponse } from "node:http";

/** Changes that can be asked for later. */
const KEPT_MAX = 10_000;

/** Readers at a time. */
const READERS_MAX = 1000;

/** Changes wait so long for others to go with. */
const BATCH_MS = 20;

/** Says that the connection lives, before anybody in between gives it up. */
const HEARTBEAT_MS = 15_000;

interface Reader {
  readonly response: ServerResponse;
  /** The number of the next change that it needs. */
  next: number;
}

export class ChangeFeed {
  readonly #generation: string;
  readonly #textOf: (id: string) => string;
  readonly #readers = new Set<Reader>();
  /** Players that changed, and the number of the first of these changes. */
  #changes: string[] = [];
  #first = 0;
  #isSending = false;

  /**
   * @param life Another one at each start and node: numbers count only for one of them.
   * @param textOf A player as it is now.
   */
  constructor(generation: string, textOf: (id: string) => string) {
    this.#generation = generation;
    this.#textOf = textOf;
  }

  get isFull(): boolean {
    return this.#readers.size >= READERS_MAX;
  }

  add(id: string): void {
    this.#changes.push(id);
    if (this.#changes.length > 2 * KEPT_MAX)
      this.#first += this.#changes.splice(0, KEPT_MAX).length;
    if (this.#readers.size === 0 || this.#isSending) return;
    this.#isSending = true;
    setTimeout(() => {
      this.#isSending = false;
      for (const reader of this.#readers) this.#send(reader);
    }, BATCH_MS);
  }

  /** @param lastId The last event that the reader has seen, here or elsewhere. */
  serve(response: ServerResponse, lastId: string | undefined): void {
    response.writeHead(200, {
      "content-type": "text/event-stream",
      "cache-control": "no-store",
      // nginx would hold events back.
      "x-accel-buffering": "no",
    });
    const [generation, number] = lastId?.split(":") ?? [];
    const seen =
      generation === this.#generation && /^\d+$/.test(number ?? "") ? Number(number) : -1;
    const isKnown = seen >= this.#first && seen <= this.#end;
    const reader = { response, next: isKnown ? seen : this.#end };
    response.write(isKnown ? ":\n\n" : `${this.#idOf(reader.next)}event: reset\ndata: {}\n\n`);
    this.#readers.add(reader);
    const heartbeat = setInterval(() => response.write(":\n\n"), HEARTBEAT_MS);
    response.on("drain", () => this.#send(reader));
    response.on("close", () => {
      clearInterval(heartbeat);
      this.#readers.delete(reader);
    });
    this.#send(reader);
  }

  get #end(): number {
    return this.#first + this.#changes.length;
  }

  #idOf(number: number): string {
    return `id: ${this.#generation}:${number}\n`;
  }

  #send(reader: Reader): void {
    if (reader.response.writableNeedDrain || reader.next === this.#end) return;
    const isLate = reader.next < this.#first;
    const ids = isLate ? [] : new Set(this.#changes.slice(reader.next - this.#first));
    reader.next = this.#end;
    const events = isLate ? ["event: reset\ndata: {}\n\n"] : [];
    for (const id of ids) events.push(`event: player\ndata: ${this.#textOf(id)}\n\n`);
    // All of them have been seen when the last one has.
    const last = events.pop()!;
    reader.response.write(events.join("") + this.#idOf(reader.next) + last);
  }
}
