/**
 * Wire format of chat replication.
 *
 * ```text
 * frame   64, kind, sender ID, part count, length-prefixed parts
 *
 * push    new entries             ack     the keys of the pushed entries that were stored
 * open    token, opening message  equal   the token, if the recipient has the same events
 * sync    any later reconciliation message
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { readEntries, writeEntries } from "../../../crdt/reconcile/entry_transfer.ts";

/** First byte of a frame. It differs from the message types of the mesh. */
const CHAT = 64;

const KINDS = ["push", "ack", "open", "equal", "sync"] as const;

export interface ChatFrame {
  readonly kind: (typeof KINDS)[number];
  /** The sender's ID. It is not authenticated. */
  readonly from: string;
  readonly parts: readonly Uint8Array[];
}

export function encodeFrame({ kind, from, parts }: ChatFrame): Uint8Array {
  const writer = new ByteWriter().fixed(CHAT, 1).number(KINDS.indexOf(kind)).text(from);
  writeEntries(writer, parts);
  return writer.finish();
}

/** Decodes a frame. Returns `undefined` for mesh messages and malformed input. */
export function decodeFrame(bytes: Uint8Array): ChatFrame | undefined {
  if (bytes[0] !== CHAT) return undefined;
  const reader = new ByteReader(bytes.subarray(1));
  const [kind, from, parts] = [KINDS[reader.number()], reader.text(), readEntries(reader)];
  return reader.end && kind !== undefined ? { kind, from, parts } : undefined;
}
