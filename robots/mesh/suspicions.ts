/**
 * How long a suspected member has to refute it: long when one member suspects it, shorter with each that
 * agrees (Lifeguard: Dadgar, Phillips and Currey 2018, "Lifeguard: Local Health Awareness for More
 * Accurate Failure Detection").
 *
 * @module
 */
import type { Cancel, Environment } from "../engine/surroundings.ts";

/** Independent suspicions after which the time is at its shortest. */
const CONFIRMATIONS = 3;

/** The longest time, in shortest ones. */
const PATIENCE = 6;

interface Suspicion {
  readonly id: string;
  readonly sinceMs: number;
  readonly accusers: Set<string>;
  endMs: number;
  cancel: Cancel;
}

export class Suspicions {
  readonly #environment: Environment;
  readonly #leastMs: () => number;
  readonly #trusted: () => number;
  readonly #expired: (id: string) => void;
  readonly #suspicions = new Map<string, Suspicion>();
  /** Members that could confirm a suspicion, at most as many as it takes. */
  #confirmers = CONFIRMATIONS;

  /**
   * @param leastMs The shortest time, for the present number of members.
   * @param trusted How many living members nobody suspects.
   * @param expired Called when a member has not refuted it in time.
   */
  constructor(
    environment: Environment,
    leastMs: () => number,
    trusted: () => number,
    expired: (id: string) => void,
  ) {
    this.#environment = environment;
    this.#leastMs = leastMs;
    this.#trusted = trusted;
    this.#expired = expired;
  }

  /** The member that will be the next to have had its time. */
  get next(): string | undefined {
    const [first] = [...this.#suspicions].sort(([, a], [, b]) => a.endMs - b.endMs);
    return first?.[0];
  }

  /** `accuser` suspects a member. Returns whether that counts, so that others should know. */
  add(id: string, accuser: string): boolean {
    const known = this.#suspicions.get(id);
    if (known !== undefined && (known.accusers.has(accuser) || known.accusers.size > CONFIRMATIONS))
      return false;
    const suspicion = known ?? {
      id,
      sinceMs: this.#environment.nowMs(),
      accusers: new Set(),
      endMs: 0,
      cancel: () => {},
    };
    suspicion.accusers.add(accuser);
    this.#suspicions.set(id, suspicion);
    // One of them is the accuser. Where most members have died at once nobody is left to confirm that.
    const confirmers = Math.min(CONFIRMATIONS, this.#trusted() - 1);
    const changed = confirmers === this.#confirmers ? [suspicion] : this.#suspicions.values();
    this.#confirmers = confirmers;
    for (const each of changed) this.#await(each);
    return true;
  }

  #await(suspicion: Suspicion): void {
    const { nowMs, after } = this.#environment;
    suspicion.cancel();
    suspicion.endMs = suspicion.sinceMs + this.#timeMs(suspicion.accusers.size - 1);
    suspicion.cancel = after(Math.max(0, suspicion.endMs - nowMs()), () => {
      this.#suspicions.delete(suspicion.id);
      this.#expired(suspicion.id);
    });
  }

  /** The member has refuted it, or is dead. */
  end(id: string): void {
    this.#suspicions.get(id)?.cancel();
    this.#suspicions.delete(id);
  }

  stop(): void {
    for (const id of this.#suspicions.keys()) this.end(id);
  }

  #timeMs(confirmations: number): number {
    const leastMs = this.#leastMs();
    if (this.#confirmers < 1) return leastMs;
    const share = Math.log(confirmations + 1) / Math.log(this.#confirmers + 1);
    return leastMs * Math.max(1, PATIENCE - (PATIENCE - 1) * share);
  }
}
