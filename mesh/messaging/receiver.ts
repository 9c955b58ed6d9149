/**
 * Puts the frames from each peer in order, reassembles their batches and delivers the messages. A
 * gap that stays open for too long is skipped, and its messages are counted as lost.
 *
 * @module
 */
import { ByteReader } from "../../lib/bytes.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import { generationName } from "../../lib/generation_name.ts";
import type { EventQueue } from "../base/listeners.ts";
import type { EntryValue } from "../dots/delta.ts";
import type { Member, MemberEventKind } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import {
  ACK,
  ACK_REQUEST,
  BATCH_BYTES_MAX,
  FIRST,
  type FrameBody,
  frameSizeOf,
  LAST,
  type MessageFrame,
  NO_CONTENT,
  readMessage,
  WINDOW_BYTES,
} from "./frame.ts";

/** Limit on the early frames and incomplete batches of all senders together. */
const BUFFERED_BYTES_MAX = 128 * 1024 * 1024;

/**
 * Number of senders whose position is remembered. It is far above the limit on members, so that a
 * late duplicate is still recognized after its sender has been reaped.
 */
const INBOXES_MAX = 16_384;

/** How long a frame waits for earlier ones, depending on whether the transport retransmits. */
const RETRANSMISSION_TIMEOUT_MS = 5000;
const REORDER_TIMEOUT_MS = 1000;

/** On a slow link, a frame waits this many more round trips, because retransmissions back off. */
const SLOW_LINK_ROUND_TRIPS = 32;
const RETRANSMISSION_TIMEOUT_MS_MAX = 60_000;

/** How long an incomplete batch is kept after its sender has fallen silent. */
const REASSEMBLY_TIMEOUT_MS = 30_000;

/** Replaces the flags of a frame that `partition()` blocked. It is never sent. */
const BLOCKED = 16;

export interface MessageReceiverOptions {
  readonly environment: Pick<Environment, "nowMs" | "after">;
  readonly membership: Pick<Membership, "self" | "memberOf" | "excessDelayMs">;
  readonly events: EventQueue;
  /** Whether the transport retransmits what the network loses. */
  readonly isReliable: boolean;
  isBlocked(id: string): boolean;
  sendFrame(to: Member, frame: FrameBody): void;
  onMessage(from: string, topic: string, value: EntryValue): void;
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

export class MessageReceiver {
  /** Number of messages that were sent to this node and skipped. */
  lostCount = 0;
  readonly #options: MessageReceiverOptions;
  /** Keyed by generation name, with the least recently used first. */
  readonly #inboxes = new Map<string, Inbox>();
  #bufferedBytes = 0;

  constructor(options: MessageReceiverOptions) {
    this.#options = options;
  }

  onData(received: MessageFrame, isBlocked: boolean): void {
    const inbox = this.#inboxOf(received.sender);
    const { start, offset } = received;
    if (offset < inbox.offset || inbox.early.has(offset)) return;
    const dueAtMs = this.#options.environment.nowMs() + this.#gapTimeoutMs;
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

  onMemberChange(kind: MemberEventKind, member: Member): void {
    const failedAt = {
      sender: member.incarnation,
      self: this.#options.membership.self.incarnation,
    };
    if (kind === "failed") this.#inboxOf(member).failedAt = failedAt;
    // A member that was reaped may never have heard that it was declared dead.
    const inbox = this.#inboxes.get(generationName(member));
    if (kind === "joined" && inbox !== undefined) inbox.failedAt = undefined;
  }

  get #gapTimeoutMs(): number {
    const { isReliable, membership } = this.#options;
    if (!isReliable) return REORDER_TIMEOUT_MS;
    const timeoutMs = RETRANSMISSION_TIMEOUT_MS + SLOW_LINK_ROUND_TRIPS * membership.excessDelayMs;
    return Math.min(timeoutMs, RETRANSMISSION_TIMEOUT_MS_MAX);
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
      inbox.cancelTimer = environment.after(
        Math.max(0, oldest.dueAtMs - environment.nowMs()),
        skip,
      );
    } else if (inbox.parts.length > 0) {
      inbox.cancelTimer = environment.after(REASSEMBLY_TIMEOUT_MS, () => this.#takeParts(inbox));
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
    this.#options.sendFrame(sender, ack);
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
    this.lostCount = Math.min(this.lostCount + lostCount, 2 ** 52);
    [inbox.start, inbox.count] = [start, index];
    const reader = new ByteReader(batch);
    while (reader.remaining > 0) {
      const message = readMessage(reader);
      if (message !== undefined) this.#options.onMessage(sender.id, message.topic, message.value);
      inbox.count += 1;
      // A batch that spans several frames holds one message, which bounds the work per frame.
      if ((flags & FIRST) === 0) return;
    }
  }

  /** Returns false if the sender has restarted or been cut off since it sent the frame. */
  #isCurrent({ failedAt }: Inbox, { sender, toIncarnation }: MessageFrame): boolean {
    if (this.#options.membership.memberOf(sender.id)?.generation !== sender.generation)
      return false;
    if (this.#options.isBlocked(sender.id)) return false;
    return !failedAt || sender.incarnation > failedAt.sender || toIncarnation > failedAt.self;
  }
}
