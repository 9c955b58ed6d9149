/**
 * Stores chat events in a journal, encoded as defined in proto/chat.proto.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { hearsay } from "../../../proto/gen/hearsay.js";
import { NODE_FILE_SYSTEM } from "../../../robots/platform/file_system.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { FileDisk } from "../../../robots/storage/file_disk.ts";
import { openJournal } from "../../../robots/storage/journal.ts";
import type { Journal } from "../../../robots/storage/journal_contract.ts";
import { type ChatEvent, readEvent } from "./event.ts";

const { ChatRecord } = hearsay.v1;

/** File name of the journal. */
const JOURNAL_FILE = "chat";

/**
 * Append-only store of chat events.
 *
 * @example
 * ```ts
 * import { mkdtempSync } from "node:fs";
 * import { ChatJournal, readJournal } from "./chat_journal.ts";
 * const directory = mkdtempSync("/tmp/chat-");
 * const journal = await ChatJournal.open(directory);
 * const at = { seen: {}, orderMs: 5, wallMs: 5, signature: "" };
 * journal.append({ kind: "message", author: "ann", seq: 1, text: "hello", ...at });
 * await journal.flush(); // The event is now durable.
 * await journal.close();
 * for (const event of readJournal(directory)) console.log(event.author, event.kind); // ann message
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
   * Stored events in arrival order. They can be iterated only once, and only before the first
   * append.
   */
  get events(): Iterable<ChatEvent> {
    return eventsOf(this.#journal.records);
  }

  /** Queues an event for writing. The caller must not append duplicates. */
  append(event: ChatEvent): void {
    this.#journal.append(encodeRecord(event));
  }

  /**
   * Resolves when all appended events are durable. After a disk failure, a later call retries.
   */
  flush(): Promise<void> {
    return this.#journal.flush();
  }

  close(): Promise<void> {
    return this.#journal.close();
  }
}

/**
 * Reads the events stored in a directory, even while a chat is using it.
 *
 * @throws UserError if the journal is missing or corrupt.
 */
export function* readJournal(directory: string): Generator<ChatEvent, void> {
  if (!existsSync(join(directory, JOURNAL_FILE))) {
    const reason = "not a chat directory";
    throw new UserError(
      `cannot read ${directory}: ${reason} (missing file ${JSON.stringify(JOURNAL_FILE)})`,
    );
  }
  yield* eventsOf(new FileDisk(directory).records(JOURNAL_FILE));
}

function encodeRecord(event: ChatEvent): Uint8Array {
  const { author, seq, orderMs, wallMs, signature } = event;
  const seen = Object.entries(event.seen).map(([other, last]) => ({ author: other, seq: last }));
  return ChatRecord.encode({
    author,
    seq,
    seen,
    orderMs,
    wallMs,
    signature,
    ...contentOf(event),
  }).finish();
}

/** Decodes a record. Returns `undefined` for event kinds added by a newer version. */
function decodeRecord(bytes: Uint8Array): ChatEvent | undefined {
  const record = ChatRecord.decode(bytes);
  const { author, seq, orderMs, wallMs, signature, event: kind, message: text } = record;
  const name = record.joined ?? record.named;
  const seen = Object.fromEntries(record.seen.map((head) => [head.author, head.seq]));
  return readEvent({ kind, author, seq, seen, orderMs, wallMs, signature, name, text });
}

function contentOf(event: ChatEvent) {
  if (event.kind === "message") return { message: event.text };
  return event.kind === "left" ? { left: true } : { [event.kind]: event.name };
}

function* eventsOf(records: Iterable<Uint8Array>): Generator<ChatEvent, void> {
  for (const record of records) {
    const event = decodeRecord(record);
    if (event !== undefined) yield event;
  }
}
