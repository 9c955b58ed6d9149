/**
 * Application messages: at most once, in order per sender, and never stored. This module keeps the
 * subscriptions, and connects them and the transport to the sender and the receiver.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { TimerGroup } from "../../lib/timer_group.ts";
import { checkListener, Emitter } from "../base/listeners.ts";
import {
  checkString,
  decodeValue,
  encodeValue,
  type MeshInput,
  type Value,
} from "../base/values.ts";
import type { EntryValue } from "../dots/delta.ts";
import type { Member, MemberEventKind } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import {
  ACK,
  decodeMessageFrame,
  encodeMessage,
  encodeMessageFrame,
  type FrameBody,
  TOPIC_LENGTH_MAX,
  VALUE_BYTES_MAX,
} from "./frame.ts";
import { MessageReceiver, type MessageReceiverOptions } from "./receiver.ts";
import { MessageSender, type SendResult } from "./sender.ts";

/** A message that a listener of `Mesh.subscribe()` receives. */
export interface MeshMessage<V = Value> {
  /** The topic that the message was sent to. */
  readonly topic: string;
  /** A copy of the value, which the listener may keep or modify. */
  readonly value: V;
  /** ID of the sending node, which may be this node. */
  readonly from: string;
}

export interface MessengerOptions extends Omit<MessageReceiverOptions, "sendFrame" | "onMessage"> {
  readonly membership: Membership;
  send(to: string, frame: Uint8Array): void;
}

export class Messenger {
  readonly #options: MessengerOptions;
  readonly #sender: MessageSender;
  readonly #receiver: MessageReceiver;
  readonly #timers: TimerGroup;
  readonly #topics = new Map<string, Emitter<[from: string, value: EntryValue]>>();
  #isStopped = false;

  constructor(options: MessengerOptions) {
    this.#options = options;
    this.#timers = new TimerGroup(options.environment);
    const { after } = this.#timers;
    const sendFrame = (to: Member, frame: FrameBody): void => this.#sendFrame(to, frame);
    this.#sender = new MessageSender({ ...options, after, sendFrame });
    this.#receiver = new MessageReceiver({
      ...options,
      environment: { nowMs: options.environment.nowMs, after },
      sendFrame,
      onMessage: (from, topic, value) => this.#topics.get(topic)?.emit(from, value),
    });
  }

  get totals(): { droppedMessages: number; lostMessages: number } {
    return { droppedMessages: this.#sender.droppedCount, lostMessages: this.#receiver.lostCount };
  }

  /** Returns the size of the messages that are queued for a peer or await its acknowledgment. */
  backlogBytes(id: string): number {
    return this.#sender.backlogBytes(id);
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
    const self = this.#options.membership.self.id;
    const peers = recipients.filter((id) => id !== self);
    const result = this.#sender.send(peers, message);
    if (peers.length < recipients.length) this.#topics.get(topic)?.emit(self, encoded);
    return result;
  }

  /** Sends as many of the queued messages as the windows allow. */
  flush(): void {
    this.#sender.flush();
  }

  receive(bytes: Uint8Array): void {
    if (this.#isStopped) return;
    const frame = decodeMessageFrame(bytes);
    const { self } = this.#options.membership;
    if (frame?.toGeneration !== self.generation || frame.sender.id === self.id) return;
    const { sender } = frame;
    const isBlocked = this.#options.isBlocked(sender.id);
    // Listeners run afterward, because they may send messages or close the mesh.
    this.#options.events.hold(() => {
      if (!isBlocked) this.#options.membership.learn(sender);
      if ((frame.flags & ACK) === 0) this.#receiver.onData(frame, isBlocked);
      else if (!isBlocked) this.#sender.onAck(frame);
    });
  }

  onMemberChange(kind: MemberEventKind, member: Member): void {
    this.#sender.endStream(member.id);
    this.#receiver.onMemberChange(kind, member);
  }

  /** Drops the queued messages for a member that has become unreachable. */
  onUnreachable(id: string): void {
    this.#sender.endStream(id);
  }

  /** Ends all streams and drops their queued messages. */
  reset(): void {
    this.#sender.reset();
  }

  /**
   * Stops delivering messages. If some are still queued, returns a promise that resolves once they
   * have been sent or dropped. Acknowledgments must be passed to {@linkcode receive} until then.
   */
  close(): Promise<void> | undefined {
    const closed = Promise.withResolvers<void>();
    this.#topics.clear();
    this.#sender.close(() => {
      this.#isStopped = true;
      this.#timers.cancelAll();
      closed.resolve();
    });
    return this.#isStopped ? undefined : closed.promise;
  }

  #sendFrame(to: Member, frame: FrameBody): void {
    // A peer that has declared this node dead discards the frames of the incarnation that failed.
    this.#options.membership.refuteIfPaused();
    const { sender } = this.#options.membership;
    const recipient = { toGeneration: to.generation, toIncarnation: to.incarnation };
    this.#options.send(to.id, encodeMessageFrame({ ...frame, ...recipient, sender }));
  }
}

function checkTopic(topic: string): void {
  if (!checkString("topic", topic).isWellFormed())
    throw new InvalidValueError("topic must be valid Unicode, got a lone surrogate");
  if (topic.length === 0 || topic.length > TOPIC_LENGTH_MAX)
    throw new InvalidValueError(
      `topic must have 1 to ${TOPIC_LENGTH_MAX} characters, got ${topic.length}`,
    );
}
