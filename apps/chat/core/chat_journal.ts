/**
 * The events that a participant has seen, on disk: records of proto/chat.proto in a journal.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { hearsay } from "../../../proto/gen/hearsay.js";
import { UserError } from "../../../robots/platform/user_error.ts";
import { FileDisk } from "../../../robots/storage/file_disk.ts";
import { type Journal, openJournal } from "../../../robots/storage/journal.ts";
import { type ChatEvent, readEvent } from "./event.ts";

const { ChatRecord } = hearsay.v1;

/** The file of the journal in its folder. */
const NAME = "chat";

/**
 * @example
 * ```ts
 * import { mkdtempSync } from "node:fs";
 * import { ChatJournal, readJournal } from "./chat_journal.ts";
 * const folder = mkdtempSync("/tmp/chat-");
 * const journal = await ChatJournal.open(folder);
 * const at = { seen: {}, orderMs: 5, wallMs: 5, signature: "" };
 * journal.append({ kind: "message", author: "ann", seq: 1, text: "hello", ...at });
 * await journal.flush(); // Now it survives a kill.
 * await journal.close();
 * for (const event of readJournal(folder)) console.log(event.author, event.kind); // ann message
 * ```
 */
export class ChatJournal {
  readonly #journal: Journal;

  private constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** @throws UserError when the folder is not writable or in use, or the journal is damaged. */
  static async open(directory: string): Promise<ChatJournal> {
    return new ChatJournal(await openJournal(directory, NAME));
  }

  /** The events of earlier processes, in the order in which they came. Read them once, before the first append. */
  get events(): Iterable<ChatEvent> {
    return eventsOf(this.#journal.records);
  }

  /** Begins to write an event. Append each one once. */
  append(event: ChatEvent): void {
    this.#journal.append(encodeRecord(event));
  }

  /** Resolves when all events appended before would survive a kill; rejects for ever after the disk has failed. */
  flush(): Promise<void> {
    return this.#journal.flush();
  }

  close(): Promise<void> {
    return this.#journal.close();
  }
}

/**
 * The events in a folder, also while a chat goes on there.
 *
 * @throws UserError when there is no journal, or a damaged one.
 */
export function* readJournal(directory: string): Generator<ChatEvent, void> {
  if (!existsSync(join(directory, NAME))) {
    const rule = "it must be the folder of a chat";
    throw new UserError(
      `cannot read ${directory} because ${rule}: it has no file ${JSON.stringify(NAME)}`,
    );
  }
  yield* eventsOf(new FileDisk(directory).records(NAME));
}

export function encodeRecord(event: ChatEvent): Uint8Array {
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

/** `undefined` for what a later version has written. */
export function decodeRecord(bytes: Uint8Array): ChatEvent | undefined {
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
