/**
 * Holds the messages of a robot process until they are due, and packs those that are due together
 * into stream entries. There is one timer per slot of time, however many messages wait in it.
 *
 * @module
 */
import { hearsay } from "../../proto/gen/hearsay.js";
import { HELD_BYTES_MAX, HELD_MESSAGES_MAX } from "../../lib/faults/faulty_transport.ts";
import { latencyRangeOf } from "../../lib/gossip/network.ts";
import { numberOf, type RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { MessageLabel } from "../../lib/transport/transport.ts";
import { batchMs, groupSize, membersOf } from "../redis/robot_groups.ts";
import type { LinkWindows } from "../secret/flow_control.ts";
import type { InboxEntry } from "../transport/redis_streams.ts";
import {
  ENTRY_BYTES_MAX,
  ENTRY_MESSAGES_MAX,
  GROUPED_ENTRY_MESSAGES_MAX,
} from "../transport/stream_entry.ts";
import { type GroupContext, recordMessageWait } from "./context.ts";

/**
 * The time, and the index of the slot, of messages that wait for no timer. They leave together once
 * the event loop has handled its current input, such as a tick or one read of the inbox.
 */
export const NOW = -Infinity;

/** Delayed messages allowed per robot in a large group: about two seconds of its traffic. */
const HELD_MESSAGES_PER_ROBOT = 64;
const HELD_MS = 2000;

/** Upper limit of the messages that a protocol may send in a burst. They take about 100 MB. */
const BURST_MESSAGES_MAX = 1_000_000;

/** Such a burst blocks the heartbeat timer for seconds, so it sends heartbeats of its own. */
const MESSAGES_PER_HEARTBEAT = 65_536;

/** Unacknowledged bytes above which the robots stop ticking, which leaves room for their replies. */
const SENDING_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Messages that are due within this time already count as uploading. Otherwise, each request of one
 * read would be answered with the whole upload window.
 */
const IMMINENT_MS = 50;

/** Protobuf tag of the `envelopes` field of a `Batch`. */
const ENVELOPE_TAG = 10;

/**
 * Describes a message to people who read the inboxes. In a grouped run, it is only the name of the
 * message, and the messages of anti-entropy have none.
 */
export type Label = DetailedLabel | string | undefined;

interface DetailedLabel extends MessageLabel {
  readonly text: string;
}

export interface WheelHandlers<Departure> {
  /** Receives a message that leaves its upload queue now. */
  depart(departure: Departure, leavesAtMs: number): void;
  /** Receives the entries that are due for one inbox, and resolves once Redis has answered. */
  release(inbox: RobotId, entries: readonly InboxEntry[]): Promise<void>;
}

/** The work that is due at the same time. */
interface Slot<Departure> {
  /** The messages that leave their upload queues, with the exact time. */
  readonly departures: Map<Departure, number>;
  /** The entries for each inbox. */
  readonly entries: Map<RobotId, PendingEntry[]>;
  readonly dueAtMs: number;
  readonly isImminent: boolean;
  readonly cancel: () => void;
}

/**
 * A bounded timing wheel. A message counts toward its bounds until Redis has answered, so a slow
 * server cannot exhaust the memory. Times in arguments are milliseconds since the run's start.
 */
export class SendWheel<Departure> {
  readonly #context: GroupContext;
  readonly #link: LinkWindows;
  readonly #handlers: WheelHandlers<Departure>;
  /** Width of a slot. A message waits up to this much longer than its delay. */
  readonly #slotMs: number;
  readonly #heldMessagesMax: number;
  readonly #slots = new Map<number, Slot<Departure>>();
  /** Commands that Redis has not answered yet. */
  readonly #sending = new Set<Promise<void>>();
  #sendingBytes = 0;
  #heldBytes = 0;
  #heldMessages = 0;
  #departures = 0;

  /** @param link Receives the size and duration of each upload to Redis. */
  constructor(context: GroupContext, link: LinkWindows, handlers: WheelHandlers<Departure>) {
    this.#context = context;
    this.#link = link;
    this.#handlers = handlers;
    this.#slotMs = batchMs(context.run.config);
    this.#heldMessagesMax = Math.max(
      HELD_MESSAGES_MAX,
      steadyMessagesOf(context),
      burstMessagesOf(context),
    );
  }

  /** Number of messages that are in a slot's entries or in an unanswered command. */
  get heldMessages(): number {
    return this.#heldMessages;
  }

  /** Whether any message is waiting for its slot. */
  get hasSlots(): boolean {
    return this.#slots.size > 0;
  }

  /** Whether no message is waiting, either for its slot or for the answer of Redis. */
  get isEmpty(): boolean {
    return this.#departures + this.#heldMessages === 0;
  }

  /** Whether the commands that Redis has not answered exceed `SENDING_BYTES_MAX`. */
  get isCongested(): boolean {
    return this.#sendingBytes > SENDING_BYTES_MAX;
  }

  /** Whether {@linkcode addDeparture} may be called. */
  get hasRoomForDeparture(): boolean {
    return this.#departures < BURST_MESSAGES_MAX;
  }

  /** Copies a message for `to` into an entry for `inbox`. Returns `false` if the wheel is full. */
  add(inbox: RobotId, to: RobotId, bytes: Uint8Array, label: Label, dueMs: number): boolean {
    const { length } = bytes;
    if (this.#heldMessages >= this.#heldMessagesMax || this.#heldBytes + length > HELD_BYTES_MAX)
      return false;
    this.#heldMessages += 1;
    this.#heldBytes += length;
    if (this.#heldMessages % MESSAGES_PER_HEARTBEAT === 0) this.#context.onBusy?.();
    const slot = this.#slotAt(dueMs);
    if (slot.isImminent) this.#link.uploadingBytes += length;
    let entries = slot.entries.get(inbox);
    if (entries === undefined) slot.entries.set(inbox, (entries = []));
    let entry = entries.at(-1);
    if (!entry?.hasRoomFor(length)) entries.push((entry = new PendingEntry()));
    entry.add(bytes, to, label);
    return true;
  }

  /** Schedules the time at which a message leaves its upload queue. */
  addDeparture(departure: Departure, leavesAtMs: number): void {
    this.#departures += 1;
    if (this.#departures % MESSAGES_PER_HEARTBEAT === 0) this.#context.onBusy?.();
    this.#slotAt(leavesAtMs).departures.set(departure, leavesAtMs);
  }

  /** Cancels a departure. Returns `false` if the message has already left. */
  removeDeparture(departure: Departure, leavesAtMs: number): boolean {
    const index = this.#indexOf(leavesAtMs);
    const slot = this.#slots.get(index);
    if (!slot?.departures.delete(departure)) return false;
    this.#departures -= 1;
    if (slot.departures.size + slot.entries.size === 0) {
      slot.cancel();
      this.#slots.delete(index);
    }
    return true;
  }

  /** Drops the messages in all slots, and waits for the unanswered commands. */
  async close(): Promise<void> {
    for (const slot of this.#slots.values()) slot.cancel();
    this.#slots.clear();
    await Promise.all(this.#sending);
  }

  /** Rounds up, or to the nearest slot if the user has set a latency or bandwidth, to avoid adding to it. */
  #indexOf(dueMs: number): number {
    const slots = dueMs / this.#slotMs;
    return this.#context.run.config.network ? Math.round(slots) : Math.ceil(slots);
  }

  #slotAt(dueMs: number): Slot<Departure> {
    const index = this.#indexOf(dueMs);
    return this.#slots.get(index) ?? this.#addSlot(index);
  }

  #addSlot(index: number): Slot<Departure> {
    const nowMs = monotonicNowMs();
    const dueAtMs = index === NOW ? nowMs : this.#context.run.startedAtMs + index * this.#slotMs;
    const expire = (): void => this.#expire(index, slot);
    const slot: Slot<Departure> = {
      departures: new Map(),
      entries: new Map(),
      dueAtMs,
      isImminent: dueAtMs - nowMs <= IMMINENT_MS,
      cancel: index === NOW ? callSoon(expire) : callAfter(dueAtMs - nowMs, expire),
    };
    this.#slots.set(index, slot);
    return slot;
  }

  #expire(index: number, slot: Slot<Departure>): void {
    // Without latency, a message that leaves its queue joins the entries of this same slot.
    for (const [departure, leavesAtMs] of slot.departures)
      this.#handlers.depart(departure, leavesAtMs);
    this.#departures -= slot.departures.size;
    this.#slots.delete(index);
    for (const [inbox, entries] of slot.entries) this.#release(inbox, entries, slot);
  }

  #release(inbox: RobotId, entries: readonly PendingEntry[], slot: Slot<Departure>): void {
    const count = entries.reduce((sum, entry) => sum + entry.count, 0);
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
    const startMs = monotonicNowMs();
    const lateMs = Math.max(0, startMs - slot.dueAtMs);
    this.#context.reporter.timeline.at(startMs).lagMs += count * lateMs;
    this.#sendingBytes += bytes;
    if (!slot.isImminent) this.#link.uploadingBytes += bytes;
    const finished = entries.map((entry) => entry.finish());
    const sending = this.#handlers.release(inbox, finished).finally(() => {
      const endMs = monotonicNowMs();
      recordMessageWait(this.#context, endMs, endMs - slot.dueAtMs, count);
      this.#link.upload.record(bytes, endMs - startMs, endMs);
      this.#link.uploadingBytes -= bytes;
      this.#sending.delete(sending);
      this.#sendingBytes -= bytes;
      this.#heldBytes -= bytes;
      this.#heldMessages -= count;
    });
    this.#sending.add(sending);
  }
}

