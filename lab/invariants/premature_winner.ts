/**
 * Checks that robots report "done" at the right time. A robot is ready once it knows the whole
 * secret and has learned nothing new for `quietMs` on its local clock (the quiet period). It must
 * report on the first tick at which it is ready, and must not report again unless it restarts. It
 * may try to set the winner key only after reporting.
 *
 * @module
 */
import type { SecretMessage, Checker, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";
import { pluralize } from "../../lib/format.ts";

export class PrematureWinner extends Findings implements Checker {
  readonly #words: number;
  readonly #quietMs: number;
  readonly #counts: Int32Array;
  /**
   * Start of each robot's quiet period, on its local clock. A robot is quiet while it learns no new
   * words.
   */
  readonly #quietSinceMs: Float64Array;
  readonly #done: Uint8Array;

  constructor({ robots, words, quietMs }: GroundTruth) {
    super("premature_winner");
    this.#words = words.length;
    this.#quietMs = quietMs;
    this.#counts = new Int32Array(robots);
    this.#quietSinceMs = new Float64Array(robots);
    this.#done = new Uint8Array(robots);
  }

  generationStarted(robot: RobotView): void {
    const { index } = robot;
    this.#done[index] = 0;
    this.#counts[index] = robot.known.count;
    this.#quietSinceMs[index] = robot.clockMs;
  }

  ticking(robot: RobotView): void {
    const { index } = robot;
    if (this.#done[index] || this.#counts[index]! < this.#words) return;
    const { clockMs } = robot;
    // If the clock jumps back to before the quiet period began, restart the period. Otherwise, the
    // robot would have to wait for the clock to catch up.
    if (clockMs < this.#quietSinceMs[index]!) this.#quietSinceMs[index] = clockMs;
  }

  ticked(robot: RobotView, atMs: number): void {
    const { index } = robot;
    if (this.#done[index] || this.#counts[index]! < this.#words) return;
    const quietMs = robot.clockMs - this.#quietSinceMs[index]!;
    if (quietMs < this.#quietMs) return;
    const problem = `${robotName(index)} knows every word and must report done after ${this.#quietMs} ms without new words, but has not done so after ${quietMs} ms`;
    this.report(atMs, index, problem);
  }

  received(robot: RobotView, message: SecretMessage): void {
    if (message.update === undefined) return;
    const { index } = robot;
    const { count } = robot.known;
    if (count === this.#counts[index]) return;
    this.#counts[index] = count;
    this.#quietSinceMs[index] = robot.clockMs;
  }

  done(robot: RobotView, atMs: number): void {
    const { index } = robot;
    const name = robotName(index);
    if (this.#done[index]) {
      this.report(atMs, index, `${name} reported done twice without restarting`);
    }
    this.#done[index] = 1;
    const missingCount = this.#words - robot.known.count;
    const quietMs = robot.clockMs - this.#quietSinceMs[index]!;
    if (missingCount > 0) {
      const problem = `${name} reported done while missing ${missingCount} of ${pluralize(this.#words, "word")}`;
      this.report(atMs, index, problem);
    } else if (quietMs < this.#quietMs) {
      const problem = `${name} must wait ${this.#quietMs} ms after its last new word before reporting done, but waited ${quietMs} ms`;
      this.report(atMs, index, problem);
    }
  }

  claimed({ index }: RobotView, _result: string, atMs: number): void {
    if (this.#done[index]) return;
    const problem = `${robotName(index)} claimed the winner key before reporting done in this generation`;
    this.report(atMs, index, problem);
  }
}
