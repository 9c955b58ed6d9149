/**
 * A raw Redis stream entry. Fields are decoded lazily, because there can be 100,000 entries per
 * second.
 *
 * @module
 */
import { MESSAGE_BYTES_MAX } from "../../lib/transport/transport.ts";

/**
 * Maximum number of messages per inbox entry. It keeps the human-readable fields short and limits
 * how many messages are lost if an entry is malformed.
 */
export const ENTRY_MESSAGES_MAX = 64;

/** The same limit for a group's inbox, whose entries have no field that describes each message. */
export const GROUPED_ENTRY_MESSAGES_MAX = 256;

/**
 * Maximum total size of the messages in one stream entry. It equals the message size limit, so even
 * the largest message fits.
 */
export const ENTRY_BYTES_MAX = MESSAGE_BYTES_MAX;

const BODY = Buffer.from("body");
const BODY_BYTES = Buffer.from("bodyBytes");
const RUN = Buffer.from("run");

export class StreamEntry {
  /** Entry ID assigned by Redis, in the form `milliseconds-sequence`. */
  readonly id: string;
  readonly #namesAndValues: readonly Buffer[];

  /** @param namesAndValues Alternating field names and values. */
  constructor(id: Buffer, namesAndValues: readonly Buffer[]) {
    this.id = id.toString("latin1");
    this.#namesAndValues = namesAndValues;
  }

  /** All fields by name. If a name is repeated, the last value wins. */
  get fields(): ReadonlyMap<string, Buffer> {
    const fields = new Map<string, Buffer>();
    const flat = this.#namesAndValues;
    for (let i = 0; i + 1 < flat.length; i += 2) fields.set(flat[i]!.toString(), flat[i + 1]!);
    return fields;
  }

  /** The value of the `body` field. */
  get body(): Buffer | undefined {
    return this.#find(BODY);
  }

  /** Whether the body is stored apart from the entry, or has been erased. */
  get isDetached(): boolean {
    return this.body === undefined && this.bodyBytes > 0;
  }

  /** The size of the body, even if it is detached. */
  get bodyBytes(): number {
    return this.body?.length ?? Number(this.#find(BODY_BYTES)?.toString()) >>> 0;
  }

  /** Returns a copy of the entry that contains its detached body. */
  withBody(body: Buffer): StreamEntry {
    return new StreamEntry(Buffer.from(this.id), [...this.#namesAndValues, BODY, body]);
  }

  /** Checks that the entry is not marked as belonging to a run other than `runId`. */
  isOfRun(runId: string | undefined): boolean {
    const marked = runId ? this.#find(RUN)?.toString("latin1") : undefined;
    return !marked || marked === runId;
  }

  /** Searches from the end, because senders write `run` and `body` last. */
  #find(wanted: Buffer): Buffer | undefined {
    const flat = this.#namesAndValues;
    for (let i = flat.length - 2; i >= 0; i -= 2) {
      const name = flat[i]!;
      if (name.length === wanted.length && name.equals(wanted)) return flat[i + 1];
    }
    return undefined;
  }
}
