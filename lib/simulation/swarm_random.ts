/**
 * Seeded generators for the numbers, durations and robot names used in swarm testing.
 *
 * @module
 */
import { KeyedRandom } from "../random.ts";

/** Rates are multiples of 0.001, to keep fault plans readable. */
const RATE_STEPS = 1000;

export class SwarmRandom {
  readonly robots: number;
  /** The gossip period. All generated durations are proportional to it. */
  readonly periodMs: number;
  readonly phaseMs: number;
  readonly #draws: KeyedRandom;
  readonly #names: readonly string[];

  /** @param robots The names of the robots, or their number if they are called r1, r2 and so on. */
  constructor(
    draws: KeyedRandom,
    robots: number | readonly string[],
    periodMs: number,
    phaseMs: number,
  ) {
    this.#draws = draws;
    this.#names = typeof robots === "number" ? [] : robots;
    this.robots = typeof robots === "number" ? robots : robots.length;
    this.periodMs = periodMs;
    this.phaseMs = phaseMs;
  }

  chance(probability: number): boolean {
    return this.#draws.next() < probability;
  }

  /** Returns an integer from `min` to `max`, inclusive. */
  integer(min: number, max: number): number {
    return min + Math.floor(this.#draws.next() * (max - min + 1));
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.integer(0, choices.length - 1)]!;
  }

  /** Samples `count` distinct elements uniformly (Floyd's algorithm). */
  sample<T>(count: number, choices: readonly T[]): T[] {
    const chosen: number[] = [];
    for (let top = choices.length - count; top < choices.length; top++) {
      const candidate = this.integer(0, top);
      chosen.push(chosen.includes(candidate) ? top : candidate);
    }
    return chosen.map((index) => choices[index]!);
  }

  /**
   * Returns a random duration between `min` and `max` gossip periods, in whole milliseconds. The
   * result is at least 1.
   */
  periods(min: number, max: number): number {
    const { periodMs } = this;
    return Math.max(1, Math.round((min + this.#draws.next() * (max - min)) * periodMs));
  }

  /** Returns a rate in (0, 1]: usually small, sometimes large, occasionally 1. */
  rate(): number {
    const size = this.#draws.next();
    if (size > 0.88) return 1;
    const max = size > 0.5 ? 0.9 : 0.3;
    return this.integer(1, max * RATE_STEPS) / RATE_STEPS;
  }

  /** Returns a log-uniformly distributed number from `min` to `max`. */
  logUniform(min: number, max: number): number {
    const value = min * (max / min) ** this.#draws.next();
    return Math.max(min, Math.min(max, Number(value.toPrecision(3))));
  }

  signed(value: number): number {
    return this.chance(0.5) ? value : -value;
  }

  /**
   * Returns between 1 and `max` distinct robot names. At least one robot is left out, unless the
   * cluster has only one.
   */
  robotNames(max: number): string[] {
    const { robots } = this;
    const count = this.integer(1, Math.max(1, Math.min(max, robots - 1)));
    const first = this.integer(0, robots - 1);
    const step = this.#coprimeStep();
    return Array.from({ length: count }, (_, i) => {
      const index = (first + i * step) % robots;
      return this.#names[index] ?? `r${index + 1}`;
    });
  }

  /**
   * Returns a stride coprime to the number of robots, so that stepping by it visits each robot
   * once.
   */
  #coprimeStep(): number {
    const { robots } = this;
    let step = this.integer(1, Math.max(1, robots - 1));
    while (gcd(step, robots) !== 1) step = (step % robots) + 1;
    return step;
  }
}

function gcd(a: number, b: number): number {
  return b === 0 ? a : gcd(b, a % b);
}
