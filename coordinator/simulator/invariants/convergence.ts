/**
 * Convergence: in the end every robot lives, knows every word and is done.
 *
 * @module
 */
import type { Checker, RobotView, Truth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { listed } from "../../../robots/engine/format.ts";

export class Convergence extends Findings implements Checker {
  readonly #words: number;
  readonly #generations: Uint8Array;
  /** 1 for each robot that has reported "done" in this incarnation. */
  readonly #done: Uint8Array;

  constructor({ robots, words }: Truth) {
    super("convergence");
    this.#words = words.length;
    this.#generations = new Uint8Array(robots);
    this.#done = new Uint8Array(robots);
  }

  generationStarted({ index }: RobotView): void {
    this.#generations[index] = 1;
    this.#done[index] = 0;
  }

  generationEnded({ index }: RobotView): void {
    this.#generations[index] = 0;
  }

  done({ index }: RobotView): void {
    this.#done[index] = 1;
  }

  ended(robots: readonly RobotView[], atMs: number): void {
    const views: (RobotView | undefined)[] = Array.from({ length: this.#generations.length });
    for (const robot of robots) if (this.#generations[robot.index]) views[robot.index] = robot;
    const behind: string[] = [];
    let last = -1;
    for (const [index, view] of views.entries()) {
      const fault = this.#faultOf(index, view);
      if (fault === undefined) continue;
      behind.push(`${robotName(index)} ${fault}`);
      last = index;
    }
    if (behind.length === 0) return;
    // One robot's failure is its own; that of several is about all of them.
    const robot = behind.length === 1 ? last : -1;
    const what = `in the end every robot must live, know all and be done: ${listed(behind)}`;
    this.report(atMs, robot, what);
  }

  #faultOf(index: number, robot: RobotView | undefined): string | undefined {
    if (robot === undefined) return "does not live";
    const lacking = this.#words - robot.known.count;
    if (lacking > 0) return `lacks ${lacking} of ${this.#words} words`;
    return this.#done[index] ? undefined : "is not done";
  }
}
