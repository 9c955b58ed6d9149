/**
 * Checks that at the end of a run every survivor is up, knows every word and is done. If robots have
 * crashed for good, it may lack the words that none of its surviving neighbors has.
 *
 * @module
 */
import { type Checker, type RobotView, type GroundTruth, survivorsOf } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";
import { formatList, pluralize } from "../../lib/format.ts";
import { hasWinner, isAntiEntropy } from "../../robots/protocols/choice.ts";
import { CONVERGENCE } from "../../lib/simulation/exceptions.ts";

/** The `origin` of a violation after gossip has stopped, as opposed to a missed deadline. */
export const DIED_OUT = "died out";

export class Convergence extends Findings implements Checker {
  readonly #words: number;
  readonly #alive: Uint8Array;
  /** Per-robot flag, set to 1 if the robot has reported "done" since it last started. */
  readonly #done: Uint8Array;
  readonly #isAntiEntropy: boolean;
  #hasDiedOut = false;
  readonly #truth: GroundTruth;

  constructor(truth: GroundTruth) {
    super(CONVERGENCE);
    const { robots, words, protocol } = truth;
    this.#truth = truth;
    this.#isAntiEntropy = isAntiEntropy(protocol);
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

  diedOut(): void {
    this.#hasDiedOut = true;
  }

  ended(robots: readonly RobotView[], atMs: number): void {
    const views: (RobotView | undefined)[] = Array.from({ length: this.#alive.length });
    for (const robot of robots) if (this.#alive[robot.index]) views[robot.index] = robot;
    const problems: string[] = [];
    let last = -1;
    for (const index of survivorsOf(this.#truth)) {
      const problem = this.#checkRobot(index, views);
      if (problem === undefined) continue;
      problems.push(`${robotName(index)} ${problem}`);
      last = index;
    }
    if (problems.length === 0) return;
    // If several robots have not converged, attribute the violation to the whole cluster (-1).
    const robot = problems.length === 1 ? last : -1;
    this.report(atMs, robot, this.#describe(problems), this.#hasDiedOut ? DIED_OUT : undefined);
  }

  #describe(problems: readonly string[]): string {
    if (this.#isAntiEntropy)
      return `every robot must be running${this.#truth.stream ? " and know every word" : ", know every word and be done"} when the run ends: ${formatList(problems)}`;
    // A broken protocol fails in most seeds of a sweep, so each of them gets only a short line.
    const count = pluralize(problems.length, "robot");
    const only = problems.length === 1 ? problems[0] : undefined;
    if (this.#hasDiedOut)
      return `gossip died out: ${only ?? `${count} lack words${this.#maySplit ? " that a neighbor has" : ""}`}`;
    return `gossip was still active at the deadline: ${only ?? `${count} ${hasWinner(this.#truth) ? "are not done" : "lack words"}`}`;
  }

  #checkRobot(index: number, views: readonly (RobotView | undefined)[]): string | undefined {
    const robot = views[index];
    if (robot === undefined) return "is down";
    const missingCount = this.#words - robot.known.count;
    if (missingCount > 0 && this.#isCutOff(robot, views)) return undefined;
    if (missingCount > 0) return `lacks ${missingCount} of ${pluralize(this.#words, "word")}`;
    // A run that dies out ends without waiting for the quiet period, and one without a winner has none.
    return this.#done[index] || this.#hasDiedOut || !hasWinner(this.#truth)
      ? undefined
      : "is not done";
  }

  get #maySplit(): boolean {
    const { graph, crashes, robots } = this.#truth;
    return graph !== undefined && (crashes?.survivors ?? robots) < robots;
  }

  #isCutOff({ index, known }: RobotView, views: readonly (RobotView | undefined)[]): boolean {
    return (
      this.#maySplit &&
      !this.#truth.graph!.neighbors(index).some((other) => views[other]?.known.exceeds(known))
    );
  }
}
