/**
 * Simulated network between nodes, clients and services, with seeded latency, fault plan rules and
 * nemesis partitions.
 *
 * As in Maelstrom, client links have no latency or faults, service links have latency but are never
 * partitioned, and a partition drops a message at delivery time. Fault plan rules apply at send
 * time, as they do for robots. The network counts the messages that each fault affects, and never
 * interprets them.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { hash32, KeyedRandom } from "../../../lib/random.ts";
import { PASS } from "../../../lib/faults/outcome.ts";
import { isPartitionRule } from "../../../lib/faults/plan.ts";
import type { Message } from "../../node/message.ts";
import type { ScenarioFaults } from "../../../lib/simulation/scenario_faults.ts";
import { DeliveryScheduler } from "./delivery_order.ts";
import { type Clock, NS_PER_MS } from "../../clock/clock.ts";
import type { Recipient, Envelope, NetworkJournal, EnvelopeKind } from "./envelope.ts";
import { faultsOf } from "./node_rules.ts";
import type { BlockedLink } from "./partitions.ts";
import type { FaultId } from "./fault_schedule.ts";
import type { TestPlan } from "../plan.ts";

export interface NetworkOptions {
  readonly clock: Clock;
  readonly plan: Pick<
    TestPlan,
    "seed" | "nodes" | "latency" | "delivery" | "faults" | "timeLimitMs"
  >;
  readonly journal: NetworkJournal;
}

/**
 * Routes messages between endpoints. Delays, drops and duplicates on each link are deterministic
 * for a given seed.
 */
export class Network {
  readonly faults: ScenarioFaults;
  /** The lists of links passed to {@linkcode partition} that have dropped a message. */
  readonly effectiveCuts = new Set<readonly BlockedLink[]>();
  /** The number of messages between nodes that each fault affected. */
  readonly affectedCounts = new Map<FaultId, number>();
  /** The number of messages that nodes have sent to nodes. */
  nodeMessageCount = 0;
  /** For each node that is killed or paused, the fault that caused it. */
  readonly outages = new Map<string, FaultId>();
  /** Whether the nodes have sent each other a message since the faults began. */
  hasPeerTraffic = false;
  readonly #clock: Clock;
  readonly #plan: NetworkOptions["plan"];
  readonly #journal: NetworkJournal;
  readonly #scheduler: DeliveryScheduler;
  readonly #random: KeyedRandom;
  readonly #endpoints = new Map<string, Recipient>();
  readonly #links = new Map<string, Link>();
  /** For each receiver, the senders whose messages are blocked by the current partition. */
  #blocked = new Map<string, Set<string>>();
  #cuts: readonly BlockedLink[] = [];
  #partitionKind: "partition" | "one-way" = "partition";
  readonly #down = new Set<string>();
  /** For each endpoint, the time at which it last received a message from a node or service. */
  readonly #heardFromServerNs = new Map<string, number>();
  /** The faults that have affected each duplicated message, so that its copies count only once. */
  readonly #duplicated = new WeakMap<Envelope, Set<FaultId>>();
  #nextId = 0;
  #faultsFromNs = Infinity;

