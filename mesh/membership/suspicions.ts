/**
 * Collects the evidence against each suspect and runs its timer. `deadlineOf` in
 * suspicion_deadline.ts decides when a suspect is dead.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import {
  type ClusterHealth,
  CONFIRMATIONS,
  deadlineOf,
  extendedDeadlineOf,
  type Suspicion,
  timeoutOf,
} from "./suspicion_deadline.ts";

/** Fraction of the minimum timeout within which gossip normally delivers a refutation. */
const GOSSIP_FRACTION = 0.25;

/** Fraction of the minimum timeout after which a suspect gets its last chance to refute. */
const LAST_CHANCE_FRACTION = 0.5;

interface SuspicionTimer extends Suspicion {
  readonly id: string;
  readonly accusers: Set<string>;
  extendedDeadlineMs: number;
  /** Time at which the timer next checks the deadline. */
  checkAtMs: number;
  graceEndMs: number;
  hadLastChance: boolean;
  cancel: Cancel;
}

export class Suspicions {
  readonly #environment: Environment;
  readonly #minTimeoutMs: () => number;
  readonly #delayMsMax: number;
  readonly #aliveCount: () => number;
  readonly #expired: (id: string) => void;
  readonly #suspicions = new Map<string, SuspicionTimer>();
  #confirmerCount = CONFIRMATIONS;
  #overloadSeenAtMs = -Infinity;
  #busyMember = { id: "", seenAtMs: -Infinity };

  /**
   * @param minTimeoutMs Returns the minimum timeout for the current cluster size.
   * @param aliveCount Returns the number of members that are alive and not suspected.
   * @param expired Called when a member fails to refute a suspicion in time.
   * @param delayMsMax The longest delay that is not a sign of overload.
   */
  constructor(
    environment: Environment,
    minTimeoutMs: () => number,
    aliveCount: () => number,
    expired: (id: string) => void,
    delayMsMax: number,
  ) {
    this.#delayMsMax = delayMsMax;
    this.#environment = environment;
    this.#minTimeoutMs = minTimeoutMs;
    this.#aliveCount = aliveCount;
    this.#expired = expired;
  }

