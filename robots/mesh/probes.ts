/**
 * Probes of other members: directly, then through helpers. A member that fails to get answers from many
 * is probably the slow one, so it waits longer before it suspects others (Lifeguard's local health).
 *
 * @module
 */
import type { Environment } from "../engine/surroundings.ts";

/** How much longer than usual a member waits at most, in usual times. */
const HEALTH_MAX = 8;

/** 0 when this member gets its answers; times grow with it. */
export class LocalHealth {
  #score = 0;

  get factor(): number {
    return 1 + this.#score;
  }

  improve(): void {
    this.#score = Math.max(0, this.#score - 1);
  }

  worsen(by = 1): void {
    this.#score = Math.min(HEALTH_MAX, this.#score + by);
  }
}

export interface ProbesOptions {
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
}

export interface ProbeEffects {
  ping(to: string, number: number): void;
  /** Asks a helper to probe `target`. */
  ask(helper: string, target: string, number: number): void;
  helpers(target: string): readonly { readonly id: string }[];
  /** Nobody has heard from this member. */
  failed(id: string): void;
}

interface Probe {
  readonly answered: () => void;
  /** Answers of helpers that are still expected: each says whether it got one itself. */
  helpers: number;
}

export class Probes {
  readonly health = new LocalHealth();
  readonly #environment: Environment;
  readonly #options: ProbesOptions;
  readonly #effects: ProbeEffects;
  readonly #waiting = new Map<number, Probe>();
  #last = 0;

  constructor(environment: Environment, options: ProbesOptions, effects: ProbeEffects) {
    this.#environment = environment;
    this.#options = options;
    this.#effects = effects;
  }

  /** Probes a member; it has failed if no answer comes within the period. */
  begin(id: string): void {
    const { after } = this.#environment;
    const { health } = this;
    const number = this.#open(() => health.improve());
    this.#effects.ping(id, number);
    after(this.#options.probeTimeoutMs * health.factor, () => {
      const probe = this.#waiting.get(number);
      if (probe === undefined) return;
      const helpers = this.#effects.helpers(id);
      probe.helpers = helpers.length;
      for (const helper of helpers) this.#effects.ask(helper.id, id, number);
      this.#effects.ping(id, number);
    });
    after(this.#options.probeIntervalMs * health.factor, () => {
      const probe = this.#waiting.get(number);
      if (probe === undefined) return;
      this.#waiting.delete(number);
      // Helpers that are not heard either say that it is this member's own connection.
      health.worsen(Math.max(1, probe.helpers));
      this.#effects.failed(id);
    });
  }

  /** Probes a member for another one, and says whether it answered. */
  tryFor(id: string, done: (isAlive: boolean) => void): void {
    const number = this.#open(() => done(true));
    this.#effects.ping(id, number);
    // Before the one that asked gives up.
    this.#environment.after(this.#options.probeTimeoutMs * 0.8, () => {
      if (this.#waiting.delete(number)) done(false);
    });
  }

  answered(number: number): void {
    const probe = this.#waiting.get(number);
    this.#waiting.delete(number);
    probe?.answered();
  }

  /** A helper got no answer itself. */
  refused(number: number): void {
    const probe = this.#waiting.get(number);
    if (probe !== undefined) probe.helpers -= 1;
  }

  #open(answered: () => void): number {
    this.#last += 1;
    this.#waiting.set(this.#last, { answered, helpers: 0 });
    return this.#last;
  }
}
