/**
 * The history of what a protocol's `show` has returned for each robot. Does not use the DOM.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";
import type {
  Appearance,
  AppearanceBlock,
  AppearanceChange,
} from "../../../lib/gossip/appearance.ts";

export class Appearances {
  /** Maps each state to its rank, which selects its color and shape, and never changes. */
  readonly states = new Map<string, number>();
  /** The range of all numbers so far. It is empty if `lowest` exceeds `highest`. */
  lowest = Infinity;
  highest = -Infinity;
  hasLinks = false;
  /** If positive, changes that were closer together than this many seconds may be missing. */
  stepS = 0;
  /** The changes of each robot, by its number. */
  readonly #changes = new Map<number, AppearanceChange[]>();

  /** Whether any robot has shown a number or a state. */
  get hasValues(): boolean {
    return this.states.size > 0 || this.lowest <= this.highest;
  }

  add({ changes, stepUs }: AppearanceBlock): void {
    this.stepS = stepUs / 1e6;
    // Maps each new state to the number of robots that start in it.
    const newStates = new Map<string, number>();
    for (const change of changes) {
      const [, robot, { value, links }] = change;
      const isFirst = !this.#changes.has(robot);
      if (isFirst) this.#changes.set(robot, []);
      this.#changes.get(robot)!.push(change);
      this.hasLinks ||= links !== undefined;
      if (typeof value === "number") {
        this.lowest = Math.min(this.lowest, value);
        this.highest = Math.max(this.highest, value);
      } else if (value !== undefined && !this.states.has(value)) {
        newStates.set(value, (newStates.get(value) ?? 0) + Number(isFirst));
      }
    }
    // The state in which most robots start gets the first rank, which is gray, so that changes stand out.
    for (const [state] of [...newStates].sort((a, b) => b[1] - a[1]))
      this.states.set(state, this.states.size);
  }

  /**
   * Returns the appearance of the robot with the given number. A real robot starts its protocol a
   * moment after time zero, so its first appearance also covers the time before.
   */
  at(robot: number, atS: number): Appearance {
    const changes = this.#changes.get(robot) ?? [];
    const count = binarySearch(changes.length, (i) => changes[i]![0] / 1e6 > atS);
    return changes[Math.max(0, count - 1)]?.[2] ?? {};
  }

  /** Returns the position of a number on the color scale, from 0 to 1. */
  fractionOf(value: number): number {
    // Halving avoids an overflow between the extremes of a double.
    const range = this.highest / 2 - this.lowest / 2;
    return range > 0 ? (value / 2 - this.lowest / 2) / range : 0.5;
  }
}
