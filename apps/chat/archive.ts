/**
 * The folder of a participant: who it is, and all events that it has seen.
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

/** The private key in its folder. */
const KEY = "identity.pem";

export class Archive {
  readonly #directory: string;
  /** Events that are in the journal. */
  readonly #kept = new Set<string>();
  #journal: ChatJournal | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Returns the events of earlier processes.
   *
   * @throws UserError when the folder cannot be used.
   */
  async open(): Promise<readonly ChatEvent[]> {
    this.#journal = await ChatJournal.open(this.#directory);
    this.#kept.clear();
    const events = [...this.#journal.events];
    for (const event of events) this.#kept.add(eventKey(event));
    return events;
  }

  /** The one of earlier processes, or a new one. */
  async identity(): Promise<Identity> {
    const path = join(this.#directory, KEY);
    if (existsSync(path)) {
      try {
        return Identity.from(readFileSync(path, "utf8"));
      } catch (error) {
        throw new UserError(`cannot use the key ${path}: ${(error as Error).message}`);
      }
    }
    const identity = Identity.create();
    await writeAtomically(path, Buffer.from(identity.pem), "chat");
    return identity;
  }

  /** Resolves when these events would survive a kill. After a failure it opens the journal again. */
  async keep(events: readonly ChatEvent[]): Promise<void> {
    if (this.#journal === undefined) await this.open();
    try {
      for (const event of events) {
        const key = eventKey(event);
        if (this.#kept.has(key)) continue;
        this.#journal!.append(event);
        this.#kept.add(key);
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
