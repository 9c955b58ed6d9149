/**
 * Application messages: at most once, in order per sender, and never stored.
 *
 * A node sends one stream of frames to each peer. The messages of one turn of the event loop form a
 * batch, which is split into frames if it is large. The recipient puts the frames in order, and
 * skips a gap that stays open for too long. Retransmission is left to the transport.
 * Acknowledgments only limit the data in flight, so that a flood of messages waits here instead of
 * filling the queues that membership and replication also use.
 *
 * ```text
 * frame     flags, sender's member record, recipient's generation and incarnation, start, offset,
 *           index, length-prefixed content, CRC-32 (4)
 * batch     messages
 * message   topic, 0 and JSON text, or topic, 1 and bytes
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { checksumOf } from "../../lib/checksum.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { generationName } from "../../lib/generation_name.ts";
import type { EntryValue } from "../dots/delta.ts";
import { checkListener, Emitter, type EventQueue } from "../base/listeners.ts";
import {
  isLive,
  type Member,
  type MemberEventKind,
  readMember,
  writeMember,
} from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import { TimerGroup } from "../../lib/timer_group.ts";
import {
  checkString,
  decodeValue,
  encodeValue,
  type MeshInput,
  type Value,
} from "../base/values.ts";

/** Maximum size of a message's value. Socket.IO's packets have up to 1 MB by default. */
const VALUE_BYTES_MAX = 4 * 1024 * 1024;

const TOPIC_LENGTH_MAX = 1024;

/** Maximum size of a batch, which is that of the largest message with the longest topic. */
const BATCH_BYTES_MAX = VALUE_BYTES_MAX + 4 * TOPIC_LENGTH_MAX;

/** Maximum content of a frame, and the amount of data between two acknowledgments. */
const FRAME_BYTES_MAX = 32 * 1024;

/** Limit on unacknowledged data per peer. Replication waits behind at most this much. */
const WINDOW_BYTES = 256 * 1024;

/** Limit on the messages that wait for one peer: several of the largest, or 100,000 small ones. */
const QUEUE_BYTES_MAX = 32 * 1024 * 1024;

/** Limit on the early frames and incomplete batches of all senders together. */
const BUFFERED_BYTES_MAX = 128 * 1024 * 1024;

/** Estimated memory use of a queued message besides its content. */
const MESSAGE_OVERHEAD_BYTES = 256;

/**
 * Size that each frame adds to its content. At most 256 frames then fit in a window, which leaves
 * room in a transport that limits their number, as an inbox in Redis does.
 */
const FRAME_OVERHEAD_BYTES = 1024;

/**
 * Number of senders whose position is remembered. It is far above the limit on members, so that a
 * late duplicate is still recognized after its sender has been reaped.
 */
const INBOXES_MAX = 16_384;

/** How long a frame waits for earlier ones, depending on whether the transport retransmits. */
const RETRANSMISSION_TIMEOUT_MS = 5000;
const REORDER_TIMEOUT_MS = 1000;

/** How long an incomplete batch is kept after its sender has fallen silent. */
const REASSEMBLY_TIMEOUT_MS = 30_000;

/** Time without an acknowledgment after which the sender asks again. */
const ACK_TIMEOUT_MS = 1000;

/** How long `close()` waits for a peer that acknowledges nothing, and how long it waits in all. */
const CLOSE_STALL_MS = 2000;
const CLOSE_MS_MAX = 10_000;

/** Frame flags: the first and last frame of a batch, a request for an acknowledgment, and its reply. */
const FIRST = 1;
const LAST = 2;
const ACK_REQUEST = 4;
const ACK = 8;

/** Replaces the flags of a frame that `partition()` blocked. It is never sent. */
const BLOCKED = 16;

const CHECKSUM_BYTES = 4;

const NO_CONTENT = new Uint8Array();

/** A message that a listener of `Mesh.subscribe()` receives. */
export interface MeshMessage<V = Value> {
  /** The topic that the message was sent to. */
  readonly topic: string;
  /** A copy of the value, which the listener may keep or modify. */
  readonly value: V;
  /** ID of the sending node, which may be this node. */
  readonly from: string;
}

/** A member to which a message was not sent. */
export interface DroppedRecipient {
  /** The member's ID. */
  readonly id: string;
  /**
   * `unreachable` if the member is unknown, has failed or left, or is blocked by `Mesh.partition()`.
   * `queue-full` if 32 MiB of earlier messages are still waiting for it.
   */
  readonly reason: "unreachable" | "queue-full";
}

