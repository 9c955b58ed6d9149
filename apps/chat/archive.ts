/**
 * Manages a participant's data directory, which holds its private key and the journal of received
 * events.
 *
 * @module
 */
import { ChatJournal } from "./core/chat_journal.ts";
import { type ChatEvent, eventKey } from "./core/event.ts";
import type { Identity } from "./core/identity.ts";
import { NODE_PLATFORM, type Platform } from "../../robots/platform/platform.ts";
import { loadIdentity } from "./identity_file.ts";

export class Archive {
  readonly #directory: string;
  readonly #platform: Platform;
  /** Keys of the events already in the journal. */
  readonly #persisted = new Set<string>();
  #journal: ChatJournal | undefined;

  constructor(directory: string, platform = NODE_PLATFORM) {
    this.#directory = directory;
    this.#platform = platform;
  }

  /**
   * Opens the journal and returns the stored events.
   *
   * @throws UserError if the directory is unusable.
   */
  async open(): Promise<readonly ChatEvent[]> {
    this.#journal = await ChatJournal.open(this.#directory, this.#platform.fileSystem);
    this.#persisted.clear();
    try {
      const events = [...this.#journal.events];
      for (const event of events) this.#persisted.add(eventKey(event));
      return events;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Loads the stored identity, or creates and stores a new one. */
  identity(): Promise<Identity> {
    return loadIdentity(this.#directory, this.#platform);
  }

  /**
   * Appends new events and resolves when they are durable. After a failure, the next call reopens
   * the journal.
   */
  async persist(events: readonly ChatEvent[]): Promise<void> {
    if (this.#journal === undefined) await this.open();
    try {
      for (const event of events) {
        const key = eventKey(event);
        if (this.#persisted.has(key)) continue;
        this.#journal!.append(event);
        this.#persisted.add(key);
      }
      await this.#journal!.flush();
    } catch (error) {
      await this.close().catch(() => {});
      throw error;
    }
  }

  async close(): Promise<void> {
    const journal = this.#journal;
    this.#journal = undefined;
    await journal?.close();
  }
}
