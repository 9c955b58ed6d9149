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

/** With more states than this, a legend lists only the most frequent ones of the moment. */
export const LISTED_STATES_MAX = 6;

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
  #nextRank = 1;

  /** Whether any robot has shown a number or a state. */
  get hasValues(): boolean {
    return this.states.size > 0 || this.lowest <= this.highest;
  }

  add({ changes, stepUs }: AppearanceBlock): void {
    this.stepS = stepUs / 1e6;
    // Counts how often robots have entered each new state.
    const newStates = new Map<string, number>();
    const firstValues: Appearance["value"][] = [];
    for (const change of changes) {
      const [, robot, { value, links }] = change;
      if (!this.#changes.has(robot)) {
        this.#changes.set(robot, []);
        firstValues.push(value);
      }
      this.#changes.get(robot)!.push(change);
      this.hasLinks ||= links !== undefined;
      if (typeof value === "number") {
        this.lowest = Math.min(this.lowest, value);
        this.highest = Math.max(this.highest, value);
      } else if (value !== undefined && !this.states.has(value)) {
        newStates.set(value, (newStates.get(value) ?? 0) + 1);
      }
    }
    const states = [...newStates.keys()];
    // The state in which most robots start is gray, so that changes stand out. Robots without a value
    // are gray too, and must not seem to be in that state.
    const canBeGray =
      this.states.size === 0 && changes.every(([, , { value }]) => value !== undefined);
    const starts = Map.groupBy(firstValues, (value) => value);
    const gray = states.find(
      (state) => canBeGray && 2 * (starts.get(state)?.length ?? 0) > firstValues.length,
    );
    if (gray !== undefined) this.states.set(gray, 0);
    // Of many states, the frequent ones get consecutive ranks, whose shapes and colors differ most.
    if (states.length > LISTED_STATES_MAX)
      states.sort((a, b) => newStates.get(b)! - newStates.get(a)!);
    for (const state of states) if (state !== gray) this.states.set(state, this.#nextRank++);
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

  /** The significant digits that tell the ends of the range apart. Few ranges need more than three. */
  get digits(): number {
    const { lowest, highest } = this;
    const ratio = Math.max(Math.abs(lowest), Math.abs(highest)) / (highest - lowest);
    return Number.isFinite(ratio) ? Math.min(15, Math.max(3, Math.ceil(Math.log10(ratio)) + 1)) : 3;
  }

  /** Returns the position of a number on the color scale, from 0 to 1. */
  fractionOf(value: number): number {
    // Halving avoids an overflow between the extremes of a double.
    const range = this.highest / 2 - this.lowest / 2;
    return range > 0 ? (value / 2 - this.lowest / 2) / range : 0.5;
  }
}