/** The result of `Mesh.publish()` and `Mesh.send()`. It does not confirm delivery. */
export interface SendResult {
  /** Number of other members for which the message was queued. */
  readonly queued: number;
  /** The recipients that will not receive the message. */
  readonly dropped: readonly DroppedRecipient[];
}

export interface MessageFrame {
  readonly flags: number;
  /** Lets the recipient reply at once, even if gossip has not introduced the sender yet. */
  readonly sender: Member;
  /** The recipient's generation. After a restart, it ignores what a transport has kept for it. */
  readonly toGeneration: number;
  /** The recipient's incarnation when the stream began. */
  readonly toIncarnation: number;
  /** Offset of the stream's first frame. The recipient does not wait for anything before it. */
  readonly start: number;
  /** Position of the frame in bytes, including overhead. In an `ACK`, the next expected position. */
  readonly offset: number;
  /** Number of messages in the stream before this batch, which lets the recipient count losses. */
  readonly index: number;
  readonly content: Uint8Array;
}

export interface MessengerOptions {
  readonly environment: Pick<Environment, "nowMs" | "after">;
  readonly membership: Membership;
  readonly events: EventQueue;
  /** Whether the transport retransmits what the network loses. */
  readonly isReliable: boolean;
  isBlocked(id: string): boolean;
  send(to: string, frame: Uint8Array): void;
}

/** The stream to one generation of a peer. */
interface Outbox {
  readonly to: Member;
  readonly start: number;
  readonly queue: Uint8Array[];
  queuedBytes: number;
  /** How much of the first queued message has been sent, if it spans several frames. */
  sentBytes: number;
  sentCount: number;
  offset: number;
  /** The offset up to which an acknowledgment has been requested. */
  dueOffset: number;
  ackedOffset: number;
  /** How long the requested acknowledgment has been overdue. */
  stalledMs: number;
  cancelTimer: Cancel | undefined;
}

/** The stream from one generation of a peer. */
interface Inbox {
  offset: number;
  start: number;
  /** Number of messages in the stream that have been delivered or counted as lost. */
  count: number;
  /**
   * The incarnations of the sender and of this node when it declared the sender dead. At least one
   * rises before the two are connected again, which tells new frames from those that the transport
   * has held back during a partition.
   */
  failedAt: { readonly sender: number; readonly self: number } | undefined;
  /** Frames that have overtaken others, by offset and in order of arrival. */
  readonly early: Map<number, { readonly frame: MessageFrame; readonly dueAtMs: number }>;
  earlyBytes: number;
  /** The contents of an incomplete batch. */
  parts: Uint8Array[];
  partsBytes: number;
  cancelTimer: Cancel | undefined;
}

export class Messenger {
  readonly totals = { droppedMessages: 0, lostMessages: 0 };
  readonly #options: MessengerOptions;
  readonly #membership: Membership;
  readonly #timers: TimerGroup;
  readonly #topics = new Map<string, Emitter<[from: string, value: EntryValue]>>();
  readonly #outboxes = new Map<string, Outbox>();
  /** Keyed by generation name, with the least recently used first. */
  readonly #inboxes = new Map<string, Inbox>();
  /** The highest offset sent to any peer. A new stream starts there, and so follows all older ones. */
  #offsetMax = 0;
  #bufferedBytes = 0;
  #isFlushScheduled = false;
  #closed: PromiseWithResolvers<void> | undefined;
  #isStopped = false;

  constructor(options: MessengerOptions) {
    this.#options = options;
    this.#membership = options.membership;
    this.#timers = new TimerGroup(options.environment);
  }

  /** Returns the size of the messages that are queued for a peer or await its acknowledgment. */
  backlogBytes(id: string): number {
    const outbox = this.#outboxes.get(id);
    return outbox ? outbox.queuedBytes + Math.max(0, outbox.dueOffset - outbox.ackedOffset) : 0;
  }

