/**
 * Shares the mesh's message queue to each peer among the flows of a Socket.IO server. A flow is the
 * messages of one type to one audience, such as the broadcasts to a room.
 *
 * Socket.IO cannot slow a sender down, so an upload can outrun any link. If it filled the queue, the
 * peer would not know what it had missed, and would have to disconnect all its clients. Once a queue
 * is congested, each flow may therefore add only a share of the free space, which leaves room for
 * lighter flows (Choudhury and Hahne 1998, "Dynamic Queue Length Thresholds for Shared-Memory Packet
 * Switches"). The excess is dropped, and a notice in its place tells the peer whom it was for.
 *
 * @module
 */
import { clearTimeout, setTimeout } from "node:timers";
import type { DroppedRecipient, Mesh, MeshPeer } from "../mod.ts";

const MIB = 1024 * 1024;

/** The backlog from which flows are limited. Below it, one burst may use the whole queue. */
const CONGESTED_BYTES = 24 * MIB;

/** The part of the mesh's queue of 32 MiB that flows may use. The rest is reserved for notices. */
const BACKLOG_BYTES_MAX = 31 * MIB;

/** The size above which the mesh rejects a message. */
const MESSAGE_BYTES_MAX = 4 * MIB;

/** The size that the mesh adds to each queued message. */
const MESSAGE_OVERHEAD_BYTES = 256;

/** How long dropped messages are collected. A notice for each would fill the queue with notices. */
const NOTICE_INTERVAL_MS = 100;

/** The total length of flows at which a notice is sent early, so that it fits in the reserve. */
const NOTICE_LENGTH_MAX = 64 * 1024;

/** Number of requests that a notice lists, in about 10 kB. Any further ones time out. */
const NOTICE_REQUESTS_MAX = 200;

/** A message for {@linkcode FairSender}. */
export interface FlowMessage {
  readonly topic: string;
  readonly frame: Uint8Array;
  /** Returns the name of the message's flow. It is called only if a queue is congested. */
  readonly flow: () => string;
  /** The sender's count of messages including this one, or `undefined` if its loss needs no notice. */
  readonly count?: number | undefined;
  /** The ID of a request that the peer answers even if it receives only the notice. */
  readonly requestId?: string | undefined;
}

/** A run of consecutive messages that were dropped for one peer. */
export interface DropNotice {
  /** The sender's counts of messages before and after the run. */
  readonly countBefore: number;
  countAfter: number;
  /** Maps each flow to the IDs of its dropped requests. */
  readonly flows: Map<string, string[]>;
  flowsLength: number;
  requestCount: number;
}

/** The data that has been queued for a peer since its queue became congested. */
interface Usage {
  readonly bytesByFlow: Map<string, number>;
  totalBytes: number;
}

export class FairSender {
  readonly #mesh: Mesh;
  readonly #sendNotice: (member: string, notice: DropNotice) => void;
  /** Keyed by member ID. */
  readonly #usages = new Map<string, Usage>();
  /** The notices that have yet to be sent, by member ID. */
  readonly #notices = new Map<string, DropNotice>();
  #timer: NodeJS.Timeout | undefined;

  constructor(mesh: Mesh, sendNotice: (member: string, notice: DropNotice) => void) {
    this.#mesh = mesh;
    this.#sendNotice = sendNotice;
  }

  /**
   * Sends a message to one member, or by default to all, and returns those that will not receive it.
   *
   * @throws InvalidValueError if the message is too large.
   * @throws MeshClosedError if the mesh is closed.
   */
  send(message: FlowMessage, to?: string): readonly DroppedRecipient[] {
    const mesh = this.#mesh;
    const { topic, frame } = message;
    const live = mesh.peers.filter(({ status }) => status === "alive" || status === "suspect");
    for (const id of this.#usages.keys())
      if (!live.some((peer) => peer.id === id && isCongested(peer))) this.#usages.delete(id);
    const peers = live.filter(({ id }) => to === undefined || id === to);
    // The mesh throws for such a message, which must not disconnect its audience.
    const isRejected = mesh.isClosed || frame.length > MESSAGE_BYTES_MAX;
    const admitted = peers.filter((peer) => isRejected || this.#admit(peer, message));
    for (const { id } of admitted) this.flush(id);
    if (admitted.length === peers.length)
      return (to === undefined ? mesh.publish(topic, frame) : mesh.send(to, topic, frame)).dropped;
    const dropped = peers.flatMap((peer) =>
      admitted.includes(peer)
        ? mesh.send(peer.id, topic, frame).dropped
        : this.#drop(peer.id, message),
    );
    if (this.#timer === undefined) this.#flushPeriodically();
    // This node comes last, because its listeners may send the next message at once.
    if (to === undefined) mesh.send(mesh.id, topic, frame);
    return dropped;
  }

  /** Sends a member its pending notice, which must precede anything that carries a later count. */
  flush(member: string): void {
    const notice = this.#notices.get(member);
    this.#notices.delete(member);
    if (notice && !this.#mesh.isClosed) this.#sendNotice(member, notice);
  }

  /** Sends the pending notices and stops the timer. */
  flushAll(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const member of this.#notices.keys()) this.flush(member);
  }

  #flushPeriodically(): void {
    const isIdle = this.#notices.size === 0;
    this.flushAll();
    if (isIdle) return;
    this.#timer = setTimeout(() => this.#flushPeriodically(), NOTICE_INTERVAL_MS).unref();
  }

  /** Returns whether a message fits in its flow's share of a peer's queue, and if so, counts it. */
  #admit(peer: MeshPeer, message: FlowMessage): boolean {
    if (!isCongested(peer)) return true;
    const usage: Usage = this.#usages.get(peer.id) ?? { bytesByFlow: new Map(), totalBytes: 0 };
    const flow = message.flow();
    const sizeBytes = message.frame.length + MESSAGE_OVERHEAD_BYTES;
    const flowBytes = (usage.bytesByFlow.get(flow) ?? 0) + sizeBytes;
    if (flowBytes > (BACKLOG_BYTES_MAX - peer.messageBacklogBytes) / 2) return false;
    usage.bytesByFlow.set(flow, flowBytes);
    usage.totalBytes += sizeBytes;
    // If congestion lasts, start again, so that flows are not charged for data that has left the queue.
    if (usage.totalBytes > BACKLOG_BYTES_MAX) this.#usages.delete(peer.id);
    else this.#usages.set(peer.id, usage);
    return true;
  }

  #drop(id: string, { flow, count, requestId }: FlowMessage): DroppedRecipient {
    if (count !== undefined) this.#addToNotice(id, flow(), count, requestId);
    return { id, reason: "queue-full" };
  }

  #addToNotice(member: string, flow: string, count: number, requestId: string | undefined): void {
    const notice: DropNotice = this.#notices.get(member) ?? {
      countBefore: count - 1,
      countAfter: count,
      flows: new Map(),
      flowsLength: 0,
      requestCount: 0,
    };
    this.#notices.set(member, notice);
    notice.countAfter = count;
    if (!notice.flows.has(flow)) {
      notice.flows.set(flow, []);
      notice.flowsLength += flow.length;
    }
    if (requestId !== undefined && ++notice.requestCount <= NOTICE_REQUESTS_MAX)
      notice.flows.get(flow)!.push(requestId);
    if (notice.flows.size > 1 && notice.flowsLength > NOTICE_LENGTH_MAX) this.flush(member);
  }
}

function isCongested({ messageBacklogBytes }: MeshPeer): boolean {
  return messageBacklogBytes >= CONGESTED_BYTES;
}
