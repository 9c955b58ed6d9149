/**
 * Message-efficient broadcast (challenges 3d and 3e). Once per epoch, each node sends its new
 * elements to a hub just in time, and the hub sends each node one message with all new elements and
 * its acknowledgments. This takes at most 2(n - 1) messages per epoch at any operation rate, and
 * two hops plus the wait for the epoch. It is the gather/scatter pattern (Message Passing Interface
 * Forum 1994, chapter 4), with anti-entropy (Demers et al. 1987, "Epidemic Algorithms for
 * Replicated Database Maintenance") for failures:
 *
 * - Hub messages are numbered. A node that detects a gap or a hub restart starts a sync session.
 * - Unacknowledged batches are retransmitted, then sent to another node, which acts as hub. The
 *   first node in id order takes over again when it recovers.
 * - When writes stop, each node sends the hub its digest once, and the hub syncs with nodes that
 *   differ or do not report. The cluster then goes idle.
 *
 * **Durability.** Elements are persisted before they are sent, and a restarted node resyncs.
 * Without a persistent `node.disk`, a kill loses the unsent elements: one epoch's worth, or more
 * during a partition.
 *
 * Each batch is a single message, so this is unsuitable for large elements.
 *
 * @module
 */
import type { Message } from "../../../workbench/node/message.ts";
import type { Cancel, Content, Node } from "../../../workbench/node/node.ts";
import { Elements } from "./elements.ts";
import {
  type Acknowledgment,
  type Gather,
  isAcknowledgment,
  isGather,
  isRepairMessage,
  isScatter,
  type ScatterMessage,
  type Unchecked,
} from "./hub_messages.ts";
import { type HubOptions, hubOptions } from "./hub_options.ts";
import { Repairs, type RepairMessage } from "./repair.ts";
import { HubChoice } from "./gather_scatter_choice.ts";
import { GatherDeadline, HOP_MS_FIRST } from "./gather_scatter_deadline.ts";
import { type BatchAck, HubSequences, Hub } from "./gather_scatter_hub.ts";
import { ExtraScatters } from "./gather_scatter_missed.ts";
import { type Batch, PendingBatches } from "./pending_batches.ts";

/** How often to check for timeouts. */
const TICK_MS = 100;

/** A node sends its digest to the hub after being idle for one epoch plus this delay. */
const QUIET_MS = 1000;

/**
 * Once the hub has been idle for this long, it syncs with any peers that have not sent their
 * digest.
 */
const HUB_QUIET_MS = 1700;

/** Tolerance for timers that fire slightly early, as a fraction of the epoch. */
const EARLY_TIMER_TOLERANCE = 0.25;

/**
 * Upper bound on the randomly chosen first batch id. A large range makes it unlikely that ids are
 * reused after a restart.
 */
const FIRST_BATCH_MAX = 2 ** 40;

/** Number of sync attempts before a hub is considered dead. */
const SYNC_ATTEMPTS_MAX = 4;

export default (node: Node): void => {
  new Broadcaster(node, hubOptions(node.args)).start();
};

class Broadcaster {
  readonly #node: Node;
  readonly #epochMs: number;
  readonly #answerMs: number;
  readonly #elements: Elements;
  readonly #repairs: Repairs;
  readonly #choice: HubChoice;
  readonly #deadline: GatherDeadline;
  readonly #pending: PendingBatches;
  readonly #hub: Hub;
  readonly #extraScatters: ExtraScatters;
  readonly #sequences = new HubSequences();
  /**
   * Random ID that changes on every restart. Included in outgoing messages while this node is the
   * hub.
   */
  readonly #generation: string;
  #hasStarted = false;
  #endEpochs: Cancel = () => {};
  /** Cancels the pending timer, if any, for sending the next batch to the hub. */
  #cancelGather: Cancel | undefined;
  /** Whether a failover is in progress and the new hub has not yet acknowledged a batch. */
  #isFailingOver = false;
  /** Whether this node has acted as hub and has yet to verify that all peers are in sync. */
  #mustVerifyPeers = false;
  /** Whether every local element has been broadcast or is known to be on all peers. */
  #hasDistributedAll = true;
  /** Whether this node may have missed a message from the hub. */
  #mayHaveMissedMessage = false;
  /** The hub id and local digest at the time of this node's last report to the hub. */
  #lastReport = "";
  #lastUpdateMs: number;