  subscribe(topic: string, listener: (message: MeshMessage) => void): () => void {
    checkTopic(topic);
    checkListener(listener);
    const emitter: Emitter<[string, EntryValue]> =
      this.#topics.get(topic) ??
      new Emitter(this.#options.events, () => {
        if (!emitter.hasListeners) this.#topics.delete(topic);
      });
    this.#topics.set(topic, emitter);
    return emitter.add((from, encoded) => {
      // Each listener decodes its own copy, so that it cannot modify what another one holds.
      const value = decodeValue(encoded);
      if (value !== undefined) listener({ topic, value, from });
    });
  }

  /** Queues a message for each recipient. If this node is one, delivers the message to it at once. */
  send(recipients: readonly string[], topic: string, value: MeshInput): SendResult {
    checkTopic(topic);
    const encoded = encodeValue(value, VALUE_BYTES_MAX);
    const message = encodeMessage(topic, encoded);
    const self = this.#membership.self.id;
    const peers = recipients.filter((id) => id !== self);
    const dropped: DroppedRecipient[] = [];
    for (const id of peers) {
      const reason = this.#enqueue(id, message);
      if (reason !== undefined) dropped.push({ id, reason });
    }
    this.totals.droppedMessages += dropped.length;
    if (peers.length < recipients.length) this.#topics.get(topic)?.emit(self, encoded);
    return { queued: peers.length - dropped.length, dropped };
  }

  /** Sends as many of the queued messages as the windows allow. */
  flush(): void {
    for (const outbox of this.#outboxes.values()) this.#pump(outbox);
  }

  receive(bytes: Uint8Array): void {
    if (this.#isStopped) return;
    const frame = decodeMessageFrame(bytes);
    const { self } = this.#membership;
    if (frame?.toGeneration !== self.generation || frame.sender.id === self.id) return;
    const { sender } = frame;
    const isBlocked = this.#options.isBlocked(sender.id);
    // Listeners run afterward, because they may send messages or close the mesh.
    this.#options.events.hold(() => {
      if (!isBlocked) this.#membership.learn(sender);
      if ((frame.flags & ACK) === 0) this.#onData(frame, isBlocked);
      else if (!isBlocked) this.#onAck(frame);
    });
  }

  onMemberChange(kind: MemberEventKind, member: Member): void {
    const outbox = this.#outboxes.get(member.id);
    if (outbox !== undefined) this.#discard(outbox);
    const failedAt = { sender: member.incarnation, self: this.#membership.self.incarnation };
    if (kind === "failed") this.#inboxOf(member).failedAt = failedAt;
    // A member that was reaped may never have heard that it was declared dead.
    const inbox = this.#inboxes.get(generationName(member));
    if (kind === "joined" && inbox !== undefined) inbox.failedAt = undefined;
  }

  /** Ends all streams and drops their queued messages. */
  reset(): void {
    for (const outbox of this.#outboxes.values()) this.#discard(outbox);
  }

  /**
   * Stops delivering messages. If some are still queued, returns a promise that resolves once they
   * have been sent or dropped. Acknowledgments must be passed to {@linkcode receive} until then.
   */
  close(): Promise<void> | undefined {
    this.#closed = Promise.withResolvers();
    this.#topics.clear();
    this.#timers.after(CLOSE_MS_MAX, () => this.reset());
    this.#finishClosing();
    return this.#isStopped ? undefined : this.#closed.promise;
  }

  #finishClosing(): void {
    if (this.#closed === undefined) return;
    for (const id of this.#outboxes.keys()) if (this.backlogBytes(id) > 0) return;
    this.#isStopped = true;
    this.#timers.cancelAll();
    this.#closed.resolve();
  }

  #enqueue(id: string, message: Uint8Array): DroppedRecipient["reason"] | undefined {
    const member = this.#membership.memberOf(id);
    if (member === undefined || !isLive(member) || this.#options.isBlocked(id))
      return "unreachable";
    const outbox = this.#outboxOf(member);
    if (outbox.queuedBytes + messageSizeOf(message) > QUEUE_BYTES_MAX) return "queue-full";
    outbox.queue.push(message);
    outbox.queuedBytes += messageSizeOf(message);
    if (this.#isFlushScheduled) return undefined;
    this.#isFlushScheduled = true;
    this.#timers.after(0, () => {
      this.#isFlushScheduled = false;
      this.flush();
    });
    return undefined;
  }

  #outboxOf(to: Member): Outbox {
    const start = this.#offsetMax;
    const outbox = this.#outboxes.get(to.id) ?? {
      to,
      start,
      queue: [],
      queuedBytes: 0,
      sentBytes: 0,
      sentCount: 0,
      offset: start,
      dueOffset: start,
      ackedOffset: start,
      stalledMs: 0,
      cancelTimer: undefined,
    };
    this.#outboxes.set(to.id, outbox);
    return outbox;
  }

  /** Ends a stream and drops its queued messages. */
  #discard(outbox: Outbox): void {
    this.totals.droppedMessages += outbox.queue.splice(0).length;
    outbox.cancelTimer?.();
    this.#outboxes.delete(outbox.to.id);
    this.#finishClosing();
  }

  #pump(outbox: Outbox): void {
    if (this.#options.isBlocked(outbox.to.id)) return this.#discard(outbox);
    while (outbox.queue.length > 0 && outbox.offset - outbox.ackedOffset < WINDOW_BYTES) {
      const index = outbox.sentCount;
      const { flags, content } = takeContent(outbox);
      const isAckDue = outbox.offset + frameSizeOf(content) - outbox.dueOffset >= FRAME_BYTES_MAX;
      this.#sendData(outbox, isAckDue ? flags | ACK_REQUEST : flags, index, content);
    }
  }

  #sendData(outbox: Outbox, flags: number, index: number, content: Uint8Array): void {
    const { to, start, offset } = outbox;
    outbox.offset += frameSizeOf(content);
    this.#offsetMax = Math.max(this.#offsetMax, outbox.offset);
    if (flags & ACK_REQUEST) outbox.dueOffset = outbox.offset;
    this.#awaitAck(outbox);
    this.#sendFrame(to, { flags, start, offset, index, content });
  }

  #sendFrame(to: Member, frame: Omit<MessageFrame, "sender" | `to${string}`>): void {
    const { sender } = this.#membership;
    const recipient = { toGeneration: to.generation, toIncarnation: to.incarnation };
    this.#options.send(to.id, encodeMessageFrame({ ...frame, ...recipient, sender }));
  }

  /**
   * Asks for an acknowledgment again if none arrives in time. The request carries the current
   * offset, so the recipient also learns whether it has missed the last frames of the stream.
   */
  #awaitAck(outbox: Outbox): void {
    if (outbox.ackedOffset >= outbox.dueOffset) return;
    outbox.cancelTimer ??= this.#timers.after(ACK_TIMEOUT_MS, () => {
      outbox.cancelTimer = undefined;
      outbox.stalledMs += ACK_TIMEOUT_MS;
      const hasTimedOut = this.#closed !== undefined && outbox.stalledMs >= CLOSE_STALL_MS;
      if (hasTimedOut || this.#options.isBlocked(outbox.to.id)) this.#discard(outbox);
      else this.#sendData(outbox, ACK_REQUEST, outbox.sentCount, NO_CONTENT);
    });
  }

  #onAck({ sender, offset }: MessageFrame): void {
    const outbox = this.#outboxes.get(sender.id);
    if (outbox === undefined || offset <= outbox.ackedOffset || offset > outbox.offset) return;
    outbox.ackedOffset = offset;
    outbox.stalledMs = 0;
    outbox.cancelTimer?.();
    outbox.cancelTimer = undefined;
    this.#awaitAck(outbox);
    this.#pump(outbox);
    this.#finishClosing();
  }

  #inboxOf(sender: Member): Inbox {
    const name = generationName(sender);
    const inbox = this.#inboxes.get(name) ?? {
      offset: 0,
      start: 0,
      count: 0,
      failedAt: undefined,
      early: new Map(),
      earlyBytes: 0,
      parts: [],
      partsBytes: 0,
      cancelTimer: undefined,
    };
    this.#inboxes.delete(name);
    this.#inboxes.set(name, inbox);
    if (this.#inboxes.size > INBOXES_MAX) {
      const [oldestName, oldest] = this.#inboxes.entries().next().value!;
      this.#inboxes.delete(oldestName);
      this.#skipTo(oldest, Infinity);
    }
    return inbox;
  }

  #onData(received: MessageFrame, isBlocked: boolean): void {
    const inbox = this.#inboxOf(received.sender);
    const { start, offset } = received;
    if (offset < inbox.offset || inbox.early.has(offset)) return;
    const { isReliable, environment } = this.#options;
    const dueAtMs =
      environment.nowMs() + (isReliable ? RETRANSMISSION_TIMEOUT_MS : REORDER_TIMEOUT_MS);
    // A blocked frame still takes its place, so that nothing waits for it after the partition heals.
    const flags = isBlocked ? BLOCKED : received.flags;
    // The content is copied, because the transport may reuse its buffer.
    const frame = { ...received, flags, content: new Uint8Array(received.content) };
    inbox.early.set(offset, { frame, dueAtMs });
    inbox.earlyBytes += frameSizeOf(frame.content);
    this.#bufferedBytes += frameSizeOf(frame.content);
    if (start > inbox.offset) this.#skipTo(inbox, start);
    else this.#advance(inbox);
    // A sender that respects the window never reaches the first limit.
    if (inbox.earlyBytes > 2 * WINDOW_BYTES || this.#bufferedBytes > BUFFERED_BYTES_MAX) {
      this.#skipTo(inbox, Math.max(...inbox.early.keys()));
      this.#takeParts(inbox);
    }
  }

  /** Stops waiting for the frames before `offset`. */
  #skipTo(inbox: Inbox, offset: number): void {
    const { early } = inbox;
    const overdue = [...early.keys()].filter((each) => each <= offset).sort((a, b) => a - b);
    for (const each of overdue) this.#consume(inbox, each);
    if (offset > inbox.offset) {
      this.#takeParts(inbox);
      inbox.offset = offset;
    }
    this.#advance(inbox);
  }

  /** Handles the frames that are in order, and limits the wait for any that are missing. */
  #advance(inbox: Inbox): void {
    while (inbox.early.has(inbox.offset)) this.#consume(inbox, inbox.offset);
    const { environment, events } = this.#options;
    const [oldest] = inbox.early.values();
    inbox.cancelTimer?.();
    if (oldest !== undefined) {
      const skip = (): void => events.hold(() => this.#skipTo(inbox, oldest.frame.offset));
      inbox.cancelTimer = this.#timers.after(
        Math.max(0, oldest.dueAtMs - environment.nowMs()),
        skip,
      );
    } else if (inbox.parts.length > 0) {
      inbox.cancelTimer = this.#timers.after(REASSEMBLY_TIMEOUT_MS, () => this.#takeParts(inbox));
    }
  }

  #consume(inbox: Inbox, offset: number): void {
    const { frame } = inbox.early.get(offset)!;
    const { flags, sender, content } = frame;
    inbox.early.delete(offset);
    inbox.earlyBytes -= frameSizeOf(content);
    this.#bufferedBytes -= frameSizeOf(content);
    // Only a misbehaving peer sends frames that overlap.
    if (offset < inbox.offset) return;
    if (offset > inbox.offset || flags & (FIRST | BLOCKED)) this.#takeParts(inbox);
    inbox.offset = offset + frameSizeOf(content);
    if (flags & FIRST || inbox.parts.length > 0) this.#addPart(inbox, frame);
    if ((flags & ACK_REQUEST) === 0) return;
    const ack = { flags: ACK, start: 0, offset: inbox.offset, index: 0, content: NO_CONTENT };
    this.#sendFrame(sender, ack);
  }

  #addPart(inbox: Inbox, frame: MessageFrame): void {
    const { flags, content } = frame;
    inbox.parts.push(content);
    inbox.partsBytes += frameSizeOf(content);
    this.#bufferedBytes += frameSizeOf(content);
    if (flags & LAST) this.#deliver(inbox, frame, Buffer.concat(this.#takeParts(inbox)));
    else if (inbox.partsBytes > 2 * BATCH_BYTES_MAX) this.#takeParts(inbox);
  }

  #takeParts(inbox: Inbox): Uint8Array[] {
    this.#bufferedBytes -= inbox.partsBytes;
    inbox.partsBytes = 0;
    return inbox.parts.splice(0);
  }

  #deliver(inbox: Inbox, frame: MessageFrame, batch: Uint8Array): void {
    const { flags, sender, start, index } = frame;
    if (batch.length > BATCH_BYTES_MAX || !this.#isCurrent(inbox, frame)) return;
    const lostCount = Math.max(0, index - (start === inbox.start ? inbox.count : 0));
    // The index comes from a peer, and the total must remain encodable for observers.
    this.totals.lostMessages = Math.min(this.totals.lostMessages + lostCount, 2 ** 52);
    [inbox.start, inbox.count] = [start, index];
    const reader = new ByteReader(batch);
    while (reader.remaining > 0) {
      const [topic, isBytes] = [reader.text(), reader.number()];
      const value = isBytes ? reader.bytes() : reader.text();
      if (reader.ok) this.#topics.get(topic)?.emit(sender.id, value);
      inbox.count += 1;
      // A batch that spans several frames holds one message, which bounds the work per frame.
      if ((flags & FIRST) === 0) return;
    }
  }

  /** Returns false if the sender has restarted or been cut off since it sent the frame. */
  #isCurrent({ failedAt }: Inbox, { sender, toIncarnation }: MessageFrame): boolean {
    if (this.#membership.memberOf(sender.id)?.generation !== sender.generation) return false;
    if (this.#options.isBlocked(sender.id)) return false;
    return !failedAt || sender.incarnation > failedAt.sender || toIncarnation > failedAt.self;
  }
}

