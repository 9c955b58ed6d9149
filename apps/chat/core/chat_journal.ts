/**
 * Stores chat events and name bindings in a journal.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { NODE_FILE_SYSTEM } from "../../../lib/platform/file_system.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { FileDisk } from "../../../lib/storage/file_disk.ts";
import { openJournal } from "../../../lib/storage/journal.ts";
import type { Journal } from "../../../lib/storage/journal_contract.ts";
import { type ChatRecord, decodeRecord, encodeRecord } from "./record.ts";

/** File name of the journal. */
const JOURNAL_FILE = "chat";

/**
 * Append-only store of chat events.
 *
 * @example
 * ```ts
 * import { mkdtempSync } from "node:fs";
 * import { ChatJournal, readRecords } from "./chat_journal.ts";
 * const directory = mkdtempSync("/tmp/chat-");
 * const journal = await ChatJournal.open(directory);
 * const at = { seen: {}, orderMs: 5, wallMs: 5, signature: "" };
 * journal.append({ kind: "message", author: "ann", seq: 1, text: "hello", ...at });
 * await journal.flush(); // The event is now durable.
 * await journal.close();
 * for (const record of readRecords(directory)) console.log(record.kind); // message
 * ```
 */
export class ChatJournal {
  readonly #journal: Journal;

  private constructor(journal: Journal) {
    this.#journal = journal;
  }

  /**
   * Opens or creates the journal.
   *
   * @throws UserError if the directory is unwritable or in use, or the journal is corrupt.
   */
  static async open(directory: string, fileSystem = NODE_FILE_SYSTEM): Promise<ChatJournal> {
    return new ChatJournal(await openJournal(directory, { name: JOURNAL_FILE, fileSystem }));
  }

  /**
   * Stored records in arrival order. They can be iterated only once, and only before the first
   * append.
   */
  get records(): Iterable<ChatRecord> {
    return decodeAll(this.#journal.records);
  }

  /** Queues a record for writing. The caller must not append duplicates. */
  append(record: ChatRecord): void {
    this.#journal.append(encodeRecord(record));
  }

  /**
   * Resolves when all appended records are durable. After a disk failure, a later call retries.
   */
  flush(): Promise<void> {
    return this.#journal.flush();
  }

  close(): Promise<void> {
    return this.#journal.close();
  }
}

/**
 * Reads the records stored in a directory, even while a chat is using it.
 *
 * @throws UserError if the journal is missing or corrupt.
 */
export function* readRecords(directory: string): Generator<ChatRecord, void> {
  if (!existsSync(join(directory, JOURNAL_FILE))) {
    const reason = "not a chat directory";
    throw new UserError(
      `cannot read ${directory}: ${reason} (missing file ${JSON.stringify(JOURNAL_FILE)})`,
      2,
    );
  }
  yield* decodeAll(new FileDisk(directory).records(JOURNAL_FILE));
}

function* decodeAll(encoded: Iterable<Uint8Array>): Generator<ChatRecord, void> {
  for (const bytes of encoded) {
    const record = decodeRecord(bytes);
    if (record !== undefined) yield record;
  }
}