  constructor({ clock, plan, journal }: NetworkOptions) {
    this.faults = faultsOf(plan);
    this.#clock = clock;
    this.#plan = plan;
    this.#journal = journal;
    // With zero latency, messages never wait behind each other, so the delivery mode makes no
    // difference.
    this.#scheduler = new DeliveryScheduler(
      clock,
      plan.latency.meanMs === 0 ? "exact" : plan.delivery,
    );
    this.#random = new KeyedRandom(`${plan.seed}:network`);
  }

  /** Starts the fault plan's clock, which reads zero until this call. */
  beginFaults(): void {
    this.#faultsFromNs = this.#clock.nowNs();
  }

  /** Microseconds since the fault plan started. */
  get faultsUs(): number {
    return Math.max(0, this.#clock.nowNs() - this.#faultsFromNs) / 1000;
  }

  /** Returns whether `name` has received a message from a node or service since `sinceNs`. */
  hasHeardFromServer(name: string, sinceNs: number): boolean {
    return (this.#heardFromServerNs.get(name) ?? -Infinity) >= sinceNs;
  }

  attach(name: string, endpoint: Recipient): void {
    this.#endpoints.set(name, endpoint);
  }

  detach(name: string): void {
    this.#endpoints.delete(name);
  }

  /** Returns whether an endpoint with this name is attached. */
  has(name: string): boolean {
    return this.#endpoints.has(name);
  }

  /** Marks an endpoint as down or up. Messages to an endpoint that is down are dropped. */
  setDown(name: string, isDown: boolean): void {
    if (isDown) this.#down.add(name);
    else this.#down.delete(name);
  }

  /** Replaces the set of blocked links. */
  partition(cuts: readonly BlockedLink[], isOneWay = false): void {
    this.#partitionKind = isOneWay ? "one-way" : "partition";
    this.#cuts = cuts;
    this.#blocked = new Map();
    for (const [from, to] of cuts) this.#blocked.getOrInsertComputed(to, () => new Set()).add(from);
  }

  /**
   * Sends a message. If the receiver is unknown, records the message as lost and returns false.
   *
   * @param writer The actual sender, if different from `src`. Unlike in Maelstrom, a node cannot
   *   bypass latency and faults by using a client's name as `src`.
   */
  send(message: Message, line?: string, writer: string = message.src): boolean {
    const { src, dest, body } = message;
    const id = this.#nextId++;
    const envelope: Envelope = {
      id,
      src,
      dest,
      body,
      ...(line === undefined ? {} : { line }),
      ...(writer === src ? {} : { writer }),
    };
    const nowNs = this.#clock.nowNs();
    this.#journal.sent(envelope, nowNs);
    const to = this.#endpoints.get(dest);
    if (to === undefined) {
      this.#journal.lost(envelope, nowNs, "gone");
      return false;
    }
    const from = this.#endpoints.get(writer)?.kind ?? "client";
    if (from === "client" || to.kind === "client") this.#arriveAt(envelope, nowNs);
    else this.#transmit(envelope, from, to.kind, nowNs);
    return true;
  }

  #transmit(envelope: Envelope, from: EnvelopeKind, to: EnvelopeKind, nowNs: number): void {
    const writer = writerOf(envelope);
    const link = this.#link(writer, envelope.dest);
    link.sent += 1;
    this.#random.select(link.key, link.sent);
    const dueNs = nowNs + this.#latencyNs();
    const isBetweenNodes = from === "node" && to === "node";
    if (isBetweenNodes) this.nodeMessageCount += 1;
    this.hasPeerTraffic ||=
      isBetweenNodes && writer !== envelope.dest && nowNs > this.#faultsFromNs;
    const outcome = isBetweenNodes
      ? this.faults.injector.decide(writer, envelope.dest, this.faultsUs / 1000, () =>
          bytesOf(envelope),
        )
      : PASS;
    if (outcome.kind === "pass") {
      this.#arriveAt(envelope, dueNs);
      return;
    }
    if (outcome.kind !== "deliver") {
      const isPartitioned = isPartitionRule(this.#plan.faults.rules[outcome.rule]!);
      this.#countAffected(envelope, outcome.rule);
      this.#journal.lost(envelope, nowNs, isPartitioned ? "cut" : "loss");
      return;
    }
    for (const { rule } of outcome.firings) this.#countAffected(envelope, rule);
    if (outcome.copies.length > 1) this.#duplicated.set(envelope, new Set());
    for (const [copy, { bytes, delayMs }] of outcome.copies.entries()) {
      if (copy > 0) this.#journal.duplicated(envelope, nowNs);
      // Drop corrupted messages, as a link-level checksum would. The line protocol has no checksum
      // of its own.
      if (bytes !== undefined) this.#journal.lost(envelope, nowNs, "loss");
      else if (copy === 0) this.#arriveAt(envelope, dueNs + delayMs * NS_PER_MS);
      else {
        // Delay the duplicate so that it can arrive out of order. Duplicates do not hold up other
        // messages.
        const lateMs = this.#random.next() * (DUPLICATE_DELAY_MS + 2 * this.#plan.latency.meanMs);
        const copyNs = nowNs + this.#latencyNs() + (delayMs + lateMs) * NS_PER_MS;
        this.#clock.at(copyNs, () => this.#arrive(envelope));
      }
    }
  }

  #arriveAt(envelope: Envelope, dueNs: number): void {
    this.#scheduler.schedule(envelope.dest, dueNs, () => this.#arrive(envelope));
  }

  #arrive(envelope: Envelope): void {
    const { dest } = envelope;
    const nowNs = this.#clock.nowNs();
    const to = this.#endpoints.get(dest);
    if (to === undefined) {
      this.#journal.lost(envelope, nowNs, "gone");
      return;
    }
    if (this.#blocked.get(dest)?.has(writerOf(envelope)) === true) {
      this.effectiveCuts.add(this.#cuts);
      this.#countAffected(envelope, this.#partitionKind);
      this.#journal.lost(envelope, nowNs, "cut");
      return;
    }
    const from = this.#endpoints.get(writerOf(envelope))?.kind ?? "client";
    const outage = this.outages.get(dest);
    if (from === "node" && outage !== undefined) this.#countAffected(envelope, outage);
    if (this.#down.has(dest)) {
      this.#journal.lost(envelope, nowNs, "down");
      return;
    }
    if (from !== "client" && to.kind !== "client") this.#heardFromServerNs.set(dest, nowNs);
    this.#journal.received(envelope, nowNs);
    to.deliver(envelope);
  }

  #countAffected(envelope: Envelope, fault: FaultId): void {
    const counted = this.#duplicated.get(envelope);
    if (counted?.has(fault) === true) return;
    counted?.add(fault);
    this.affectedCounts.set(fault, (this.affectedCounts.get(fault) ?? 0) + 1);
  }

  /** Samples a latency. The uniform distribution ranges from 0 to twice the mean. */
  #latencyNs(): number {
    const { meanMs, distribution } = this.#plan.latency;
    if (meanMs === 0) return 0;
    const sample = this.#random.next();
    if (distribution === "uniform") return Math.round(2 * meanMs * sample * NS_PER_MS);
    if (distribution === "exponential")
      return Math.round(-meanMs * Math.log(1 - sample) * NS_PER_MS);
    return meanMs * NS_PER_MS;
  }

  #link(src: string, dest: string): Link {
    const name = `${src} ${dest}`;
    return this.#links.getOrInsertComputed(name, () => ({ key: hash32(name), sent: 0 }));
  }
}

function writerOf({ src, writer = src }: Envelope): string {
  return writer;
}

function bytesOf({ src, dest, body, line }: Envelope): Uint8Array {
  return Buffer.from(line ?? stringifyJson({ src, dest, body }));
}

interface Link {
  readonly key: number;
  /** Number of messages sent on this link. */
  sent: number;
}

/** A duplicate message is delayed by at most this value plus twice the mean latency. */
const DUPLICATE_DELAY_MS = 10;
