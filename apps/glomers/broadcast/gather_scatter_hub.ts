/**
 * Implements the hub, which collects new elements from its peers. Once per epoch, it sends each
 * peer a single message that carries the new elements and acknowledges that peer's batches. An
 * epoch therefore costs at most one message to and one from each peer.
 *
 * @module
 */
import { BATCH_ELEMENTS_MAX } from "./pending_batches.ts";

/**
 * A batch acknowledgment. Includes how long the batch waited for the hub's next broadcast. The wait
 * is negative if the batch arrived late.
 */
export type BatchAck = readonly [batch: number, waitedMs: number];

/** The message that the hub sends to one peer at the end of an epoch. */
export interface Scatter {
  readonly to: string;
  /**
   * Per-peer sequence number for detecting lost messages. It starts at 1 each time the hub
   * restarts.
   */
  readonly number: number;
  readonly news: readonly unknown[];
  readonly got: readonly BatchAck[];
  /**
   * True if this message acknowledges a new batch. The peer is then waiting for the message and
   * will notice if it is lost.
   */
  readonly isAwaited: boolean;
}

interface Arrival {
  readonly batch: number;
  readonly atMs: number;
  readonly isFirst: boolean;
}

export class Hub {
  readonly #peers: readonly string[];
  /** Elements to include in the next broadcast, each with the node that sent it. */
  #newElements: { readonly element: unknown; readonly from: string }[] = [];
  /** Batches to acknowledge, by peer. */
  readonly #pendingAcks = new Map<string, Arrival[]>();
  readonly #sequenceNumbers = new Map<string, number>();
  /** Highest batch id received, by peer. */
  readonly #highestBatchIds = new Map<string, number>();

  constructor(peers: readonly string[]) {
    this.#peers = peers;
  }

  get hasPending(): boolean {
    return this.#newElements.length > 0;
  }

  /** Queues elements for every peer except `from`. */
  add(elements: readonly unknown[], from: string): void {
    for (const element of elements) this.#newElements.push({ element, from });
  }

  /** Queues acknowledgments for the next message to `peer`. */
  queueAcks(peer: string, batches: readonly number[], nowMs: number): void {
    const highest = this.#highestBatchIds.get(peer) ?? -1;
    const arrived = batches.map((batch) => ({ batch, atMs: nowMs, isFirst: batch > highest }));
    this.#highestBatchIds.set(peer, Math.max(highest, ...batches));
    this.#pendingAcks.set(peer, [...(this.#pendingAcks.get(peer) ?? []), ...arrived]);
  }

  /** Returns the sequence number of the last message sent to `peer`, or 0 if none has been sent. */
  numberOf(peer: string): number {
    return this.#sequenceNumbers.get(peer) ?? 0;
  }

  /**
   * Removes and returns the pending acknowledgments for `peer`.
   *
   * @param scheduledMs Time at which the hub's broadcast was due. Wait times are measured against
   *   it so that a late timer does not skew them.
   */
  acknowledge(peer: string, scheduledMs: number): BatchAck[] {
    const pending = this.#pendingAcks.get(peer) ?? [];
    this.#pendingAcks.delete(peer);
    return pending.map(({ batch, atMs }) => [batch, scheduledMs - atMs]);
  }

  /**
   * Returns the messages to send at the end of this epoch. If there are no new elements, nothing is
   * sent, and any peer that is waiting for an acknowledgment retransmits its batch.
   *
   * @param scheduledMs Time at which the epoch ends.
   */
  scatter(scheduledMs: number): Scatter[] {
    if (this.#newElements.length === 0) return [];
    const outgoing = this.#newElements.splice(0, BATCH_ELEMENTS_MAX);
    const scatters: Scatter[] = [];
    for (const to of this.#peers) {
      const elements = outgoing.filter(({ from }) => from !== to).map(({ element }) => element);
      const isAwaited = this.#pendingAcks.get(to)?.some(({ isFirst }) => isFirst) ?? false;
      const acks = this.acknowledge(to, scheduledMs);
      if (elements.length === 0 && acks.length === 0) continue;
      const number = this.numberOf(to) + 1;
      this.#sequenceNumbers.set(to, number);
      scatters.push({ to, number, news: elements, got: acks, isAwaited });
    }
    return scatters;
  }
}

/** Detects lost hub messages from gaps in their sequence numbers. */
export class HubSequences {
  /** Generation and highest sequence number seen, by hub. */
  readonly #hubs = new Map<string, { generation: string; number: number }>();

  /**
   * Returns whether this node has missed any of the hub's messages or the hub has restarted.
   *
   * @param hasArrived True if message `number` was received, false if the hub only reported sending
   *   it.
   */
  hasGap(hub: string, generation: string, number: number, hasArrived: boolean): boolean {
    const known = this.#hubs.get(hub);
    const expected = (known?.generation === generation ? known.number : 0) + (hasArrived ? 1 : 0);
    const isNewGeneration = known !== undefined && known.generation !== generation;
    if (known?.generation !== generation || number > known.number)
      this.#hubs.set(hub, { generation, number });
    return isNewGeneration || number > expected;
  }
}
