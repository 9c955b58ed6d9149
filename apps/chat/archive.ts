/**
 * Manages a participant's data directory, which holds its private key and the journal of received
 * events.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ChatJournal } from "./core/chat_journal.ts";
import { type ChatEvent, eventKey } from "./core/event.ts";
import { Identity } from "./core/identity.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { writeAtomically } from "../../robots/storage/write_atomically.ts";

/** File name of the private key. */
const KEY_FILE = "identity.pem";

export class Archive {
  readonly #directory: string;
  /** Keys of the events already in the journal. */
  readonly #persisted = new Set<string>();
  #journal: ChatJournal | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Opens the journal and returns the stored events.
   *
   * @throws UserError if the directory is unusable.
   */
  async open(): Promise<readonly ChatEvent[]> {
    this.#journal = await ChatJournal.open(this.#directory);
    this.#persisted.clear();
    const events = [...this.#journal.events];
    for (const event of events) this.#persisted.add(eventKey(event));
    return events;
  }

  /** Loads the stored identity, or creates and stores a new one. */
  async identity(): Promise<Identity> {
    const path = join(this.#directory, KEY_FILE);
    if (existsSync(path)) {
      try {
        return Identity.from(readFileSync(path, "utf8"));
      } catch (error) {
        throw new UserError(`cannot load private key ${path}: ${(error as Error).message}`);
      }
    }
    const identity = Identity.create();
    await writeAtomically(path, Buffer.from(identity.pem), "chat");
    return identity;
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
