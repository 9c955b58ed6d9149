/**
 * Test harness that connects `LaneLog` and `LaneLink` instances through a faulty network with a
 * manual clock.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import { LaneLink, type LaneMessage } from "../../../apps/glomers/kafka/lane_link.ts";
import { LaneLog } from "../../../apps/glomers/kafka/lane_log.ts";
import type { LogPosition } from "../../../apps/glomers/kafka/logs.ts";

interface Packet {
  readonly from: number;
  readonly to: number;
  readonly line: string;
}

export interface ClusterOptions {
  readonly size: number;
  readonly replicatedOnly?: boolean;
  readonly periodMs?: number;
}

export class LaneCluster {
  readonly lanes: readonly LaneLog[];
  /** Links indexed by node and then by peer. A node's link to itself is `undefined`. */
  readonly links: readonly (readonly (LaneLink | undefined)[])[];
  nowMs = 0;
  sentCount = 0;
  #inFlight: Packet[] = [];
  readonly #size: number;

  constructor({ size, replicatedOnly = false, periodMs = 50 }: ClusterOptions) {
    this.#size = size;
    const all = Array.from({ length: size }, (_, node) => node);
    this.lanes = all.map((node) => new LaneLog(size, node, replicatedOnly));
    for (const lanes of this.lanes) lanes.complete(false);
    this.links = all.map((local) =>
      all.map((remote) =>
        local === remote
          ? undefined
          : new LaneLink({ lanes: this.lanes[local]!, local, remote, periodMs }),
      ),
    );
  }

  /** Sends all messages that are due. */
  sendDue(): void {
    for (const [from, links] of this.links.entries())
      for (const [to, link] of links.entries()) {
        if (link === undefined || link.dueMs(this.nowMs) > this.nowMs) continue;
        const line = JSON.stringify(link.compose(this.nowMs));
        this.sentCount += 1;
        this.#inFlight.push({ from, to, line });
      }
  }

  /** Picks a random in-flight message and delivers, duplicates or drops it. */
  deliverAny(random: Random, loss: number, duplicate: number): void {
    if (this.#inFlight.length === 0) return;
    const at = randomBelow(random, this.#inFlight.length);
    const packet = this.#inFlight[at]!;
    if (random() >= duplicate) this.#inFlight.splice(at, 1);
    if (random() >= loss) this.#deliver(packet);
  }

  /** Delivers messages in order and advances time until all links are idle. */
  settle(): void {
    for (let round = 0; ; round++) {
      if (round > SETTLING_ROUNDS_MAX) throw new Error("cluster did not become idle");
      this.sendDue();
      const packets = this.#inFlight;
      this.#inFlight = [];
      for (const packet of packets) this.#deliver(packet);
      if (packets.length > 0) continue;
      const dueMs = Math.min(
        ...this.links.flatMap((links) => links.map((link) => link?.dueMs(this.nowMs) ?? Infinity)),
      );
      if (dueMs === Infinity) return;
      this.nowMs = Math.max(this.nowMs, dueMs);
    }
  }

  /** Returns all records of a key that are visible on a node. */
  visible(node: number, key: string): readonly LogPosition[] {
    const records: LogPosition[] = [];
    for (;;) {
      const next = new Map([[key, (records.at(-1)?.[0] ?? -1) + 1]]);
      const more = this.lanes[node]!.logs.poll(next)[key];
      if (more === undefined) return records;
      records.push(...more);
    }
  }

  #deliver({ from, to, line }: Packet): void {
    this.links[to]![from]!.receive(JSON.parse(line) as LaneMessage, this.nowMs);
    const held = this.links[to]!.map((link) => link?.held ?? Infinity);
    this.lanes[to]!.markReplicated(Math.min(this.lanes[to]!.length, ...held));
    if (held.length !== this.#size) throw new Error("a link is missing");
  }
}

/**
 * Iteration limit for `settle()`. Each round either delivers messages or advances to the next
 * timer.
 */
const SETTLING_ROUNDS_MAX = 10_000;
