/**
 * Checks that a robot knows the whole secret when it reports "done". Other robots may still be
 * missing words at that point, because a robot can only guess that gossip has finished. Such early
 * reports are counted but are not violations.
 *
 * @module
 */
import type { SecretMessage, Checker, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";
import { pluralize } from "../../lib/format.ts";

export class QuiescenceHonesty extends Findings implements Checker {
  readonly #words: number;
  /**
   * Number of words each robot knows. For a crashed robot, this is the number of words it will
   * restart with.
   */
  readonly #counts: Int32Array;
  /** Number of words each robot starts with, or -1 if not known yet. */
  readonly #shares: Int32Array;
  readonly #crashes: GroundTruth["crashes"];
  #incompleteCount: number;
  #doneCount = 0;
  #earlyCount = 0;

  constructor({ robots, words, crashes }: GroundTruth) {
    super("quiescence_honesty");
    this.#words = words.length;
    this.#counts = new Int32Array(robots);
    this.#shares = new Int32Array(robots).fill(-1);
    this.#crashes = crashes;
    this.#incompleteCount = words.length > 0 ? (crashes?.survivors ?? robots) : 0;
  }

  /** Total number of times a robot reported "done", including repeated reports after restarts. */
  get doneCount(): number {
    return this.#doneCount;
  }

  /**
   * Number of times a robot reported "done" while another robot (running or crashed) was missing a
   * word.
   */
  get earlyCount(): number {
    return this.#earlyCount;
  }

  generationStarted({ index, known }: RobotView): void {
    if (this.#shares[index]! < 0) this.#shares[index] = known.count;
    this.#set(index, known.count);
  }

  generationEnded({ index }: RobotView): void {
    this.#set(index, this.#shares[index]!);
  }

  received(robot: RobotView, message: SecretMessage): void {
    if (message.update !== undefined) this.#set(robot.index, robot.known.count);
  }

  done({ index, known }: RobotView, atMs: number): void {
    const missingCount = this.#words - known.count;
    this.#doneCount += 1;
    if (this.#incompleteCount > (missingCount > 0 ? 1 : 0)) this.#earlyCount += 1;
    if (missingCount === 0) return;
    const problem = `${robotName(index)} reported done while missing ${pluralize(missingCount, "word")}`;
    this.report(atMs, index, problem);
  }

  forgot(robot: number): void {
    this.#shares[robot] = 0;
  }

  #set(robot: number, count: number): void {
    if (this.#crashes?.survives(robot) === false) return;
    const before = this.#counts[robot]!;
    this.#counts[robot] = count;
    if (before === this.#words) this.#incompleteCount += 1;
    if (count === this.#words) this.#incompleteCount -= 1;
  }
}
