/**
 * Names of a run's initial robots, which hold the shares of the secret. Every process lists them in
 * the same order.
 *
 * @module
 */
import { type RobotId, robotName } from "../../lib/ids.ts";
import { Roster } from "../engine/roster.ts";

export function slotNames(robots: number): RobotId[] {
  return Array.from({ length: robots }, (_, i) => robotName(i));
}

/**
 * Orders robots deterministically. The initial robots come first. Late joiners follow in name
 * order.
 */
export function robotsInOrder(
  slots: readonly RobotId[],
  robots: readonly RobotId[],
): readonly RobotId[] {
  const assigned = new Set(slots);
  const joined = robots.filter((robot) => !assigned.has(robot));
  return joined.length === 0 ? slots : [...slots, ...joined.sort()];
}

const LETTER_R = "r".charCodeAt(0);
const DIGIT_0 = "0".charCodeAt(0);

/**
 * The robots r1 to rN, followed by those that joined later. The numbered names are computed instead
 * of stored, so the roster costs the same in a run of any size.
 */
export class NumberedRoster extends Roster {
  readonly #numbered: number;

  constructor(numbered: number, joined: readonly RobotId[] = []) {
    super(joined);
    this.#numbered = numbered;
  }

  override get size(): number {
    return this.#numbered + super.size;
  }

  override at(position: number): RobotId {
    return position < this.#numbered ? robotName(position) : super.at(position - this.#numbered);
  }

  override positionOf(id: RobotId): number {
    const number = numberOf(id);
    if (number >= 1 && number <= this.#numbered) return number - 1;
    const joined = super.positionOf(id);
    return joined < 0 ? -1 : this.#numbered + joined;
  }

  toArray(): RobotId[] {
    return Array.from({ length: this.size }, (_, position) => this.at(position));
  }
}

/** Returns 7 for `r7`, and 0 for any name of another form, such as `r07`. */
export function numberOf(name: string): number {
  if (name.charCodeAt(0) !== LETTER_R || name.charCodeAt(1) === DIGIT_0) return 0;
  let number = 0;
  for (let i = 1; i < name.length; i++) {
    const digit = name.charCodeAt(i) - DIGIT_0;
    if (digit < 0 || digit > 9) return 0;
    number = 10 * number + digit;
  }
  return number;
}