export function encodeMessageFrame(frame: MessageFrame): Uint8Array {
  const { flags, sender, toGeneration, toIncarnation, start, offset, index, content } = frame;
  const writer = new ByteWriter(content.length + 128).number(flags);
  writeMember(writer, sender);
  writer.number(toGeneration).number(toIncarnation).number(start).number(offset).number(index);
  writer.bytes(content);
  return writer.fixed(checksumOf(writer.view(0), writer.length)).view(0);
}

/** Decodes a frame, or returns `undefined` if it is malformed or corrupted. */
export function decodeMessageFrame(bytes: Uint8Array): MessageFrame | undefined {
  const reader = new ByteReader(bytes);
  const [flags, sender] = [reader.number(), readMember(reader)];
  const [toGeneration, toIncarnation] = [reader.number(), reader.number()];
  const [start, offset, index] = [reader.number(), reader.number(), reader.number()];
  const [content, checksum] = [reader.bytes(), reader.fixed()];
  const isValid =
    reader.end &&
    flags <= ACK &&
    start <= offset &&
    content.length <= FRAME_BYTES_MAX &&
    Number.isSafeInteger(offset + frameSizeOf(content)) &&
    checksum === checksumOf(bytes, bytes.length - CHECKSUM_BYTES);
  if (!isValid) return undefined;
  return { flags, sender, toGeneration, toIncarnation, start, offset, index, content };
}