  /** ID of the suspected member whose timeout expires first. */
  get next(): string | undefined {
    const [first] = [...this.#suspicions].sort(([, a], [, b]) => a.checkAtMs - b.checkAtMs);
    return first?.[0];
  }

  /**
   * IDs of the suspects whose refutation should have arrived by gossip by now. The caller contacts
   * them directly. A suspect is listed until the minimum timeout has passed and it has had its last
   * chance, so it is contacted before it can be declared dead. It is listed again during an extension.
   */
  get overdue(): string[] {
    const nowMs = this.#environment.nowMs();
    const minTimeoutMs = this.#minTimeoutMs();
    const isOverdue = ({ sinceMs, graceEndMs, hadLastChance }: SuspicionTimer): boolean =>
      nowMs - sinceMs >= GOSSIP_FRACTION * minTimeoutMs &&
      (!hadLastChance || nowMs < Math.max(sinceMs + minTimeoutMs, graceEndMs));
    return [...this.#suspicions.values()].filter(isOverdue).map(({ id }) => id);
  }

  /** Returns true once per suspicion, when the suspect must be contacted whatever it costs. */
  takeLastChance(id: string): boolean {
    const suspicion = this.#suspicions.get(id);
    if (suspicion === undefined || suspicion.hadLastChance) return false;
    const ageMs = this.#environment.nowMs() - suspicion.sinceMs;
    return (suspicion.hadLastChance = ageMs >= LAST_CHANCE_FRACTION * this.#minTimeoutMs());
  }

  /**
   * Records that `accuser` suspects member `id` of having failed. Returns true if this is new
   * information that should be gossiped.
   */
  add(id: string, accuser: string): boolean {
    const known = this.#suspicions.get(id);
    if (known !== undefined && (known.accusers.has(accuser) || known.accusers.size > CONFIRMATIONS))
      return false;
    const suspicion = known ?? {
      id,
      sinceMs: this.#environment.nowMs(),
      accusers: new Set(),
      hadLastChance: false,
      checkAtMs: 0,
      graceEndMs: 0,
      extendedDeadlineMs: 0,
      cancel: () => {},
    };
    suspicion.accusers.add(accuser);
    this.#suspicions.set(id, suspicion);
    // Do not expect more confirmations than the remaining members can provide, for example after a
    // mass failure. Subtract one because the accuser cannot confirm its own suspicion.
    const confirmers = Math.min(CONFIRMATIONS, this.#aliveCount() - 1);
    const changed = confirmers === this.#confirmerCount ? [suspicion] : this.#suspicions.values();
    this.#confirmerCount = confirmers;
    for (const each of changed) this.#scheduleExpiry(each);
    return true;
  }

  /** Records how late an ack, a refutation or a timer was. A long delay is a sign of overload. */
  onDelay(delayMs: number): void {
    if (delayMs <= this.#delayMsMax) return;
    this.#overloadSeenAtMs = this.#environment.nowMs();
    for (const suspicion of this.#suspicions.values()) {
      const endMs = extendedDeadlineOf(suspicion.sinceMs, delayMs, this.#overloadSeenAtMs);
      suspicion.extendedDeadlineMs = Math.max(suspicion.extendedDeadlineMs, endMs);
    }
  }

  /** Treats one member as overloaded, so that a suspicion of it runs for the maximum timeout. */
  expectDelays(id: string): void {
    this.#busyMember = { id, seenAtMs: this.#environment.nowMs() };
  }

  /** Cancels a suspicion that the member has refuted. */
  onRefuted(id: string): void {
    const suspicion = this.#suspicions.get(id);
    if (suspicion !== undefined) this.onDelay(this.#environment.nowMs() - suspicion.sinceMs);
    this.clear(id);
  }

  /**
   * Recomputes every deadline. Call it when the minimum timeout changes. Otherwise, a suspicion
   * that began during a brief overload would keep its long timeout for minutes afterward.
   */
  reschedule(): void {
    const graceEndMs = this.#environment.nowMs() + this.#minTimeoutMs();
    for (const suspicion of this.#suspicions.values()) {
      suspicion.graceEndMs = Math.min(suspicion.checkAtMs, graceEndMs);
      this.#scheduleExpiry(suspicion);
    }
  }

  /** Cancels a suspicion after the member has refuted it or been declared dead. */
  clear(id: string): void {
    this.#suspicions.get(id)?.cancel();
    this.#suspicions.delete(id);
  }

  stop(): void {
    for (const id of this.#suspicions.keys()) this.clear(id);
  }

  /**
   * Sets the timer for the end of the timeout. Overload is considered only when the timer fires, so
   * that a delay does not have to reset every timer.
   */
  #scheduleExpiry(suspicion: SuspicionTimer): void {
    const timeoutMs = timeoutOf(suspicion, this.#healthFor(suspicion.id));
    const checkAtMs = Math.max(suspicion.sinceMs + timeoutMs, suspicion.graceEndMs);
    const { nowMs, after } = this.#environment;
    suspicion.cancel();
    suspicion.checkAtMs = checkAtMs;
    const waitMs = Math.max(0, checkAtMs - nowMs());
    const dueAtMs = nowMs() + waitMs;
    suspicion.cancel = after(waitMs, () => {
      // After a pause, this timer may be the first to show that the node could not hear anyone.
      this.onDelay(nowMs() - dueAtMs);
      const deadlineMs = deadlineOf(suspicion, this.#healthFor(suspicion.id));
      if (deadlineMs > Math.max(checkAtMs, nowMs())) {
        suspicion.graceEndMs = deadlineMs;
        return this.#scheduleExpiry(suspicion);
      }
      this.#suspicions.delete(suspicion.id);
      this.#expired(suspicion.id);
    });
  }

  #healthFor(id: string): ClusterHealth {
    const busyAtMs = id === this.#busyMember.id ? this.#busyMember.seenAtMs : -Infinity;
    return {
      minTimeoutMs: this.#minTimeoutMs(),
      confirmerCount: this.#confirmerCount,
      overloadSeenAtMs: Math.max(this.#overloadSeenAtMs, busyAtMs),
    };
  }
}
