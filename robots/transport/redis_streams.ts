/**
 * Gossip over Redis Streams, with one bounded inbox stream per robot. Any robot may write to an
 * inbox. Only the owner reads it and trims consumed entries, so XLEN is the backlog.
 *
 * Each entry has human-readable `from`, `kinds` and `ids` fields and carries encoded envelopes in
 * `body`. Messages sent to a robot while a batch is in flight are combined into the next batch.
 * If a group of robots shares an inbox, a `to` field lists the recipient of each message.
 *
 * @module
 */
import type { Cluster, Redis } from "ioredis";
import { InvalidValueError } from "../../lib/errors.ts";
import { hearsay } from "../../proto/gen/hearsay.js";
import type { RobotId } from "../../lib/ids.ts";
import { FieldWriter } from "./field_writer.ts";
import { Outbox, type OutboxBatch, type OutboxEntry } from "../../lib/transport/outbox.ts";
import type { StreamEntry } from "./stream_entry.ts";
import { StreamReader } from "./stream_reader.ts";
import {
  type LossReason,
  MESSAGE_BYTES_MAX,
  messageTooLargeError,
  type MessageSource,
  rejectKeys,
  type SendOptions,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../../lib/transport/transport.ts";

export { InvalidValueError } from "../../lib/errors.ts";
export { TransportClosedError } from "../../lib/transport/transport.ts";

const { Batch } = hearsay.v1;

/** Default maximum number of stream entries per inbox. */
export const INBOX_ENTRIES_MAX_DEFAULT = 1024;

/**
 * Maximum number of messages per stream entry. It keeps the human-readable fields short and limits
 * how many messages are lost if an entry is malformed.
 */
const ENTRY_MESSAGES_MAX = 64;

/**
 * Maximum total size of the messages in one stream entry. It equals the message size limit, so even
 * the largest message fits.
 */
const ENTRY_BYTES_MAX = MESSAGE_BYTES_MAX;

/** Estimated encoding overhead per stream entry. */
const ENTRY_OVERHEAD_BYTES = 128;
/** Estimated number of bytes needed to encode each message's length, kind and ID. */
const MESSAGE_OVERHEAD_BYTES = 48;

/** Maximum number of bytes to keep from a malformed entry for debugging. */
const EVIDENCE_BYTES_MAX = 4096;

/**
 * Lua script that appends entries until the inbox is full and returns the number appended. It runs
 * atomically, so concurrent writers cannot overfill the inbox. All entries are packed into one
 * argument, because the Redis client is slow to encode many separate arguments.
 */
const DELIVER_SCRIPT = `
local capacity = tonumber(ARGV[1]) - redis.call('XLEN', KEYS[1])
local from, entries = ARGV[2], ARGV[3]
local accepted, at = 0, 1
while at <= #entries and accepted < capacity do
  local to, kinds, ids, body
  to, kinds, ids, body, at = struct.unpack('>I4c0I4c0I4c0I4c0', entries, at)
  if to == '' then
    redis.call('XADD', KEYS[1], '*', 'from', from, 'kinds', kinds, 'ids', ids, 'body', body)
  else
    redis.call('XADD', KEYS[1], '*', 'from', from, 'to', to, 'kinds', kinds, 'ids', ids, 'body', body)
  end
  accepted = accepted + 1
end
return accepted`;

/** A client on which {@linkcode DELIVER_SCRIPT} is defined. */
type DeliveringRedis = (Redis | Cluster) & {
  hearsayDeliver(inbox: string, capacity: number, from: string, entries: Buffer): Promise<number>;
};

/** Options for {@linkcode RedisStreamsTransport}. */
export interface RedisStreamsOptions {
  /** The local robot ID. */
  readonly self: RobotId;
  /**
   * Redis client for non-blocking commands. It may be shared, because the transport does not close
   * it.
   */
  readonly commands: Redis | Cluster;
  /** Dedicated client for blocking reads. The transport closes it. */
  readonly blocking: Redis | Cluster;
  /** Returns the key of a robot's inbox stream. */
  readonly inboxKey: (robot: RobotId) => string;
  /**
   * Maximum number of stream entries per inbox. Entries sent to a full inbox are dropped.
   *
   * @default 1024
   */
  readonly inboxEntriesMax?: number;
  /**
   * Returns the group whose inbox a robot shares. If set, `self`, `inboxKey` and the `lost` handler
   * refer to groups.
   *
   * @default one inbox per robot
   */
  readonly groupOf?: (robot: RobotId) => RobotId;
  /** Whether several messages may be packed into one stream entry. @default true */
  readonly packing?: boolean;
}

/** A best-effort transport that delivers messages through one Redis stream per robot. */
export class RedisStreamsTransport implements Transport {
  /** The local robot ID. */
  readonly self: RobotId;
  readonly #commands: DeliveringRedis;
  readonly #inboxKey: (robot: RobotId) => string;
  readonly #groupOf: RedisStreamsOptions["groupOf"];
  readonly #inboxEntriesMax: number;
  readonly #entryMessagesMax: number;
  readonly #reader: StreamReader;
  readonly #outboxes = new Map<RobotId, Outbox>();
  #handlers: TransportHandlers | undefined;
  #closed = false;

  /**
   * Creates the transport and registers its Lua script on `options.commands`.
   *
   * @throws InvalidValueError if `keys` is passed. This transport does not encrypt.
   */
  constructor(options: RedisStreamsOptions) {
    rejectKeys(options, "RedisStreamsTransport", "use TLS (rediss://) and Redis ACLs");
    this.self = options.self;
    this.#commands = options.commands as DeliveringRedis;
    this.#inboxKey = options.inboxKey;
    this.#groupOf = options.groupOf;
    this.#inboxEntriesMax = options.inboxEntriesMax ?? INBOX_ENTRIES_MAX_DEFAULT;
    this.#entryMessagesMax = (options.packing ?? true) ? ENTRY_MESSAGES_MAX : 1;
    this.#reader = new StreamReader({
      commands: options.commands,
      blocking: options.blocking,
      key: options.inboxKey(options.self),
    });
    if (typeof this.#commands.hearsayDeliver !== "function") {
      this.#commands.defineCommand("hearsayDeliver", { numberOfKeys: 1, lua: DELIVER_SCRIPT });
    }
  }

  /** Estimated backlog, for backpressure: unsent bytes plus the size of the latest inbox read. */
  get backlogBytes(): number {
    let bytes = this.#reader.lastReadBytes;
    for (const outbox of this.#outboxes.values()) bytes += outbox.waitingBytes;
    return bytes;
  }

  /** Starts reading the inbox, including any backlog. A message's source is its stream entry ID. */
  async start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    this.#reader.start((entry) => this.#onEntry(entry));
  }

  /**
   * Appends a message to the inbox of `to`. A full inbox or a Redis failure is reported to the
   * `lost` handler.
   *
   * @throws InvalidValueError if the message exceeds 128 KiB.
   * @throws TransportClosedError if the transport is closed.
   */
  send(to: RobotId, bytes: Uint8Array, options?: SendOptions): Promise<void> {
    if (this.#closed) return Promise.reject(new TransportClosedError(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(messageTooLargeError(bytes.length));
    const owner = this.#groupOf?.(to) ?? to;
    let outbox = this.#outboxes.get(owner);
    if (outbox === undefined) {
      outbox = new Outbox({
        entryMessagesMax: this.#entryMessagesMax,
        entryBytesMax: ENTRY_BYTES_MAX,
        deliver: (batch) => this.#deliver(owner, batch),
        lost: (count, reason) => this.#lost(owner, count, reason),
        drained: () => void this.#outboxes.delete(owner),
      });
      this.#outboxes.set(owner, outbox);
    }
    return outbox.add(bytes, options?.label, this.#groupOf && to);
  }

  /** Deletes the stream entry `source` from the inbox, so that it is never redelivered. */
  async discard(source: MessageSource): Promise<void> {
    await this.#commands.xdel(this.#inboxKey(this.self), source);
  }

  /** Sends queued messages, stops reading and disconnects the blocking client. */
  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([...this.#outboxes.values()].map((outbox) => outbox.close()));
    await this.#reader.close();
  }

  async #deliver(to: RobotId, batch: OutboxBatch): Promise<void> {
    let accepted: number;
    try {
      accepted = await this.#commands.hearsayDeliver(
        this.#inboxKey(to),
        this.#inboxEntriesMax,
        this.self,
        encodeEntries(batch.entries),
      );
    } catch {
      this.#lost(to, batch.messageCount, "unreachable");
      return;
    }
    let dropped = 0;
    for (const entry of batch.entries.slice(accepted)) dropped += entry.messages.length;
    if (dropped > 0) this.#lost(to, dropped, "inbox-full");
  }

  #lost(to: RobotId, count: number, reason: LossReason): void {
    this.#handlers?.lost(to, count, reason);
  }

  #onEntry(entry: StreamEntry): void {
    const handlers = this.#handlers!;
    const body = entry.body;
    if (body === undefined) {
      handlers.malformed(evidenceOf(entry), "inbox entry has no body field", entry.id);
      return;
    }
    let envelopes: Uint8Array[];
    try {
      if (body.length > 2 * ENTRY_BYTES_MAX)
        throw new InvalidValueError("inbox entry is too large");
      // Convert the Buffer to a plain Uint8Array, whose `subarray()` is faster. Decoding calls it
      // several times per message.
      const plain = new Uint8Array(body.buffer, body.byteOffset, body.length);
      envelopes = Batch.decode(plain).envelopes;
    } catch {
      handlers.malformed(evidenceOf(entry), "inbox entry is not a protobuf batch", entry.id);
      return;
    }
    if (envelopes.length === 0 || envelopes.length > ENTRY_MESSAGES_MAX) {
      const reason = `inbox entry must have 1 to ${ENTRY_MESSAGES_MAX} messages, got ${envelopes.length}`;
      handlers.malformed(evidenceOf(entry), reason, entry.id);
      return;
    }
    if (this.#groupOf === undefined) {
      for (const bytes of envelopes) handlers.message(bytes, entry.id);
      return;
    }
    const recipients = (entry.fields.get("to")?.toString().split(" ") ?? []) as RobotId[];
    if (recipients.length !== envelopes.length) {
      const reason = "inbox entry must name one recipient per message";
      handlers.malformed(evidenceOf(entry), reason, entry.id);
      return;
    }
    for (const [i, bytes] of envelopes.entries()) handlers.message(bytes, entry.id, recipients[i]);
  }
}