export function encodeMessage(topic: string, value: EntryValue): Uint8Array {
  const writer = new ByteWriter(topic.length + value.length + 24).text(topic);
  if (typeof value === "string") return writer.number(0).text(value).finish();
  return writer.number(1).bytes(value).finish();
}

/** Removes the content of the next frame from the queue: whole messages, or a part of a large one. */
function takeContent(outbox: Outbox): { flags: number; content: Uint8Array } {
  const { queue, sentBytes } = outbox;
  const flags = sentBytes === 0 ? FIRST : 0;
  const rest = queue[0]!.subarray(sentBytes);
  if (rest.length > FRAME_BYTES_MAX) {
    outbox.sentBytes += FRAME_BYTES_MAX;
    return { flags, content: rest.subarray(0, FRAME_BYTES_MAX) };
  }
  const writer = new ByteWriter(rest.length).raw(rest);
  const bytesMax = flags === FIRST ? FRAME_BYTES_MAX : 0;
  let count = 1;
  while (writer.length + (queue[count]?.length ?? Infinity) <= bytesMax)
    writer.raw(queue[count++]!);
  for (const message of queue.splice(0, count)) outbox.queuedBytes -= messageSizeOf(message);
  outbox.sentBytes = 0;
  outbox.sentCount += count;
  return { flags: flags | LAST, content: writer.view(0) };
}

function messageSizeOf(message: Uint8Array): number {
  return message.length + MESSAGE_OVERHEAD_BYTES;
}

function frameSizeOf(content: Uint8Array): number {
  return content.length + FRAME_OVERHEAD_BYTES;
}

function checkTopic(topic: string): void {
  if (!checkString("topic", topic).isWellFormed())
    throw new InvalidValueError("topic must be valid Unicode, got a lone surrogate");
  if (topic.length === 0 || topic.length > TOPIC_LENGTH_MAX)
    throw new InvalidValueError(
      `topic must have 1 to ${TOPIC_LENGTH_MAX} characters, got ${topic.length}`,
    );
}
