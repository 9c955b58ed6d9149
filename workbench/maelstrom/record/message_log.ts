/**
 * Writes and reads message events as JSON Lines. The `sent` event contains the message, and later
 * events refer to it by ID:
 *
 * ```text
 * {"id":7,"atNs":1200,"event":"sent","message":{"src":"n0","dest":"n1","body":{"type":"gossip"}}}
 * {"id":7,"atNs":101200,"event":"lost","reason":"cut"}
 * ```
 *
 * @module
 */
import { closeSync, openSync, readSync, writeSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import type { Message } from "../../node/message.ts";
import type { Json } from "../../checkers/history.ts";
import type { Envelope, NetworkJournal, EnvelopeLossReason } from "../network/envelope.ts";
import type { MessageEvent } from "./record.ts";

/** Consumer of complete, newline-terminated lines. */
export type Sink = (lines: string) => void;

/** Batch size in characters, large enough to amortize the cost of calling the sink. */
const BATCH_CHARACTERS = 1 << 16;
/** Size of each file read. */
const CHUNK_BYTES = 1 << 18;

/** Journal that writes events to a sink, buffering at most one batch. */
export class MessageLog implements NetworkJournal {
  readonly #sink: Sink;
  #batch = "";

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  sent(envelope: Envelope, atNs: number): void {
    this.#write(`${head(envelope, atNs, "sent")},"message":${textOf(envelope)}}\n`);
  }

  received(envelope: Envelope, atNs: number): void {
    this.#write(`${head(envelope, atNs, "received")}}\n`);
  }

  lost(envelope: Envelope, atNs: number, reason: EnvelopeLossReason): void {
    this.#write(`${head(envelope, atNs, "lost")},"reason":"${reason}"}\n`);
  }

  /**
   * Logs a duplicate with its full body, because the original message may already have been
   * delivered or dropped.
   */
  duplicated(envelope: Envelope, atNs: number): void {
    this.#write(`${head(envelope, atNs, "duplicated")},"message":${textOf(envelope)}}\n`);
  }

  /** Writes buffered lines to the sink. */
  flush(): void {
    if (this.#batch === "") return;
    this.#sink(this.#batch);
    this.#batch = "";
  }

  #write(line: string): void {
    this.#batch += line;
    if (this.#batch.length >= BATCH_CHARACTERS) this.flush();
  }
}

/** Creates a sink for a new file. Writes are synchronous so that memory use stays bounded. */
export function fileSink(path: string): { readonly write: Sink; close(): void } {
  const file = openSync(path, "w");
  return {
    write(lines) {
      const bytes = Buffer.from(lines);
      for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done);
    },
    close: () => closeSync(file),
  };
}

/** Reads a UTF-8 file in chunks. */
export function* readChunks(path: string): Generator<string> {
  const file = openSync(path, "r");
  try {
    const decoder = new StringDecoder("utf8");
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    for (;;) {
      const bytes = readSync(file, buffer);
      if (bytes === 0) return;
      yield decoder.write(buffer.subarray(0, bytes));
    }
  } finally {
    closeSync(file);
  }
}

/**
 * Parses events from the chunks of a log. Skips an unterminated last line left by an interrupted
 * writer.
 *
 * @param substring If set, only messages containing this string are parsed. This is much faster
 *   than parsing all of them.
 */
export function* readMessages(chunks: Iterable<string>, substring = ""): Generator<MessageEvent> {
  /**
   * Maps the ID of each in-flight message to the message and the number of copies still in transit.
   */
  const inFlight = new Map<number, { readonly message: Message; copies: number }>();
  for (const line of linesOf(chunks)) {
    const hasMessage = line.includes(MESSAGE);
    if (hasMessage ? !line.includes(substring) : !inFlight.has(parseId(line))) continue;
    const { message: given, ...rest } = parseJson(line) as Line;
    const { id } = rest;
    const known = inFlight.get(id);
    const message = given ?? known?.message;
    if (message === undefined) continue;
    const copies = (known?.copies ?? 0) + (given === undefined ? -1 : 1);
    if (copies === 0) inFlight.delete(id);
    else inFlight.set(id, { message, copies });
    const { src, dest, body } = message;
    yield { ...rest, src, dest, body: body as Json };
  }
}

/**
 * Returns a function that finds the messages that may contain a given value. For an integer, a
 * substring search narrows down the messages. The results may include false positives.
 *
 * @param chunks Returns the log's chunks. Called once per lookup.
 */
export function createMessageLookup(
  chunks: () => Iterable<string>,
): (value: Json) => Iterable<MessageEvent> {
  // A substring search is reliable only for integers. Other values can be written in JSON in
  // several ways, with different escapes or key orders.
  return (value) => {
    const isInteger = typeof value === "bigint" || Number.isSafeInteger(value);
    return readMessages(chunks(), isInteger ? stringifyJson(value) : "");
  };
}

/** A parsed log line. */
type Line = Omit<MessageEvent, "src" | "dest" | "body"> & { readonly message?: Message };

const ID = '{"id":';
const MESSAGE = '","message":';

function head({ id }: Envelope, atNs: number, event: MessageEvent["event"]): string {
  return `${ID}${id},"atNs":${atNs},"event":"${event}"`;
}

/**
 * Returns a message as JSON. Reuses the line that the node wrote, if available, because
 * serialization is the most expensive part of logging.
 */
function textOf({ line, src, dest, body }: Envelope): string {
  return line ?? stringifyJson({ src, dest, body });
}

function parseId(line: string): number {
  return Number.parseInt(line.slice(ID.length), 10);
}

function* linesOf(chunks: Iterable<string>): Generator<string> {
  let rest = "";
  for (const chunk of chunks) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop()!;
    yield* lines;
  }
}
