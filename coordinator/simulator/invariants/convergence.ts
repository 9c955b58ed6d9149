/**
 * Checks that at the end of a run every robot is up, knows every word and is done.
 *
 * @module
 */
import type { Checker, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { formatList } from "../../../robots/engine/format.ts";

export class Convergence extends Findings implements Checker {
  readonly #words: number;
  readonly #alive: Uint8Array;
  /** 1 for each robot that has reported "done" in its current generation. */
  readonly #done: Uint8Array;

  constructor({ robots, words }: GroundTruth) {
    super("convergence");
    this.#words = words.length;
    this.#alive = new Uint8Array(robots);
    this.#done = new Uint8Array(robots);
  }

  generationStarted({ index }: RobotView): void {
    this.#alive[index] = 1;
    this.#done[index] = 0;
  }

  generationEnded({ index }: RobotView): void {
    this.#alive[index] = 0;
  }

  done({ index }: RobotView): void {
    this.#done[index] = 1;
  }

  ended(robots: readonly RobotView[], atMs: number): void {
    const views: (RobotView | undefined)[] = Array.from({ length: this.#alive.length });
    for (const robot of robots) if (this.#alive[robot.index]) views[robot.index] = robot;
    const behind: string[] = [];
    let last = -1;
    for (const [index, view] of views.entries()) {
      const problem = this.#checkRobot(index, view);
      if (problem === undefined) continue;
      behind.push(`${robotName(index)} ${problem}`);
      last = index;
    }
    if (behind.length === 0) return;
    // If several robots failed, report a cluster-wide violation.
    const robot = behind.length === 1 ? last : -1;
    const what = `every robot must be up, complete and done at the end: ${formatList(behind)}`;
    this.report(atMs, robot, what);
  }

  #checkRobot(index: number, robot: RobotView | undefined): string | undefined {
    if (robot === undefined) return "is down";
    const lacking = this.#words - robot.known.count;
    if (lacking > 0) return `lacks ${lacking} of ${this.#words} words`;
    return this.#done[index] ? undefined : "is not done";
  }
}
