/**
 * Server-sent events that can be resumed: who comes late, or back, is told all that it has missed.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";

/** What is kept for those who come later. */
const HISTORY_BYTES_MAX = 32 * 1024 * 1024;

/** A reader that is so far behind is cut off, and comes back by itself. */
const BACKLOG_BYTES_MAX = 64 * 1024 * 1024;

/** What a browser that does not read gets to take the rest. */
const LEAVE_MS = 1000;

/** How soon a browser tries again. */
const RETRY_MS = 1000;

export class LiveFeed {
  /** Tells the numbers of this process from those of an earlier one at the same address. */
  readonly #generation = randomBytes(4).toString("hex");
  readonly #listeners = new Set<ServerResponse>();
  #history: string[] = [];
  #first = 0;
  #bytes = 0;

  /** Whether so much was said that it is time to begin anew. */
  get isFull(): boolean {
    return this.#bytes > HISTORY_BYTES_MAX;
  }

  get listeners(): number {
    return this.#listeners.size;
  }

  /** @param value Must be JSON. */
  say(event: string, value: unknown): void {
    const id = `${this.#generation}-${this.#first + this.#history.length}`;
    const text = `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(value)}\n\n`;
    this.#history.push(text);
    this.#bytes += text.length;
    for (const listener of this.#listeners) {
      if (listener.writableLength > BACKLOG_BYTES_MAX) listener.destroy();
      else listener.write(text);
    }
  }

  /** Who comes from now on is not told what was before. */
  forget(): void {
    this.#first += this.#history.length;
    this.#history = [];
    this.#bytes = 0;
  }

  /**
   * Answers a browser until it goes.
   *
   * @param lastId Of the last event that it knows, if it was here before.
   */
  listen(response: ServerResponse, lastId: string | undefined): void {
    response.writeHead(200, { "Content-Type": "text/event-stream" });
    response.write(`retry: ${RETRY_MS}\n\n`);
    response.write(this.#history.slice(this.#missed(lastId)).join(""));
    response.write("event: present\ndata: 0\n\n");
    this.#listeners.add(response);
    response.on("close", () => this.#listeners.delete(response));
  }

  /** Ends all answers, once they have left. */
  async end(): Promise<void> {
    const left = [...this.#listeners].map(
      (listener) =>
        new Promise<void>((resolve) => {
          listener.once("close", resolve);
          listener.end();
          setTimeout(() => listener.destroy(), LEAVE_MS).unref();
        }),
    );
    await Promise.all(left);
  }

  /** How many of the history a browser knows. */
  #missed(lastId = ""): number {
    const [generation, number] = lastId.split("-");
    const known = Number(number) + 1 - this.#first;
    return generation === this.#generation && known >= 0 ? known : 0;
  }
}
