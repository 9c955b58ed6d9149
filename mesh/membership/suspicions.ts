/**
 * Suspicion timers. The time a member has to refute a suspicion shrinks with each independent
 * confirmation (Dadgar, Phillips and Currey 2018, "Lifeguard: Local Health Awareness for More
 * Accurate Failure Detection").
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";

/** Number of confirmations needed to reduce the suspicion timeout to its minimum. */
const CONFIRMATIONS = 3;

/** Ratio of the maximum suspicion timeout to the minimum. */
const MAX_TIMEOUT_MULTIPLIER = 6;

/** Fraction of the minimum timeout within which gossip normally delivers a refutation. */
const GOSSIP_FRACTION = 0.25;

/** Fraction of the minimum timeout after which a suspect gets its last chance to refute. */
const LAST_CHANCE_FRACTION = 0.5;

/** How long confirmations are disregarded after a sign of overload. */
const OVERLOAD_MEMORY_MS = 30_000;

interface Suspicion {
  readonly id: string;
  readonly sinceMs: number;
  readonly accusers: Set<string>;
  isReportedDead: boolean;
  hadLastChance: boolean;
  endMs: number;
  /** End of the time that the member is given to refute after the timeout has been shortened. */
  graceEndMs: number;
  /** Time until which long delays extend the suspicion, even beyond the maximum timeout. */
  delayedUntilMs: number;
  cancel: Cancel;
}

export class Suspicions {
  readonly #environment: Environment;
  readonly #minTimeoutMs: () => number;
  readonly #delayMsMax: number;
  readonly #aliveCount: () => number;
  readonly #expired: (id: string) => void;
  readonly #suspicions = new Map<string, Suspicion>();
  /** Number of members able to confirm a suspicion, capped at `CONFIRMATIONS`. */
  #confirmerCount = CONFIRMATIONS;
  #overloadedUntilMs = -Infinity;
  #busyMember = { id: "", untilMs: -Infinity };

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
    const [first] = [...this.#suspicions].sort(([, a], [, b]) => a.endMs - b.endMs);
    return first?.[0];
  }

  /**
   * IDs of the suspects whose refutation should have arrived by gossip by now. The caller contacts
   * them directly. A suspect is listed until the minimum timeout has passed and it has had its last
   * chance, so it is contacted before it can be declared dead.
   */
  get overdue(): string[] {
    const [nowMs, minTimeoutMs] = [this.#environment.nowMs(), this.#minTimeoutMs()];
    const isOverdue = ({ sinceMs, graceEndMs, hadLastChance }: Suspicion): boolean =>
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
      isReportedDead: false,
      hadLastChance: false,
      endMs: 0,
      graceEndMs: 0,
      delayedUntilMs: 0,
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

  /**
   * Records how late an ack, a refutation or a timer was. On an overloaded machine, most messages
   * are prompt and a few take seconds. Confirmations then prove little, so suspicions run for the
   * maximum timeout. A delay above the minimum timeout shows that a running member can stay silent
   * for longer, so it raises that maximum in proportion, for as long as it is remembered.
   */
  onDelay(delayMs: number): void {
    if (delayMs <= this.#delayMsMax) return;
    this.#overloadedUntilMs = this.#environment.nowMs() + OVERLOAD_MEMORY_MS;
    for (const suspicion of this.#suspicions.values()) {
      const latestMs = suspicion.sinceMs + MAX_TIMEOUT_MULTIPLIER * delayMs;
      const untilMs = Math.min(latestMs, this.#overloadedUntilMs);
      suspicion.delayedUntilMs = Math.max(suspicion.delayedUntilMs, untilMs);
    }
  }

  /** Treats one member as overloaded, so that a suspicion of it runs for the maximum timeout. */
  expectDelays(id: string): void {
    this.#busyMember = { id, untilMs: this.#environment.nowMs() + OVERLOAD_MEMORY_MS };
  }

  /** Cancels a suspicion that the member has refuted. */
  onRefuted(id: string): void {
    const suspicion = this.#suspicions.get(id);
    if (suspicion !== undefined) this.onDelay(this.#environment.nowMs() - suspicion.sinceMs);
    this.clear(id);
  }

  /** Reduces a suspect's timeout to the minimum, because a peer has declared it dead. */
  onReportedDead(id: string): void {
    const suspicion = this.#suspicions.get(id);
    if (suspicion === undefined || suspicion.isReportedDead) return;
    suspicion.isReportedDead = true;
    this.#scheduleExpiry(suspicion);
  }

  /**
   * Recomputes every deadline. Call it when the minimum timeout changes. Otherwise, a suspicion
   * that began during a brief overload would keep its long timeout for minutes afterward. Each
   * suspect keeps one minimum timeout to refute, which the overload may have prevented so far.
   */
  reschedule(): void {
    const graceEndMs = this.#environment.nowMs() + this.#minTimeoutMs();
    for (const suspicion of this.#suspicions.values()) {
      suspicion.graceEndMs = Math.min(suspicion.endMs, graceEndMs);
      this.#scheduleExpiry(suspicion);
    }
  }

  #scheduleExpiry(suspicion: Suspicion): void {
    const { nowMs, after } = this.#environment;
    suspicion.cancel();
    suspicion.endMs = Math.max(
      suspicion.sinceMs + this.#timeoutMs(suspicion),
      suspicion.graceEndMs,
    );
    const waitMs = Math.max(0, suspicion.endMs - nowMs());
    const dueAtMs = nowMs() + waitMs;
    suspicion.cancel = after(waitMs, () => {
      // After a pause, this timer may be the first to show that the node could not hear anyone.
      this.onDelay(nowMs() - dueAtMs);
      const latestMs = suspicion.sinceMs + MAX_TIMEOUT_MULTIPLIER * this.#minTimeoutMs();
      const { id, untilMs } = this.#busyMember;
      const busyUntilMs = id === suspicion.id ? untilMs : -Infinity;
      const overloadEndMs = Math.min(latestMs, Math.max(this.#overloadedUntilMs, busyUntilMs));
      const extendedMs = Math.max(overloadEndMs, suspicion.delayedUntilMs);
      if (extendedMs > Math.max(suspicion.endMs, nowMs())) {
        suspicion.graceEndMs = extendedMs;
        return this.#scheduleExpiry(suspicion);
      }
      this.#suspicions.delete(suspicion.id);
      this.#expired(suspicion.id);
    });
  }

  /** Cancels a suspicion after the member has refuted it or been declared dead. */
  clear(id: string): void {
    this.#suspicions.get(id)?.cancel();
    this.#suspicions.delete(id);
  }

  stop(): void {
    for (const id of this.#suspicions.keys()) this.clear(id);
  }

  #timeoutMs({ accusers, isReportedDead }: Suspicion): number {
    const minTimeoutMs = this.#minTimeoutMs();
    if (isReportedDead || this.#confirmerCount < 1) return minTimeoutMs;
    const fraction = Math.log(accusers.size) / Math.log(this.#confirmerCount + 1);
    return (
      minTimeoutMs * Math.max(1, MAX_TIMEOUT_MULTIPLIER - (MAX_TIMEOUT_MULTIPLIER - 1) * fraction)
    );
  }
}
