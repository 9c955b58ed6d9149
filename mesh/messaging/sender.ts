/**
 * Queues application messages for each peer, and sends them as frames.
 *
 * Retransmission is left to the transport. Acknowledgments only limit the data in flight, so that a
 * flood of messages waits here instead of filling the queues that membership and replication also
 * use.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { Member } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import {
  ACK_REQUEST,
  FIRST,
  FRAME_BYTES_MAX,
  type FrameBody,
  frameSizeOf,
  LAST,
  type MessageFrame,
  NO_CONTENT,
  WINDOW_BYTES,
} from "./frame.ts";

/** Limit on the messages that wait for one peer: several of the largest, or 100,000 small ones. */
const QUEUE_BYTES_MAX = 32 * 1024 * 1024;

/** Estimated memory use of a queued message besides its content. */
const MESSAGE_OVERHEAD_BYTES = 256;

/** Time without an acknowledgment after which the sender asks again. */
const ACK_TIMEOUT_MS = 1000;

/** How long `close()` waits for a peer that acknowledges nothing, and how long it waits in all. */
const CLOSE_STALL_MS = 2000;
const CLOSE_MS_MAX = 10_000;

/** A member to which a message was not sent. */
export interface DroppedRecipient {
  /** The member's ID. */
  readonly id: string;
  /**
   * `unreachable` if the member is unknown, has failed or left, does not answer this node directly,
   * or is blocked by `Mesh.partition()`. `queue-full` if 32 MiB of earlier messages are still waiting for it.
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

export interface MessageSenderOptions {
  readonly after: Environment["after"];
  readonly membership: Membership;
  isBlocked(id: string): boolean;
  sendFrame(to: Member, frame: FrameBody): void;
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

export class MessageSender {
  /** Number of messages that were never sent, counted once per recipient. */
  droppedCount = 0;
  readonly #options: MessageSenderOptions;
  readonly #outboxes = new Map<string, Outbox>();
  /** The highest offset sent to any peer. A new stream starts there, and so follows all older ones. */
  #offsetMax = 0;
  #isFlushScheduled = false;
  #onClosed: (() => void) | undefined;

  constructor(options: MessageSenderOptions) {
    this.#options = options;
  }

  /** Returns the size of the messages that are queued for a peer or await its acknowledgment. */
  backlogBytes(id: string): number {
    const outbox = this.#outboxes.get(id);
    return outbox ? outbox.queuedBytes + Math.max(0, outbox.dueOffset - outbox.ackedOffset) : 0;
  }

  /** Queues an encoded message for each peer. */
  send(peers: readonly string[], message: Uint8Array): SendResult {
    const dropped: DroppedRecipient[] = [];
    for (const id of peers) {
      const reason = this.#enqueue(id, message);
      if (reason !== undefined) dropped.push({ id, reason });
    }
    this.droppedCount += dropped.length;
    return { queued: peers.length - dropped.length, dropped };
  }

  /** Sends as many of the queued messages as the windows allow. */
  flush(): void {
    for (const outbox of this.#outboxes.values()) this.#pump(outbox);
  }

  onAck({ sender, offset }: MessageFrame): void {
    const outbox = this.#outboxes.get(sender.id);
    if (outbox === undefined || offset <= outbox.ackedOffset || offset > outbox.offset) return;
    this.#options.membership.reachability.onAnswer(sender.id);
    outbox.ackedOffset = offset;
    outbox.stalledMs = 0;
    outbox.cancelTimer?.();
    outbox.cancelTimer = undefined;
    this.#awaitAck(outbox);
    this.#pump(outbox);
    this.#finishClosing();
  }

  /** Ends the stream to a peer and drops its queued messages. */
  endStream(id: string): void {
    const outbox = this.#outboxes.get(id);
    if (outbox !== undefined) this.#discard(outbox);
  }

  /** Ends all streams and drops their queued messages. */
  reset(): void {
    for (const outbox of this.#outboxes.values()) this.#discard(outbox);
  }

  /** Calls `onClosed` once the queued messages have been sent or dropped, which may be at once. */
  close(onClosed: () => void): void {
    this.#onClosed = onClosed;
    this.#options.after(CLOSE_MS_MAX, () => this.reset());
    this.#finishClosing();
  }

  #finishClosing(): void {
    if (this.#onClosed === undefined) return;
    for (const id of this.#outboxes.keys()) if (this.backlogBytes(id) > 0) return;
    this.#onClosed();
  }

  #enqueue(id: string, message: Uint8Array): DroppedRecipient["reason"] | undefined {
    const { membership } = this.#options;
    if (!membership.isReachable(id) || this.#options.isBlocked(id)) return "unreachable";
    const outbox = this.#outboxOf(membership.memberOf(id)!);
    if (outbox.queuedBytes + messageSizeOf(message) > QUEUE_BYTES_MAX) return "queue-full";
    outbox.queue.push(message);
    outbox.queuedBytes += messageSizeOf(message);
    if (this.#isFlushScheduled) return undefined;
    this.#isFlushScheduled = true;
    this.#options.after(0, () => {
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

  #discard(outbox: Outbox): void {
    this.droppedCount += outbox.queue.splice(0).length;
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
    // Most frames are not acknowledged, so nothing else would reveal that they are being lost.
    this.#options.membership.reachability.checkIfStale(to.id);
    this.#options.sendFrame(to, { flags, start, offset, index, content });
  }

  /**
   * Asks for an acknowledgment again if none arrives in time. The request carries the current
   * offset, so the recipient also learns whether it has missed the last frames of the stream.
   */
  #awaitAck(outbox: Outbox): void {
    if (outbox.ackedOffset >= outbox.dueOffset) return;
    outbox.cancelTimer ??= this.#options.after(ACK_TIMEOUT_MS, () => {
      outbox.cancelTimer = undefined;
      outbox.stalledMs += ACK_TIMEOUT_MS;
      const hasTimedOut = this.#onClosed !== undefined && outbox.stalledMs >= CLOSE_STALL_MS;
      if (hasTimedOut || this.#options.isBlocked(outbox.to.id)) this.#discard(outbox);
      else this.#sendData(outbox, ACK_REQUEST, outbox.sentCount, NO_CONTENT);
    });
  }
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