  constructor(node: Node, { epochMs, slackMs, answerMs }: HubOptions) {
    this.#node = node;
    this.#answerMs = answerMs;
    this.#epochMs = epochMs;
    this.#elements = new Elements(node.disk);
    this.#repairs = new Repairs(this.#elements, (to, message) =>
      this.#send(to, { type: "repair", ...message }),
    );
    this.#choice = new HubChoice(node.ids, node.id);
    this.#deadline = new GatherDeadline(epochMs, slackMs);
    this.#pending = new PendingBatches(Math.floor(node.random() * FIRST_BATCH_MAX));
    this.#hub = new Hub(node.peers);
    this.#extraScatters = new ExtraScatters(epochMs);
    this.#generation = node.random().toString(36);
    this.#lastUpdateMs = node.now();
  }

  start(): void {
    const node = this.#node;
    node.on("topology", () => this.#begin());
    node.on("read", () => this.#read());
    node.on<{ message?: unknown }>("broadcast", (request) => this.#broadcast(request));
    this.#on("gather", isGather, (src, body) => this.#receiveGather(src, body));
    this.#on("scatter", isScatter, (src, body) => this.#receiveScatter(src, body));
    this.#on("got", isAcknowledgment, (src, body) => this.#receiveAcknowledgment(src, body));
    this.#on("repair", isRepairMessage, (src, body) => this.#receiveRepair(src, body));
    if (this.#elements.list.length > 0) this.#recover();
    this.#beginEpochs();
    node.every(TICK_MS, () => this.#tick());
  }

  #on<T>(
    type: string,
    is: (body: Unchecked) => body is Unchecked & T,
    handle: (from: string, body: T) => void,
  ): void {
    const node = this.#node;
    node.on(type, ({ src, body }) => {
      if (!is(body)) throw node.error("malformed-request", `malformed ${type} message`);
      handle(src, body);
    });
  }

  /**
   * Starts a sync after a restart. This node may have elements that it never sent, and may have
   * missed others while it was down.
   */
  #recover(): void {
    const nowMs = this.#node.now();
    const { current, isSelf } = this.#choice;
    this.#mayHaveMissedMessage = !isSelf;
    this.#hasDistributedAll = false;
    this.#mustVerifyPeers = isSelf;
    const others = isSelf ? this.#node.peers : [current];
    for (const peer of others) this.#repairs.begin(peer, nowMs, SYNC_ATTEMPTS_MAX);
  }

  /** Persists pending elements before sending, so that peers see only durable state. */
  #send(to: string, content: Content): void {
    this.#elements.save();
    this.#node.send(to, content);
  }

  /**
   * Starts the first epoch. Clients send the topology to all nodes at about the same time, which
   * aligns their epochs.
   */
  #begin(): Content {
    if (!this.#hasStarted) {
      this.#hasStarted = true;
      this.#deadline.begin(this.#node.now());
      this.#endEpochs();
      this.#endEpochs = this.#node.after(HOP_MS_FIRST, () => this.#beginEpochs());
    }
    return { type: "topology_ok" };
  }

  #beginEpochs(): void {
    const epochMs = this.#epochMs;
    if (epochMs === 0) return;
    const beganMs = this.#node.now();
    this.#endEpochs = this.#node.every(epochMs, () => {
      const epochs = Math.floor((this.#node.now() - beganMs) / epochMs + EARLY_TIMER_TOLERANCE);
      const endMs = beganMs + epochs * epochMs;
      this.#extraScatters.endEpoch(endMs);
      this.#scatter(endMs);
    });
  }

  #broadcast(request: Message<{ message?: unknown }>): void {
    const { message } = request.body;
    if (message === undefined)
      throw this.#node.error("malformed-request", 'broadcast request must have a "message" field');
    const fresh = this.#elements.add([message]);
    this.#elements.save();
    if (this.#answerMs === 0) this.#node.reply(request, OK);
    else this.#node.after(this.#answerMs, () => this.#node.reply(request, OK));
    this.#sendToHub(fresh);
  }

  #read(): Content {
    this.#elements.save();
    return { type: "read_ok", messages: this.#elements.list };
  }

  /** Queues new elements that the hub has not received yet. */
  #sendToHub(elements: readonly unknown[]): void {
    if (elements.length === 0) return;
    this.#lastUpdateMs = this.#node.now();
    if (this.#choice.isSelf) {
      this.#hub.add(elements, this.#node.id);
      if (this.#epochMs === 0) this.#scatter();
    } else {
      this.#pending.add(elements);
      this.#gatherSoon();
    }
  }

  #gatherSoon(): void {
    if (this.#cancelGather !== undefined || !this.#pending.isWaiting) return;
    const nowMs = this.#node.now();
    const dueMs = this.#deadline.next(nowMs);
    this.#cancelGather = this.#node.after(dueMs - nowMs, () => {
      this.#cancelGather = undefined;
      this.#gather(dueMs);
      this.#gatherSoon();
    });
  }

  /** Reschedules sending the next batch to the hub. Called when the send deadline changes. */
  #rescheduleGather(): void {
    this.#cancelGather?.();
    this.#cancelGather = undefined;
    this.#gatherSoon();
  }

  #gather(dueMs: number): void {
    if (!this.#pending.isWaiting) return;
    const isSoon = this.#isFailingOver || this.#deadline.isKnown;
    const batch = this.#pending.take(this.#node.now(), isSoon ? 0 : this.#epochMs, dueMs);
    this.#sendBatches([batch], this.#isFailingOver);
  }

  #sendBatches(batches: readonly Batch[], again: boolean): void {
    const ids = batches.map(({ id }) => id);
    const elements = batches.flatMap((batch) => batch.news);
    const gather = { type: "gather", batches: ids, news: elements, ...(again ? { again } : {}) };
    this.#send(this.#choice.current, gather);
  }

  #receiveGather(from: string, { batches, news: elements, again }: Gather): void {
    const nowMs = this.#node.now();
    const fresh = this.#elements.add(elements);
    this.#hub.add(fresh, from);
    this.#hub.queueAcks(from, batches, nowMs);
    if (again === true) {
      const acks = this.#hub.acknowledge(from, nowMs);
      const number = this.#hub.numberOf(from);
      this.#send(from, { type: "got", generation: this.#generation, number, got: acks });
    }
    if (fresh.length === 0) return;
    this.#lastUpdateMs = nowMs;
    // The sender treats this node as the hub. If another node is the hub, forward the elements
    // there.
    if (!this.#choice.isSelf) this.#sendToHub(fresh);
    if (this.#epochMs === 0) this.#scatter();
    const missed = this.#choice.isSelf ? this.#extraScatters.next(nowMs) : undefined;
    if (missed !== undefined) this.#node.after(missed.waitMs, () => this.#scatter(missed.endMs));
  }

  #scatter(scheduledMs: number = this.#node.now()): void {
    if (!this.#hub.hasPending) return;
    for (const { to, isAwaited, ...message } of this.#hub.scatter(scheduledMs)) {
      this.#send(to, { type: "scatter", generation: this.#generation, ...message });
      if (isAwaited && this.#hasDistributedAll) this.#repairs.markInSync(to);
    }
    this.#mustVerifyPeers = true;
    this.#lastUpdateMs = this.#node.now();
  }

  #receiveScatter(
    hub: string,
    { generation, number, news: elements, got: acks }: ScatterMessage,
  ): void {
    const nowMs = this.#node.now();
    if (this.#elements.add(elements).length > 0) {
      this.#lastUpdateMs = nowMs;
      this.#hasDistributedAll = false;
    }
    const wasAwaited = this.#receiveAcks(hub, acks, true);
    if (this.#choice.observe(hub, nowMs, this.#pending.isHubSuspect)) this.#onHubChange();
    if (this.#sequences.hasGap(hub, generation, number, true)) this.#onGap(hub);
    // Skip the digest report. This node was expecting the message, so the hub can treat silence as
    // an acknowledgment.
    if (wasAwaited && !this.#mayHaveMissedMessage) this.#lastReport = this.#state;
  }

  /** Starts a sync session with the hub after one of its messages was lost. */
  #onGap(hub: string): void {
    this.#mayHaveMissedMessage = true;
    this.#repairs.begin(hub, this.#node.now(), SYNC_ATTEMPTS_MAX);
  }

  #receiveAcknowledgment(hub: string, { generation, number, got: acks }: Acknowledgment): void {
    this.#receiveAcks(hub, acks, false);
    if (this.#sequences.hasGap(hub, generation, number, false)) this.#onGap(hub);
  }

  /**
   * Processes batch acknowledgments.
   *
   * @param isTimely Whether the acknowledgments arrived in a hub broadcast. Only those are used to
   *   estimate the send deadline.
   * @returns Whether the current hub acknowledged an outstanding batch.
   */
  #receiveAcks(hub: string, acks: readonly BatchAck[], isTimely: boolean): boolean {
    const nowMs = this.#node.now();
    let wasAwaited = false;
    for (const [id, waitedMs] of acks) {
      const acknowledged = this.#pending.acknowledge(id);
      if (acknowledged === undefined) continue;
      const { scheduledMs, sentMs, wasRetransmitted } = acknowledged;
      if (hub !== this.#choice.current) continue;
      wasAwaited = true;
      this.#choice.recordSuccess();
      this.#isFailingOver = false;
      if (wasRetransmitted) continue;
      this.#pending.addRoundTrip(nowMs - sentMs - waitedMs);
      if (!isTimely) continue;
      const wasKnown = this.#deadline.isKnown;
      this.#deadline.addSample(scheduledMs, waitedMs);
      if (!wasKnown) this.#rescheduleGather();
    }
    return wasAwaited;
  }

  #receiveRepair(from: string, message: RepairMessage): void {
    const nowMs = this.#node.now();
    const learned = this.#repairs.receive(from, message, nowMs);
    if (from !== this.#choice.current) this.#sendToHub(learned);
    else if (this.#repairs.isInSync(from)) this.#mayHaveMissedMessage = false;
  }

  /**
   * Handles a change of hub by resetting the timing estimates, starting a sync and resending
   * pending elements.
   */
  #onHubChange(): void {
    const { current, isSelf } = this.#choice;
    const elements = this.#pending.takeAll();
    this.#deadline.reset();
    this.#rescheduleGather();
    this.#mayHaveMissedMessage = !isSelf;
    if (isSelf) this.#mustVerifyPeers = true;
    else this.#repairs.begin(current, this.#node.now(), SYNC_ATTEMPTS_MAX);
    this.#sendToHub(elements);
  }

  #failOver(): void {
    this.#choice.failOver(this.#node.now(), () => this.#node.random());
    this.#isFailingOver = !this.#choice.isSelf;
    this.#onHubChange();
  }

  /** Handles timeouts. */
  #tick(): void {
    const nowMs = this.#node.now();
    const overdue = this.#pending.overdue(nowMs);
    if (overdue.kind === "retransmit") this.#sendBatches(overdue.batches, true);
    else if (overdue.kind === "given-up") this.#failOver();
    // More elements may still arrive, so postpone anti-entropy by one epoch unless message loss is
    // suspected.
    const isHealthy = this.#choice.isSelf ? this.#hasDistributedAll : !this.#mayHaveMissedMessage;
    const quietMs = nowMs - this.#lastUpdateMs - (isHealthy ? this.#epochMs : 0);
    if (quietMs < QUIET_MS || !this.#pending.isSettled) this.#repairs.cancelUnbounded();
    else this.#verifyConvergence(quietMs);
    if (this.#repairs.sweep(nowMs).includes(this.#choice.current)) this.#failOver();
  }

  /** Verifies that all nodes have the same elements once writes have stopped. */
  #verifyConvergence(quietMs: number): void {
    const { current, isSelf, isSuccessor } = this.#choice;
    const nowMs = this.#node.now();
    // Request a response as a liveness check on the hub. This is needed only if this node may have
    // missed a message or is the hub's successor.
    const needsResponse = this.#mayHaveMissedMessage || isSuccessor;
    if (!isSelf && needsResponse && !this.#repairs.isInSync(current))
      this.#repairs.begin(current, nowMs, SYNC_ATTEMPTS_MAX);
    else if (!isSelf && this.#lastReport !== this.#state) this.#repairs.sendDigest(current, nowMs);
    this.#lastReport = this.#state;
    if (!(isSelf || this.#mustVerifyPeers) || quietMs < HUB_QUIET_MS) return;
    const others = this.#node.peers.filter((peer) => !this.#repairs.isInSync(peer));
    for (const peer of others) this.#repairs.begin(peer, nowMs, Infinity);
    if (others.length > 0) return;
    this.#mustVerifyPeers = false;
    this.#hasDistributedAll = true;
  }

  /**
   * The hub's ID plus the digest of the local elements. Used to detect changes since the last
   * report.
   */
  get #state(): string {
    return `${this.#choice.current} ${this.#elements.digest}`;
  }
}

const OK: Content = { type: "broadcast_ok" };
