/**
 * Direct and indirect failure detection probes. A node that misses many acks is probably slow
 * itself, so it extends its timeouts before suspecting peers (Lifeguard's local health awareness).
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { RoundTrips } from "./round_trips.ts";

/** Maximum local health score. Probe timeouts are multiplied by `score + 1`. */
const HEALTH_SCORE_MAX = 8;

/**
 * A node's estimate of its own health (Lifeguard's "local health multiplier"). The score is 0 for a
 * healthy node and rises with each missed ack.
 */
class LocalHealth {
  #score = 0;

  get factor(): number {
    return 1 + this.#score;
  }

  improve(): void {
    this.#score = Math.max(0, this.#score - 1);
  }

  worsen(amount = 1): void {
    this.#score = Math.min(HEALTH_SCORE_MAX, this.#score + amount);
  }
}

export interface ProbesOptions {
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
}

export interface ProbeEffects {
  ping(to: string, seq: number): void;
  /** Asks the member `helper` to probe `target` on this node's behalf. */
  pingRequest(helper: string, target: string, seq: number): void;
  helpers(target: string): readonly { readonly id: string }[];
  /**
   * Called when both the direct and the indirect probes of a member have timed out.
   *
   * @param isHealthy Whether this node and the network appear healthy: earlier probes were answered
   *   in time, and every helper sent a nack.
   */
  failed(id: string, isHealthy: boolean): void;
}

interface Probe {
  readonly target: string;
  readonly onAck: () => void;
  /** Number of outstanding indirect probe requests. */
  helpers: number;
}

export class Probes {
  readonly health = new LocalHealth();
  readonly roundTrips: RoundTrips;
  readonly #environment: Environment;
  readonly #options: ProbesOptions;
  readonly #effects: ProbeEffects;
  readonly #pending = new Map<number, Probe>();
  #lastSeq = 0;

  constructor(environment: Environment, options: ProbesOptions, effects: ProbeEffects) {
    this.roundTrips = new RoundTrips(options.probeTimeoutMs);
    this.#environment = environment;
    this.#options = options;
    this.#effects = effects;
  }

  /** Probes a member and reports a failure if no ack arrives within the probe interval. */
  probe(id: string): void {
    const { after, nowMs } = this.#environment;
    const { health, roundTrips } = this;
    const factor = Math.max(health.factor, roundTrips.slowdown);
    const seq = this.#register(id, () => health.improve());
    roundTrips.onSent(seq, nowMs());
    this.#effects.ping(id, seq);
    after(this.#options.probeTimeoutMs * factor, () => {
      const probe = this.#pending.get(seq);
      if (probe === undefined) return;
      const helpers = this.#effects.helpers(id);
      probe.helpers = helpers.length;
      for (const helper of helpers) this.#effects.pingRequest(helper.id, id, seq);
      this.#effects.ping(id, seq);
    });
    after(this.#options.probeIntervalMs * factor, () => {
      const probe = this.#pending.get(seq);
      if (probe === undefined) return;
      this.#pending.delete(seq);
      // Penalize the local health score once per unanswered indirect probe request. If the relaying
      // peers are also unreachable, the problem is probably local.
      health.worsen(Math.max(1, probe.helpers));
      this.#effects.failed(id, factor === 1 && probe.helpers === 0);
    });
  }

  /** Probes a member on behalf of a peer and reports whether it acknowledged. */
  probeForPeer(id: string, done: (isAlive: boolean) => void): void {
    const seq = this.#register(id, () => done(true));
    this.#effects.ping(id, seq);
    // Use a shorter timeout than the requesting peer, so that the peer is still waiting when the
    // nack arrives.
    this.#environment.after(this.#options.probeTimeoutMs * 0.8, () => {
      if (this.#pending.delete(seq)) done(false);
    });
  }

  /** Returns the member that this node is probing with `seq`, until the probe has ended. */
  targetOf(seq: number): string | undefined {
    return this.#pending.get(seq)?.target;
  }

  /** Returns the round trip of the probe, or 0 if it was not timed. */
  onAck(seq: number): number {
    const roundTripMs = this.roundTrips.onAck(seq, this.#environment.nowMs());
    const probe = this.#pending.get(seq);
    this.#pending.delete(seq);
    probe?.onAck();
    return roundTripMs;
  }

  /** Handles a nack, which means that another member's indirect probe did not reach the target. */
  onNack(seq: number): void {
    const probe = this.#pending.get(seq);
    if (probe !== undefined) probe.helpers -= 1;
  }

  #register(target: string, onAck: () => void): number {
    this.#lastSeq += 1;
    this.#pending.set(this.#lastSeq, { target, onAck, helpers: 0 });
    return this.#lastSeq;
  }
}
