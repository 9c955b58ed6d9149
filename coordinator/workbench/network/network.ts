/**
 * The network between nodes, clients and services: seeded latency, the fault plan, and the nemesis' cuts.
 * As in Maelstrom, clients have no latency and no faults, services have latency and are never cut off,
 * and a cut drops a message when it would arrive. Rules of the plan meet a message when it is sent, as
 * they do between robots.
 *
 * @module
 */
import { stringifyJson } from "../../../robots/engine/json.ts";
import { hash32, KeyedRandom } from "../../../robots/engine/random.ts";
import { PASS } from "../../../robots/faults/fate.ts";
import { isPartitionRule } from "../../../robots/faults/plan.ts";
import type { Message } from "../../../robots/node/message.ts";
import type { WorldFaults } from "../../simulator/world/world_faults.ts";
import { Arrivals } from "./delivery_order.ts";
import { type Clock, NS_PER_MS } from "../clock/clock.ts";
import type { Endpoint, Envelope, NetworkJournal, EnvelopeKind } from "./envelope.ts";
import { faultsOf } from "./node_rules.ts";
import type { TestPlan } from "../plan.ts";

export interface NetworkOptions {
  readonly clock: Clock;
  readonly plan: Pick<
    TestPlan,
    "seed" | "nodes" | "latency" | "delivery" | "faults" | "timeLimitMs"
  >;
  readonly journal: NetworkJournal;
}

/** Hands messages on. What becomes of the n-th message of a link depends on the seed alone. */
export class Network {
  readonly faults: WorldFaults;
  readonly #clock: Clock;
  readonly #plan: NetworkOptions["plan"];
  readonly #journal: NetworkJournal;
  readonly #arrivals: Arrivals;
  readonly #draws: KeyedRandom;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #links = new Map<string, Link>();
  /** By receiver: senders that it does not hear. */
  #deaf = new Map<string, Set<string>>();
  readonly #down = new Set<string>();
  #nextId = 0;
  #faultsFromNs = Infinity;

  constructor({ clock, plan, journal }: NetworkOptions) {
    this.faults = faultsOf(plan);
    this.#clock = clock;
    this.#plan = plan;
    this.#journal = journal;
    // Without latency nothing is under way that could hold up others.
    this.#arrivals = new Arrivals(clock, plan.latency.meanMs === 0 ? "exact" : plan.delivery);
    this.#draws = new KeyedRandom(`${plan.seed}:network`);
  }

  /** Times of the fault plan count from now on. Until then it is as it will be at its beginning. */
  beginFaults(): void {
    this.#faultsFromNs = this.#clock.nowNs();
  }

  /** Microseconds since the faults began. */
  get faultsUs(): number {
    return Math.max(0, this.#clock.nowNs() - this.#faultsFromNs) / 1000;
  }

  attach(name: string, endpoint: Endpoint): void {
    this.#endpoints.set(name, endpoint);
  }

  detach(name: string): void {
    this.#endpoints.delete(name);
  }

  /** Whether this name is attached. */
  has(name: string): boolean {
    return this.#endpoints.has(name);
  }

  /** While it is down, a receiver loses what it is sent. */
  setDown(name: string, isDown: boolean): void {
    if (isDown) this.#down.add(name);
    else this.#down.delete(name);
  }

  /** Replaces all cuts. */
  cut(cuts: readonly (readonly [from: string, to: string])[]): void {
    this.#deaf = new Map();
    for (const [from, to] of cuts) {
      const senders = this.#deaf.get(to);
      if (senders === undefined) this.#deaf.set(to, new Set([from]));
      else senders.add(from);
    }
  }

  /**
   * Sends a message. Returns false if the receiver is unknown; the message is recorded as lost.
   *
   * @param writer Who wrote it, when it is not `src`. Unlike in Maelstrom a message gets no way without
   *   latency and faults by giving the name of a client.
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
    else this.#travel(envelope, from, to.kind, nowNs);
    return true;
  }

  #travel(envelope: Envelope, from: EnvelopeKind, to: EnvelopeKind, nowNs: number): void {
    const writer = writerOf(envelope);
    const link = this.#link(writer, envelope.dest);
    link.sent += 1;
    this.#draws.select(link.key, link.sent);
    const dueNs = nowNs + this.#latencyNs();
    const fate =
      from === "node" && to === "node"
        ? this.faults.injector.fate(writer, envelope.dest, this.faultsUs / 1000, () =>
            bytesOf(envelope),
          )
        : PASS;
    if (fate.kind === "pass") {
      this.#arriveAt(envelope, dueNs);
      return;
    }
    if (fate.kind !== "deliver") {
      const isCut = isPartitionRule(this.#plan.faults.rules[fate.rule]!);
      this.#journal.lost(envelope, nowNs, isCut ? "cut" : "loss");
      return;
    }
    for (const [copy, { bytes, delayMs }] of fate.copies.entries()) {
      if (copy > 0) this.#journal.duplicated(envelope, nowNs);
      // Links have checksums, and lines of nodes have none: what is damaged on its way is lost.
      if (bytes !== undefined) this.#journal.lost(envelope, nowNs, "loss");
      else if (copy === 0) this.#arriveAt(envelope, dueNs + delayMs * NS_PER_MS);
      else {
        // Late enough to come after others, and nobody waits for a copy.
        const lateMs = this.#draws.next() * (DUPLICATE_LATE_MS + 2 * this.#plan.latency.meanMs);
        const copyNs = nowNs + this.#latencyNs() + (delayMs + lateMs) * NS_PER_MS;
        this.#clock.at(copyNs, () => this.#arrive(envelope));
      }
    }
  }

  #arriveAt(envelope: Envelope, dueNs: number): void {
    this.#arrivals.expect(envelope.dest, dueNs, () => this.#arrive(envelope));
  }

  #arrive(envelope: Envelope): void {
    const { dest } = envelope;
    const nowNs = this.#clock.nowNs();
    const to = this.#endpoints.get(dest);
    if (to === undefined) {
      this.#journal.lost(envelope, nowNs, "gone");
      return;
    }
    if (this.#deaf.get(dest)?.has(writerOf(envelope)) === true) {
      this.#journal.lost(envelope, nowNs, "cut");
      return;
    }
    if (this.#down.has(dest)) {
      this.#journal.lost(envelope, nowNs, "down");
      return;
    }
    this.#journal.received(envelope, nowNs);
    to.deliver(envelope);
  }

  /** Uniform runs from 0 to twice the mean. */
  #latencyNs(): number {
    const { meanMs, distribution } = this.#plan.latency;
    if (meanMs === 0) return 0;
    const drawn = this.#draws.next();
    if (distribution === "uniform") return Math.round(2 * meanMs * drawn * NS_PER_MS);
    if (distribution === "exponential")
      return Math.round(-meanMs * Math.log(1 - drawn) * NS_PER_MS);
    return meanMs * NS_PER_MS;
  }

  #link(src: string, dest: string): Link {
    const name = `${src} ${dest}`;
    let link = this.#links.get(name);
    if (link === undefined) {
      link = { key: hash32(name), sent: 0 };
      this.#links.set(name, link);
    }
    return link;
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
  /** Messages so far: those to come have the next numbers. */
  sent: number;
}

/** A copy comes up to this much later, and twice the mean latency. */
const DUPLICATE_LATE_MS = 10;
