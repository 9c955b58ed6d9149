/**
 * The ordered list of robots in a run. All robots in a process share one roster.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";

/** An immutable list of robot IDs with constant-time lookup by position or ID. */
export class Roster {
  readonly #ids: readonly RobotId[];
  readonly #positions = new Map<RobotId, number>();

  /** Creates a roster from a copy of `ids`. */
  constructor(ids: readonly RobotId[]) {
    this.#ids = [...ids];
    for (const [position, id] of this.#ids.entries()) this.#positions.set(id, position);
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
    return this.#positions.get(id) ?? -1;
  }
}
