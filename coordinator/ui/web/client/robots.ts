/**
 * History of each robot's state and word count. Any point in time can be queried, so the player can
 * seek backward.
 *
 * @module
 */

/** Possible states of a robot. Recordings store a state as its index in this array. */
export const CONDITIONS = ["up", "done", "winner", "paused", "down"] as const;

export type Condition = (typeof CONDITIONS)[number];

/**
 * Block of robot state changes, stored as parallel arrays. Each change has the robot's new state
 * and word count.
 */
export interface RobotBlock {
  /** Microseconds since the previous change. */
  readonly stepsUs: readonly number[];
  readonly robots: readonly number[];
  /** The robot's state after each change, as an index into {@linkcode CONDITIONS}. */
  readonly conditions: readonly number[];
  readonly known: readonly number[];
}

export interface Knowledge {
  /** `absent` means that the robot has not started yet. */
  readonly condition: Condition | "absent";
  readonly known: number;
}

interface Changes {
  readonly atS: number[];
  readonly conditions: number[];
  readonly known: number[];
}

const NOT_STARTED: Knowledge = { condition: "absent", known: 0 };

export class Robots {
  readonly count: number;
  /** Total number of words, or 0 if the run does not track words. */
  readonly total: number;
  /** Time of each progress sample in `shares`, in seconds. */
  readonly sharesAtS: number[];
  /** Progress samples: the mean fraction of words known per robot. */
  readonly shares: number[] = [0];
  readonly #changes: readonly Changes[];
  #outages: Outage[] | undefined;
  #sum = 0;
  #nowUs = 0;

  constructor(count: number, total: number, knownFromS = 0) {
    this.count = count;
    this.total = total;
    this.sharesAtS = [knownFromS];
    this.#changes = Array.from({ length: count }, () => ({ atS: [], conditions: [], known: [] }));
  }

  add({ stepsUs, robots, conditions, known }: RobotBlock): void {
    this.#outages = undefined;
    for (const [i, stepUs] of stepsUs.entries()) {
      this.#nowUs += stepUs;
      const atS = this.#nowUs / 1e6;
      const changes = this.#changes[robots[i]!]!;
      this.#sum += known[i]! - (changes.known.at(-1) ?? 0);
      changes.atS.push(atS);
      changes.conditions.push(conditions[i]!);
      changes.known.push(known[i]!);
      if (this.sharesAtS.at(-1) !== atS) {
        this.sharesAtS.push(atS);
        this.shares.push(0);
      }
      this.shares[this.shares.length - 1] = this.#sum / Math.max(1, this.count * this.total);
    }
  }

  at(robot: number, atS: number): Knowledge {
    const { atS: times, conditions, known } = this.#changes[robot]!;
    const last = countUntil(times, atS) - 1;
    if (last < 0) return NOT_STARTED;
    return { condition: CONDITIONS[conditions[last]!]!, known: known[last]! };
  }

  shareAt(atS: number): number {
    return this.shares[countUntil(this.sharesAtS, atS) - 1] ?? 0;
  }

  /** Counts the robots that know every word at `atS`. */
  completeAt(atS: number): number {
    let complete = 0;
    for (let robot = 0; robot < this.count; robot++) {
      if (this.at(robot, atS).known === this.total) complete += 1;
    }
    return complete;
  }

  upAt(atS: number): number {
    let up = 0;
    for (let robot = 0; robot < this.count; robot++) {
      if (isUp(this.at(robot, atS))) up += 1;
    }
    return up;
  }

  /** Intervals in which a robot was down or paused. Ongoing outages end at `Infinity`. */
  get outages(): readonly Outage[] {
    return (this.#outages ??= this.#findOutages());
  }

  #findOutages(): Outage[] {
    const found: Outage[] = [];
    for (const [robot, { atS, conditions }] of this.#changes.entries()) {
      for (const [i, condition] of conditions.entries()) {
        const name = CONDITIONS[condition]!;
        if (name !== "down" && name !== "paused") continue;
        found.push({ robot, condition: name, fromS: atS[i]!, toS: atS[i + 1] ?? Infinity });
      }
    }
    return found.sort((a, b) => a.fromS - b.fromS);
  }
}

export function isUp({ condition }: Knowledge): boolean {
  return condition !== "down" && condition !== "absent";
}

export interface Outage {
  readonly robot: number;
  readonly condition: "down" | "paused";
  readonly fromS: number;
  readonly toS: number;
}

/** Uses binary search to count the timestamps at or before `atS`. The array must be sorted. */
function countUntil(times: readonly number[], atS: number): number {
  let low = 0;
  let high = times.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (times[middle]! <= atS) low = middle + 1;
    else high = middle;
  }
  return low;
}
