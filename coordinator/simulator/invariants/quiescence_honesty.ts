/**
 * Counts how often a robot reported "done" while another one still lacked a word. This is no
 * violation, because quiescence is a heuristic. It is a violation if the robot itself lacks a word.
 *
 * @module
 */
import type { AnyMessage, Checker, RobotView, Truth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { counted } from "../../../robots/engine/format.ts";

export class QuiescenceHonesty extends Findings implements Checker {
  readonly #words: number;
  /** Words that each robot knows; while it does not live, those of its share. */
  readonly #counts: Int32Array;
  /** Words of each share; -1 while it is unknown. */
  readonly #shares: Int32Array;
  #lacking: number;
  #doneCount = 0;
  #earlyCount = 0;

  constructor({ robots, words }: Truth) {
    super("quiescence_honesty");
    this.#words = words.length;
    this.#counts = new Int32Array(robots);
    this.#shares = new Int32Array(robots).fill(-1);
    this.#lacking = words.length > 0 ? robots : 0;
  }

  /** Reports of "done", over all incarnations. */
  get doneCount(): number {
    return this.#doneCount;
  }

  /** How often of these another robot, living or dead, still lacked a word. */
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

  received(robot: RobotView, message: AnyMessage): void {
    if (message.update !== undefined) this.#set(robot.index, robot.known.count);
  }

  done({ index, known }: RobotView, atMs: number): void {
    const lacking = this.#words - known.count;
    this.#doneCount += 1;
    if (this.#lacking > (lacking > 0 ? 1 : 0)) this.#earlyCount += 1;
    if (lacking === 0) return;
    const what = `${robotName(index)} must not say that it is done while it lacks ${counted(lacking, "word")}: says so`;
    this.report(atMs, index, what);
  }

  forgot(robot: number): void {
    this.#shares[robot] = 0;
  }

  #set(robot: number, count: number): void {
    const before = this.#counts[robot]!;
    this.#counts[robot] = count;
    if (before === this.#words) this.#lacking += 1;
    if (count === this.#words) this.#lacking -= 1;
  }
}
