/**
 * Gossip over Redis Streams, with one bounded inbox stream per robot. Any robot may write to an
 * inbox. Only the owner reads it, and deletes the entries that it has read unless it keeps a history.
 *
 * Each entry has human-readable `from`, `text`, `kinds` and `ids` fields and carries encoded
 * envelopes in `body`. Messages sent to a robot while a batch is in flight are combined into the next batch.
 * If a group of robots shares an inbox, entries have only `from`, `body` and a `to` field
 * that lists the recipient of each message, and optionally `text`.
 *
 * @module
 */
import type { Cluster, Redis } from "ioredis";
import { InvalidValueError, rethrowProgramError } from "../../lib/errors.ts";
import { hearsay } from "../../proto/gen/hearsay.js";
import type { RobotId } from "../../lib/ids.ts";
import { FieldWriter } from "./field_writer.ts";
import { type InboxArguments, type InboxClient, withInboxScripts } from "./inbox_scripts.ts";
import { Outbox, type OutboxEntry } from "../../lib/transport/outbox.ts";
import {
  ENTRY_BYTES_MAX,
  ENTRY_MESSAGES_MAX,
  GROUPED_ENTRY_MESSAGES_MAX,
  type StreamEntry,
} from "./stream_entry.ts";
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

/** Default maximum number of unread entries per inbox. */
export const INBOX_ENTRIES_MAX_DEFAULT = 1024;

/**
 * Maximum number of entries per read from a group's inbox. Their messages are handled in one turn of
 * the event loop, which delays the process's ticks, polls and heartbeats.
 */
const GROUPED_READ_ENTRIES_MAX = 64;

/** The same limit for an inbox with a history, whose entries hold at most 1 KiB of messages. */
const HISTORY_READ_ENTRIES_MAX = 128;

/**
 * Part of a group's inbox that entries may still occupy after they are read: at most 16 entries. An
 * acknowledgment takes as many Redis commands as a delivery, so a group does not send one per read.
 */
const GROUPED_UNACKNOWLEDGED_FRACTION = 1 / 64;

/** Estimated encoding overhead per stream entry. */
const ENTRY_OVERHEAD_BYTES = 128;
/** Maximum number of bytes to keep from a malformed entry for debugging. */
const EVIDENCE_BYTES_MAX = 4096;

/** The fields of an inbox entry. Lists are separated by spaces. */
export interface InboxEntry {
  /** Number of messages in `body`. */
  readonly count: number;
  /** The recipient of each message, if a group shares the inbox. */
  readonly to?: string;
  /** A short description for people, such as `has 12 of 79 words`. */
  readonly text?: string;
  /** The kinds of the messages, without consecutive repeats. */
  readonly kinds?: string;
  /** The IDs of the messages. */
  readonly ids?: string;
  /** The messages, as a protobuf `Batch`. */
  readonly body: Uint8Array;
}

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
   * Maximum number of unread entries per inbox. Entries sent to a full inbox are dropped.
   *
   * @default 1024
   */
  readonly inboxEntriesMax?: number;
  /**
   * Adds a hash to each inbox, which bounds it in bytes and lets it keep a history. All senders must
   * use the same settings.
   *
   * @default no limit in bytes, and entries are deleted once they are read
   */
  readonly delivery?: {
    /** Returns the key of the hash. On a cluster, it must be in the same hash slot as the inbox. */
    readonly key: (robot: RobotId) => string;
    /** Maximum total size of the unread messages in an inbox. */
    readonly unreadBytesMax: number;
    /** Maximum total size of the entries that stay after they are read, or 0 to keep none. */
    readonly historyBytesMax: number;
  };
  /**
   * Time in milliseconds after which a read counts as stuck and `blocking` is reconnected. It must
   * exceed 1000. Pass `Infinity` if that client has a timeout of its own, such as `socketTimeout`.
   *
   * @default 3000
   */
  readonly readTimeoutMs?: number;
  /**
   * Whether several robots share each inbox. If so, `self`, `inboxKey` and the `lost` handler refer
   * to groups, and messages must be sent with {@linkcode RedisStreamsTransport.append}.
   *
   * @default false
   */
  readonly grouped?: boolean;
  /**
   * Marks the entries that this transport sends. It skips entries with another mark, such as those
   * of an earlier run that Redis has restored from a snapshot.
   *
   * @default no mark, and no entries are skipped
   */
  readonly runId?: string | undefined;
  /**
   * Expiry of an inbox in milliseconds, set whenever a message arrives in the empty inbox.
   *
   * @default no expiry
   */
  readonly inboxTtlMs?: number;
  /** Whether several messages may be packed into one stream entry. @default true */
  readonly packing?: boolean;
}

