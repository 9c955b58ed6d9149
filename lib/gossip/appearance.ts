/**
 * The results of a protocol's `show`, and their history, for real and simulated robots.
 *
 * @module
 */

/** More links than this cannot be told apart in a picture, so a robot's further ones are omitted. */
export const LINKS_MAX = 100;

/** The most numbers that a history holds. They add about 3 MB to a report. */
const HISTORY_SIZE_MAX = 2_000_000;

/** The numbers that a change takes apart from its links, counting its text as one. */
const CHANGE_SIZE = 4;

/** The finest resolution to which a history is reduced. */
const STEP_US_MIN = 10_000;

/** A validated result of `show`. */
export interface Appearance {
  readonly value?: number | string;
  /** Robot numbers in ascending order, without the robot's own. */
  readonly links?: readonly number[];
  /** Whether there were more than {@linkcode LINKS_MAX} links. */
  readonly hasMoreLinks?: true;
}

/** A robot's new appearance. `robot` is its number: 7 for r7. */
export type AppearanceChange = readonly [atUs: number, robot: number, appearance: Appearance];

export interface AppearanceBlock {
  /** The changes of each robot are in chronological order. */
  readonly changes: readonly AppearanceChange[];
  /** If positive, only a robot's last change in each interval of this length was kept. */
  readonly stepUs: number;
}

export function isSameAppearance(a: Appearance, b: Appearance): boolean {
  return (
    a.value === b.value &&
    a.hasMoreLinks === b.hasMoreLinks &&
    a.links?.length === b.links?.length &&
    (a.links ?? []).every((link, i) => link === b.links![i])
  );
}

/**
 * Collects changes of appearance. A long history loses resolution instead of its end, and always has
 * each robot's first and last appearance.
 */
export class AppearanceHistory {
  readonly #latest = new Map<number, AppearanceChange>();
  #changes: AppearanceChange[] = [];
  #size = 0;
  #stepUs = 0;

  /** Ignores an appearance that is unchanged, or older than the robot's latest. */
  add(atUs: number, robot: number, appearance: Appearance): void {
    const latest = this.#latest.get(robot);
    if (latest && (atUs < latest[0] || isSameAppearance(latest[2], appearance))) return;
    const change = [atUs, robot, appearance] as const;
    this.#latest.set(robot, change);
    this.#changes.push(change);
    this.#size += sizeOf(change);
    if (this.#size <= HISTORY_SIZE_MAX) return;
    this.#thin(Math.max(this.#stepUs, STEP_US_MIN));
    while (this.#size > HISTORY_SIZE_MAX / 2 && this.#stepUs < atUs) this.#thin(2 * this.#stepUs);
  }

  /** Removes and returns the changes, if there are any. */
  take(): { appearances?: AppearanceBlock } {
    const changes = this.#changes.splice(0);
    this.#size = 0;
    return changes.length === 0 ? {} : { appearances: { changes, stepUs: this.#stepUs } };
  }

  /** Replaces the changes with each robot's latest, for a reader that discards what it has taken. */
  restart(): void {
    this.#changes = [...this.#latest.values()];
  }

  #thin(stepUs: number): void {
    const kept: AppearanceChange[] = [];
    // Maps each robot to the index of its latest change in `kept`, or to -1 if that is its first.
    const indexes = new Map<number, number>();
    for (const change of this.#changes) {
      const [atUs, robot] = change;
      const index = indexes.get(robot);
      const previousUs = kept[index ?? -1]?.[0] ?? -Infinity;
      if (Math.floor(previousUs / stepUs) === Math.floor(atUs / stepUs)) {
        kept[index!] = change;
        continue;
      }
      indexes.set(robot, index === undefined ? -1 : kept.length);
      kept.push(change);
    }
    this.#changes = kept;
    this.#size = kept.reduce((size, change) => size + sizeOf(change), 0);
    this.#stepUs = stepUs;
  }
}

function sizeOf([, , { links }]: AppearanceChange): number {
  return CHANGE_SIZE + (links?.length ?? 0);
}
