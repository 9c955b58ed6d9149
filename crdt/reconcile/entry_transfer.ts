/**
 * Requests and transfers missing entries, which is the final step of most reconciliation
 * strategies.
 *
 * ```text
 * entries   strategy, 1, count, length-prefixed entries
 * request   strategy, 2, count, lower halves of the IDs
 * ```
 *
 * A request identifies an entry by only 32 bits of its 64-bit ID. If two entries match, both are
 * sent, which is harmless.
 *
 * @module
 */
import { ByteReader, ByteWriter, numberBytes } from "../../lib/bytes.ts";
import type { MergeResult, Reconcilable } from "./reconcilable.ts";
import type { ReceiveResult, Limits, RefusalReason } from "./strategy.ts";

/** Message kind for sending entries. Shared by all strategies. */
export const ENTRIES = 1;
/** Message kind for requesting entries by ID. Shared by all strategies. */
export const REQUEST = 2;
/**
 * The lowest strategy-specific message kind. Every strategy uses it for the message that opens an
 * exchange.
 */
export const FIRST_STRATEGY_KIND = 3;

export const HEADER_BYTES = 2;

/** Maximum encoded size of a message's entry count. */
const COUNT_BYTES_MAX = 4;

const LOW_BYTES = 4;

export const NO_REPLY: ReceiveResult = { kind: "accepted", replies: [], items: 0 };

export function refused(reason: RefusalReason): ReceiveResult {
  return { kind: "refused", reason };
}

export function accepted(replies: readonly Uint8Array[], items = 0): ReceiveResult {
  return { kind: "accepted", replies, items };
}

/** Returns whether a message opens an exchange. */
export function isOpening([, kind]: Uint8Array): boolean {
  return kind === FIRST_STRATEGY_KIND;
}

/** Returns a writer with the message header already written. */
export function message(code: number, kind: number, expectedBytes?: number): ByteWriter {
  return new ByteWriter(expectedBytes).fixed(code, 1).fixed(kind, 1);
}

/**
 * Packs the entries in `slots` into messages, in order. Entries that do not fit within `limits` are
 * left for the next exchange, and entries too large for any message are skipped.
 */
export function entryMessages(
  state: Reconcilable,
  code: number,
  slots: Iterable<number>,
  limits: Limits,
): Uint8Array[] {
  const messages: Uint8Array[] = [];
  let entries: Uint8Array[] = [];
  let bytes = 0;
  const budget = limits.messageBytesMax - HEADER_BYTES - COUNT_BYTES_MAX;
  for (const slot of slots) {
    const entry = state.entryAt(slot);
    const needed = entry.length + numberBytes(entry.length);
    if (needed > budget) continue;
    if (bytes + needed > budget) {
      messages.push(entryMessage(code, entries, bytes));
      if (messages.length === limits.burstMessagesMax) return messages;
      entries = [];
      bytes = 0;
    }
    entries.push(entry);
    bytes += needed;
  }
  if (entries.length > 0) messages.push(entryMessage(code, entries, bytes));
  return messages;
}

function entryMessage(code: number, entries: readonly Uint8Array[], bytes: number): Uint8Array {
  const writer = message(code, ENTRIES, HEADER_BYTES + COUNT_BYTES_MAX + bytes);
  writeEntries(writer, entries);
  return writer.finish();
}

/**
 * Builds as many request messages as `limits` allows. Entries are requested by the low 32 bits of
 * their ID.
 */
export function requestMessages(
  code: number,
  lows: readonly number[],
  limits: Limits,
): Uint8Array[] {
  const idsPerMessage = Math.floor(
    (limits.messageBytesMax - HEADER_BYTES - COUNT_BYTES_MAX) / LOW_BYTES,
  );
  const messages: Uint8Array[] = [];
  for (
    let at = 0;
    at < lows.length && messages.length < limits.burstMessagesMax;
    at += idsPerMessage
  ) {
    const part = lows.slice(at, at + idsPerMessage);
    const writer = message(code, REQUEST).number(part.length);
    for (const low of part) writer.fixed(low);
    messages.push(writer.finish());
  }
  return messages;
}

/** Appends the entry count, followed by the length-prefixed entries. */
export function writeEntries(writer: ByteWriter, entries: readonly Uint8Array[]): void {
  writer.number(entries.length);
  for (const entry of entries) writer.bytes(entry);
}

/** Decodes the output of {@linkcode writeEntries} as views of the input. */
export function readEntries(reader: ByteReader): Uint8Array[] {
  const entries: Uint8Array[] = [];
  for (let count = reader.count(); count > 0 && reader.ok; count--) entries.push(reader.bytes());
  return entries;
}

/** Reads the entries that make up the rest of a message and merges them into `state`. */
export function receiveEntries(
  state: Reconcilable,
  reader: ByteReader,
  nowMs: number,
): ReceiveResult {
  const entries = readEntries(reader);
  return reader.end ? resultOf(state.merge(entries, nowMs)) : refused("malformed");
}

/**
 * Converts a `MergeResult` to a `ReceiveResult`. A message counts as refused if at least one of its
 * entries was rejected and none was new.
 */
function resultOf(merged: MergeResult): ReceiveResult {
  if (merged.kind === "malformed") return refused("malformed");
  if (merged.contradictions > 0 && merged.items === 0) return refused("contradictory");
  if (merged.ahead > 0 && merged.items === 0) return refused("ahead");
  return accepted([], merged.items);
}

/**
 * Handles a request by replying with the requested entries. The header must already have been read
 * from `reader`.
 */
function receiveRequest(
  state: Reconcilable,
  code: number,
  reader: ByteReader,
  limits: Limits,
): ReceiveResult {
  const slots = new Set<number>();
  for (let count = reader.count(LOW_BYTES); count > 0; count--) {
    for (const slot of state.index.findByLow(reader.fixed())) slots.add(slot);
  }
  if (!reader.end) return refused("malformed");
  return accepted(entryMessages(state, code, slots, limits));
}

/**
 * Validates the message header and processes entry transfers and requests.
 *
 * @param handle Called for a strategy-specific message once its header has been read.
 */
export function receiveMessage(
  state: Reconcilable,
  code: number,
  bytes: Uint8Array,
  limits: Limits,
  nowMs: number,
  handle: (kind: number, reader: ByteReader) => ReceiveResult,
): ReceiveResult {
  if (bytes.length > limits.messageBytesMax) return refused("oversized");
  const reader = new ByteReader(bytes);
  const actualCode = reader.fixed(1);
  const kind = reader.fixed(1);
  if (!reader.ok || actualCode !== code) return refused("malformed");
  if (kind === ENTRIES) return receiveEntries(state, reader, nowMs);
  if (kind === REQUEST) return receiveRequest(state, code, reader, limits);
  return kind < FIRST_STRATEGY_KIND ? refused("malformed") : handle(kind, reader);
}
