/**
 * Partition topologies. A topology specifies which positions in a list of robots can communicate.
 * Shuffling the list produces a new random partition with the same topology.
 *
 * @module
 */
import { type KeyedRandom, randomBelow, shuffle } from "../random.ts";
import type { ShapeRule } from "./plan.ts";
import { RobotRanges } from "../robot_list.ts";

/**
 * Largest number of robots whose shuffled order is stored. Every process shuffles in every period,
 * which would leave a larger run no time to gossip, so its positions are computed one at a time.
 */
const SHUFFLED_ROBOTS_MAX = 10_000;

/** Number of rounds that make a Feistel network a pseudorandom permutation (Luby and Rackoff). */
const FEISTEL_ROUNDS = 4;

/** A partition topology. `third` isolates just under a third of the robots, leaving a majority. */
export type Shape = ShapeRule["kind"] | "third";

/**
 * Returns the number of robots on the first side of a partition. When an odd number of robots is
 * split in half, the first side is the smaller one.
 */
export function firstSideSize(shape: Shape, size: number): number {
  if (shape === "isolate") return 1;
  return shape === "third" ? Math.max(1, Math.floor((size - 1) / 3)) : Math.floor(size / 2);
}

/** Returns whether the partition blocks messages from the sender's position to the receiver's. */
export function isSeparated(shape: Shape, from: number, to: number, size: number): boolean {
  if (shape === "majorities-ring") return !receivesInRing(to, from, size);
  const first = firstSideSize(shape, size);
  if (shape === "one-way") return from < first && to >= first;
  // The last robot of the second half acts as the bridge. The second half is always at least as
  // large as the first.
  if (shape === "bridge" && Math.max(from, to) === size - 1) return false;
  return from < first !== to < first;
}

/**
 * Returns whether `receiver` gets messages from `sender` in a ring partition. Each robot receives
 * from an equal number of neighbors on either side. If more robots are needed to form a majority,
 * it also receives from the opposite side of the ring.
 */
function receivesInRing(receiver: number, sender: number, size: number): boolean {
  const after = (sender - receiver + size) % size;
  // In a ring of three, each robot receives only from its successor, so every link is one-way.
  if (size === 3) return after <= 1;
  const majority = Math.floor(size / 2) + 1;
  const distance = Math.min(after, size - after);
  const reach = Math.floor((majority - 1) / 2);
  return distance <= reach || (majority % 2 === 0 && distance === Math.floor(size / 2));
}

/** The robots to partition. Membership may change over time. */
export interface PartitionRoster {
  readonly robots: RobotRanges;
}

/**
 * The list of all robots in a run. Its index is built only when a partition rule
 * needs it.
 */
export class RunRoster implements PartitionRoster {
  #robots: readonly string[];
  #ranges: RobotRanges | undefined;

  constructor(robots: readonly string[]) {
    this.#robots = [...robots];
  }

  get robots(): RobotRanges {
    return (this.#ranges ??= new RobotRanges(new Set(this.#robots)));
  }

  /** Replaces the list of robots. The index is discarded only if the list has changed. */
  setRobots(robots: readonly string[]): void {
    const current = this.#robots;
    if (robots.length === current.length && robots.every((robot, i) => robot === current[i]))
      return;
    this.#robots = [...robots];
    this.#ranges = undefined;
  }
}

/** A random network partition defined by a fault rule. */
export class RandomPartition {
  readonly #rule: ShapeRule;
  readonly #ruleKey: number;
  readonly #draws: KeyedRandom;
  readonly #roster: PartitionRoster;
  /** Each robot's position in the shuffled order, by robot index. */
  #positions = new Int32Array();
  #period: number | undefined;

  constructor(rule: ShapeRule, ruleKey: number, draws: KeyedRandom, roster: PartitionRoster) {
    this.#rule = rule;
    this.#ruleKey = ruleKey;
    this.#draws = draws;
    this.#roster = roster;
  }

  /** Returns whether messages from `from` to `to` are dropped at the given time. */
  separates(from: string, to: string, sinceStartMs: number): boolean {
    const { everyMs } = this.#rule;
    const period = everyMs === undefined ? 0 : Math.floor(sinceStartMs / everyMs);
    if (this.#rule.kind === "flapping") {
      if (sinceStartMs - period * this.#rule.everyMs >= this.#rule.forMs) return false;
    }
    const { robots } = this.#roster;
    const sender = robots.indexOf(from);
    const receiver = robots.indexOf(to);
    if (sender < 0 || receiver < 0) return false;
    const size = robots.length;
    return isSeparated(
      this.#rule.kind,
      this.#positionOf(sender, size, period),
      this.#positionOf(receiver, size, period),
      size,
    );
  }

  #positionOf(robot: number, size: number, period: number): number {
    if (size > SHUFFLED_ROBOTS_MAX) return this.#permute(robot, size, period);
    if (period !== this.#period || size !== this.#positions.length) {
      this.#period = period;
      this.#draws.select(this.#ruleKey, period);
      this.#positions = new Int32Array(size);
      const order = shuffle([...this.#positions.keys()], this.#draws.next);
      for (const [position, index] of order.entries()) this.#positions[index] = position;
    }
    return this.#positions[robot]!;
  }

  /**
   * Applies a random permutation of `[0, size)`. A Feistel network permutes the cells of a square,
   * and is repeated if the result is too large; see Black and Rogaway, "Ciphers with Arbitrary Finite
   * Domains" (2002).
   */
  #permute(index: number, size: number, period: number): number {
    const side = Math.ceil(Math.sqrt(size));
    let row = Math.floor(index / side);
    let column = index % side;
    for (let round = 0; round < FEISTEL_ROUNDS; round++) {
      this.#draws.select(this.#ruleKey, period, round, column);
      const shifted = (row + randomBelow(this.#draws.next, side)) % side;
      row = column;
      column = shifted;
    }
    const position = row * side + column;
    return position < size ? position : this.#permute(position, size, period);
  }
}
