/**
 * The ordered list of robots in a run. All robots in a process share one roster.
 *
 * @module
 */
import { numberOf, type RobotId } from "../../lib/ids.ts";

/** An immutable list of robot IDs with constant-time lookup by position or ID. */
export class Roster {
  readonly #ids: readonly RobotId[];
  /** Created on first use. Usually r7 is at position 6, so no lookup is needed. */
  #positions: Map<RobotId, number> | undefined;

  /** Creates a roster from a copy of `ids`. */
  constructor(ids: readonly RobotId[]) {
    this.#ids = [...ids];
  }

  /** Number of robots. */
  get size(): number {
    return this.#ids.length;
  }

  /** Returns the robot at zero-based `position`, which must be less than `size`. */
  at(position: number): RobotId {
    return this.#ids[position]!;
  }

  /** Returns the position of `id`, or -1 if it is not listed. */
  positionOf(id: RobotId): number {
    const number = numberOf(id);
    if (number > 0 && this.#ids[number - 1] === id) return number - 1;
    this.#positions ??= new Map(this.#ids.map((each, position) => [each, position]));
    return this.#positions.get(id) ?? -1;
  }
}