/** Encodes entries as the argument of {@linkcode DELIVER_SCRIPT}. */
function encodeEntries(entries: readonly OutboxEntry[]): Buffer {
  let expected = 0;
  for (const { bytes, messages } of entries) {
    expected += bytes + ENTRY_OVERHEAD_BYTES + MESSAGE_OVERHEAD_BYTES * messages.length;
  }
  const writer = new FieldWriter(expected);
  for (const { recipients, kinds, ids, messages } of entries) {
    writer.text(recipients.join(" "));
    writer.text(kinds.join(" "));
    writer.text(ids.join(" "));
    // A view of the encoder's buffer is enough, because the writer copies it.
    writer.bytes(Batch.encode({ envelopes: messages }).finish(true));
  }
  return writer.finish();
}

/**
 * Returns the first bytes of a malformed entry's body for diagnosis. If the entry has no body, its
 * fields are formatted as text instead.
 */
function evidenceOf(entry: StreamEntry): Uint8Array {
  const body = entry.body;
  if (body !== undefined) return body.subarray(0, EVIDENCE_BYTES_MAX);
  const text = [...entry.fields].map(([name, value]) => `${name}=${value.toString("latin1")}`);
  return Buffer.from(text.join(" ")).subarray(0, EVIDENCE_BYTES_MAX);
}
