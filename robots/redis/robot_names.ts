/**
 * Names of a run's initial robots, which hold the shares of the secret. Every process lists them in
 * the same order.
 *
 * @module
 */
import { numberOf, type RobotId, robotName } from "../../lib/ids.ts";
import { Roster } from "../engine/roster.ts";
import { rangeName, RobotRanges } from "../../lib/robot_list.ts";

export function slotNames(robots: number): RobotId[] {
  return Array.from({ length: robots }, (_, i) => robotName(i));
}

/**
 * The robots r1 to rN, followed by those that joined later. The numbered names are computed instead
 * of stored, so the roster costs the same in a run of any size.
 */
export class NumberedRoster extends Roster {
  /** The robots in order, as names and ranges. */
  readonly ranges: readonly RobotId[];
  readonly #numbered: number;
  readonly #joined: RobotRanges;

  /** @param joined Names of robots or groups. */
  constructor(numbered: number, joined: readonly RobotId[] = []) {
    super([]);
    this.ranges = numbered > 0 ? [rangeName(1, numbered), ...joined] : joined;
    this.#numbered = numbered;
    this.#joined = new RobotRanges(joined);
  }

  override get size(): number {
    return this.#numbered + this.#joined.length;
  }

  override at(position: number): RobotId {
    return position < this.#numbered
      ? robotName(position)
      : this.#joined.at(position - this.#numbered)!;
  }

  override positionOf(id: RobotId): number {
    const number = numberOf(id);
    if (number >= 1 && number <= this.#numbered) return number - 1;
    const joined = this.#joined.indexOf(id);
    return joined < 0 ? -1 : this.#numbered + joined;
  }
}