/**
 * A stream entry that is being filled. Messages are copied into its body at once, so that a delayed
 * message is not an object that the garbage collector has to move.
 */
class PendingEntry {
  count = 0;
  bytes = 0;
  readonly #body = hearsay.v1.Batch.encode({});
  /** For a group: the number in each recipient's name. */
  readonly #recipients: number[] = [];
  readonly #labels: DetailedLabel[] = [];
  /** For a group: the number of messages with each name. */
  #names: Map<string, number> | undefined;

  hasRoomFor(bytes: number): boolean {
    const countMax = this.#labels.length > 0 ? ENTRY_MESSAGES_MAX : GROUPED_ENTRY_MESSAGES_MAX;
    return this.count < countMax && this.bytes + bytes <= ENTRY_BYTES_MAX;
  }

  add(bytes: Uint8Array, to: RobotId, label: Label): void {
    this.#body.uint32(ENVELOPE_TAG).bytes(bytes);
    this.count += 1;
    this.bytes += bytes.length;
    if (typeof label === "object") return void this.#labels.push(label);
    this.#recipients.push(numberOf(to));
    if (label === undefined) return;
    this.#names ??= new Map();
    this.#names.set(label, (this.#names.get(label) ?? 0) + 1);
  }

  finish(): InboxEntry {
    const count = this.count;
    const body = this.#body.finish(true);
    const labels = this.#labels;
    if (labels.length === 0) {
      const names = Array.from(this.#names ?? [], ([name, messages]) => `${messages} ${name}`);
      return { count, text: names.join(", "), to: `r${this.#recipients.join(" r")}`, body };
    }
    const kinds = labels.map(({ kind }) => kind).filter((kind, i, all) => kind !== all[i - 1]);
    const text = [...new Set(labels.map((label) => label.text))].join("; ");
    const ids = labels.map(({ id }) => id).join(" ");
    return { count, text, kinds: kinds.join(" "), ids, body };
  }
}

/** Schedules a call for this turn of the event loop, and returns a function that cancels it. */
function callSoon(callback: () => void): () => void {
  const immediate = setImmediate(callback);
  return () => clearImmediate(immediate);
}

/** Starts a timer, and returns a function that cancels it. */
function callAfter(waitMs: number, callback: () => void): () => void {
  const timer = setTimeout(callback, Math.max(1, waitMs));
  return () => clearTimeout(timer);
}

/** Returns how many messages the robots have under way in steady gossip, given the latency. */
function steadyMessagesOf({ group, run: { config } }: GroupContext): number {
  const { maxMs } = latencyRangeOf(config.network?.latency);
  return HELD_MESSAGES_PER_ROBOT * groupSize(group) * (1 + maxMs / HELD_MS);
}

/** Returns how many messages a protocol may send at once: two over each link for each word and robot. */
function burstMessagesOf({ runner, graph, group, run: { config } }: GroupContext): number {
  if (runner === undefined) return 0;
  const limits = config.protocol.isOverlay ? undefined : graph;
  const links = membersOf(group).reduce(
    (sum, robot) => sum + (limits?.degree(numberOf(robot) - 1) ?? config.robots),
    0,
  );
  return Math.min(2 * links * (config.secret.wordCount + config.robots), BURST_MESSAGES_MAX);
}
