/**
 * Manages a participant's data directory, which holds its private key and the journal of received
 * events and name bindings.
 *
 * @module
 */
import { ChatJournal } from "./core/chat_journal.ts";
import { eventKey } from "./core/event.ts";
import type { Identity } from "./core/identity.ts";
import { type ChatRecord, isEvent } from "./core/record.ts";
import { NODE_PLATFORM, type Platform } from "../../lib/platform/platform.ts";
import { loadIdentity } from "./identity_file.ts";

export class Archive {
  readonly #directory: string;
  readonly #platform: Platform;
  /** Keys of the records already in the journal. */
  readonly #persisted = new Set<string>();
  #journal: ChatJournal | undefined;

  constructor(directory: string, platform = NODE_PLATFORM) {
    this.#directory = directory;
    this.#platform = platform;
  }

  /**
   * Opens the journal and returns the stored records.
   *
   * @throws UserError if the directory is unusable.
   */
  async open(): Promise<readonly ChatRecord[]> {
    this.#journal = await ChatJournal.open(this.#directory, this.#platform.fileSystem);
    this.#persisted.clear();
    try {
      const records = [...this.#journal.records];
      for (const record of records) this.#persisted.add(recordKey(record));
      return records;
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
   * Appends new records and resolves when they are durable. After a failure, the next call reopens
   * the journal.
   */
  async persist(records: readonly ChatRecord[]): Promise<void> {
    if (this.#journal === undefined) await this.open();
    try {
      for (const record of records) {
        const key = recordKey(record);
        if (this.#persisted.has(key)) continue;
        this.#journal!.append(record);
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

/** Identifies a record. The signature tells apart events that reuse a sequence number. */
function recordKey(record: ChatRecord): string {
  return isEvent(record) ? `${eventKey(record)}/${record.signature}` : record.name;
}