/** A best-effort transport that delivers messages through one Redis stream per robot. */
export class RedisStreamsTransport implements Transport {
  /** The local robot ID. */
  readonly self: RobotId;
  readonly #commands: InboxClient;
  readonly #delivery: RedisStreamsOptions["delivery"];
  readonly #inboxKey: (robot: RobotId) => string;
  readonly #grouped: boolean;
  readonly #inboxEntriesMax: number;
  readonly #entryMessagesMax: number;
  readonly #runId: string;
  readonly #inboxTtlMs: number;
  readonly #reader: StreamReader;
  readonly #outboxes = new Map<RobotId, Outbox>();
  #handlers: TransportHandlers | undefined;
  #closed = false;

  /**
   * Creates the transport and registers its Lua scripts on both clients.
   *
   * @throws InvalidValueError if `keys` is passed. This transport does not encrypt.
   */
  constructor(options: RedisStreamsOptions) {
    rejectKeys(options, "RedisStreamsTransport", "use TLS (rediss://) and Redis ACLs");
    this.self = options.self;
    this.#commands = withInboxScripts(options.commands);
    this.#delivery = options.delivery;
    this.#inboxKey = options.inboxKey;
    this.#grouped = options.grouped ?? false;
    this.#inboxEntriesMax = options.inboxEntriesMax ?? INBOX_ENTRIES_MAX_DEFAULT;
    this.#entryMessagesMax = (options.packing ?? true) ? ENTRY_MESSAGES_MAX : 1;
    this.#runId = options.runId ?? "";
    this.#inboxTtlMs = options.inboxTtlMs ?? 0;
    this.#reader = new StreamReader({
      commands: options.commands,
      blocking: options.blocking,
      inbox: this.#inboxOf(options.self),
      timeoutMs: options.readTimeoutMs,
      ...(options.delivery?.historyBytesMax && { entriesMax: HISTORY_READ_ENTRIES_MAX }),
      ...(this.#grouped && {
        entriesMax: GROUPED_READ_ENTRIES_MAX,
        unacknowledgedEntriesMax:
          Math.min(this.#inboxEntriesMax, INBOX_ENTRIES_MAX_DEFAULT) *
          GROUPED_UNACKNOWLEDGED_FRACTION,
      }),
    });
  }

  /** Whether more messages are waiting in the inbox than one read returns. */
  get isBehind(): boolean {
    return this.#reader.isBehind;
  }

  /** Checks that no message is waiting in the inbox. Rejects if Redis is unavailable. */
  isDrained(): Promise<boolean> {
    return this.#reader.isDrained();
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
    let outbox = this.#outboxes.get(to);
    if (outbox === undefined) {
      outbox = new Outbox({
        entryMessagesMax: this.#entryMessagesMax,
        entryBytesMax: ENTRY_BYTES_MAX,
        deliver: (batch) => this.append(to, batch.entries.map(packEntry)),
        lost: (count, reason) => this.#lost(to, count, reason),
        drained: () => void this.#outboxes.delete(to),
      });
      this.#outboxes.set(to, outbox);
    }
    return outbox.add(bytes, options?.label);
  }

  /** Marks the entries delivered so far as read, so that `source` is never redelivered. */
  async discard(_source: MessageSource): Promise<void> {
    await this.#reader.acknowledge();
  }

  /** Sends queued messages, stops reading and disconnects the blocking client. */
  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([...this.#outboxes.values(), this.#reader].map((part) => part.close()));
  }

  /**
   * Appends entries to an inbox with one command, bypassing the send queue. Never rejects: a full
   * inbox or a Redis failure is reported to the `lost` handler.
   */
  async append(owner: RobotId, entries: readonly InboxEntry[]): Promise<void> {
    const accepted = await this.#commands
      .hearsayDeliver(
        ...this.#inboxOf(owner),
        this.self,
        encodeEntries(entries),
        this.#inboxEntriesMax,
        this.#delivery?.unreadBytesMax ?? 0,
      )
      .catch(rethrowProgramError);
    // The inbox was erased when the run ended, so these messages do not count as dropped.
    if (accepted === -1) return;
    const dropped = entries.slice(accepted);
    const total = dropped.reduce((sum, { count }) => sum + count, 0);
    if (total === 0) return;
    // A command that got no answer may have been executed, so its messages are not named as lost.
    if (accepted === undefined) return this.#lost(owner, total, "unreachable");
    const ids = dropped.flatMap((entry) => entry.ids?.split(" ") ?? []);
    this.#handlers?.lost(owner, total, "inbox-full", ids);
  }

  #inboxOf(owner: RobotId): InboxArguments {
    const keys = [this.#inboxKey(owner)];
    if (this.#delivery !== undefined) keys.push(this.#delivery.key(owner));
    return [keys.length, keys, this.#runId, this.#inboxTtlMs, this.#delivery?.historyBytesMax ?? 0];
  }

  #lost(to: RobotId, count: number, reason: LossReason): void {
    this.#handlers?.lost(to, count, reason);
  }

  #onEntry(entry: StreamEntry): void {
    // A body that is still detached has been erased, or an earlier reader has consumed it.
    if (!entry.isOfRun(this.#runId) || entry.isDetached) return;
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
    const messagesMax = this.#grouped ? GROUPED_ENTRY_MESSAGES_MAX : ENTRY_MESSAGES_MAX;
    if (envelopes.length === 0 || envelopes.length > messagesMax) {
      const reason = `inbox entry must have 1 to ${messagesMax} messages, got ${envelopes.length}`;
      handlers.malformed(evidenceOf(entry), reason, entry.id);
      return;
    }
    if (!this.#grouped) {
      for (const bytes of envelopes) handlers.message(bytes, entry.id);
      return;
    }
    const recipients = (entry.fields.get("to")?.toString().split(" ") ?? []) as RobotId[];
    if (recipients.length !== envelopes.length) {
      const reason = "inbox entry must name one recipient per message";
      handlers.malformed(evidenceOf(entry), reason, entry.id);
      return;
    }
    envelopes.forEach((bytes, i) => handlers.message(bytes, entry.id, recipients[i]));
  }
}

function packEntry({ kinds, ids, messages }: OutboxEntry): InboxEntry {
  // A view of the encoder's buffer is enough, because `encodeEntries` copies it.
  const body = Batch.encode({ envelopes: messages }).finish(true);
  return { count: messages.length, kinds: kinds.join(" "), ids: ids.join(" "), body };
}

/** Encodes entries as one argument for `hearsayDeliver`. */
function encodeEntries(entries: readonly InboxEntry[]): Buffer {
  let expected = 0;
  for (const { to = "", ids = "", body } of entries) {
    expected += ENTRY_OVERHEAD_BYTES + to.length + ids.length + body.length;
  }
  const writer = new FieldWriter(expected);
  for (const { to = "", text = "", kinds = "", ids = "", body } of entries) {
    for (const field of [to, text, kinds, ids]) writer.text(field);
    writer.bytes(body);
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
