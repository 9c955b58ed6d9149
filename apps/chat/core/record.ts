/**
 * Canonical encoding of events and name bindings, as defined in proto/chat.proto.
 *
 * @module
 */
import { hearsay } from "../../../proto/gen/hearsay.js";
import { type ChatEvent, readEvent, sortedHeads } from "./event.ts";
import type { NameBinding } from "./name_bindings.ts";

const { ChatRecord: Schema } = hearsay.v1;

export type ChatRecord = ChatEvent | NameBinding;

export function isEvent(record: ChatRecord): record is ChatEvent {
  return record.kind !== "binding";
}

export function encodeRecord(record: ChatRecord): Uint8Array {
  if (!isEvent(record)) return Schema.encode({ author: record.id, binding: record.name }).finish();
  const { author, seq, orderMs, wallMs, signature } = record;
  const seen = sortedHeads(record.seen).map(([other, last]) => ({ author: other, seq: last }));
  const header = { author, seq, seen, orderMs, wallMs, signature };
  return Schema.encode({ ...header, ...contentOf(record) }).finish();
}

/**
 * Decodes a record. Returns `undefined` for invalid events and for kinds added by a newer version.
 *
 * @throws Error if the bytes are not a protobuf message.
 */
export function decodeRecord(bytes: Uint8Array): ChatRecord | undefined {
  const record = Schema.decode(bytes);
  const { author, seq, orderMs, wallMs, signature, event: kind, message: text } = record;
  if (kind === "binding") return { kind, id: author, name: record.binding };
  const name = record.joined ?? record.named;
  const seen = Object.fromEntries(record.seen.map((head) => [head.author, head.seq]));
  return readEvent({ kind, author, seq, seen, orderMs, wallMs, signature, name, text });
}

function contentOf(event: ChatEvent) {
  if (event.kind === "message") return { message: event.text };
  return event.kind === "left" ? { left: true } : { [event.kind]: event.name };
}
