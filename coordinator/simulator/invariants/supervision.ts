/**
 * Supervision: a robot that dies restarts, soon once all faults have ended, and has one incarnation
 * at a time. Messages that cannot be decoded change nothing.
 *
 * @module
 */
import type { AnyMessage, Checker, RobotView, Truth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { counted, listed } from "../../../robots/engine/format.ts";

/** How long a robot may stay away after the last fault: a restart waits 5 s at most, a host some more. */
export const BACK_MS_MAX = 10_000;

export class Supervision extends Findings implements Checker {
  readonly #generations: Uint8Array;
  /** Since when each robot has been down. */
  readonly #awayMs: Float64Array;
  readonly #counts: Int32Array;
  #healedMs: number | undefined;

  constructor({ robots }: Truth) {
    super("supervision");
    this.#generations = new Uint8Array(robots);
    this.#awayMs = new Float64Array(robots);
    this.#counts = new Int32Array(robots);
  }

  generationStarted({ index, known }: RobotView, atMs: number): void {
    const name = robotName(index);
    if (this.#generations[index]) {
      this.report(atMs, index, `${name} must live one life at a time: began another`);
    }
    const awayMs = this.#healedMs === undefined ? 0 : atMs - this.#missedSince(index);
    if (awayMs > BACK_MS_MAX) {
      const what = `${name} must be back ${BACK_MS_MAX} ms after all faults: was after ${awayMs} ms`;
      this.report(atMs, index, what);
    }
    this.#generations[index] = 1;
    this.#counts[index] = known.count;
  }

  generationEnded({ index }: RobotView, _panicked: boolean, atMs: number): void {
    this.#generations[index] = 0;
    this.#awayMs[index] = atMs;
  }

  received(robot: RobotView, message: AnyMessage): void {
    if (message.update !== undefined) this.#counts[robot.index] = robot.known.count;
  }

  refused({ index, known }: RobotView, atMs: number): void {
    const before = this.#counts[index]!;
    if (known.count === before) return;
    const what = `${robotName(index)} must not change by bytes that it refuses: knew ${counted(before, "word")}, knows ${known.count}`;
    this.report(atMs, index, what);
  }

  healed(atMs: number): void {
    this.#healedMs = atMs;
  }

  ended(_robots: readonly RobotView[], atMs: number): void {
    const away = [...this.#generations.keys()].filter((index) => !this.#generations[index]);
    if (away.length === 0) return;
    const names = away.map(
      (index) => `${robotName(index)} for ${atMs - this.#missedSince(index)} ms`,
    );
    const what = `every robot must be back in the end: away ${listed(names)}`;
    this.report(atMs, away.length === 1 ? away[0]! : -1, what);
  }

  /** Since when the robot could have restarted. */
  #missedSince(index: number): number {
    const awayMs = this.#awayMs[index]!;
    return this.#healedMs === undefined || awayMs > this.#healedMs ? awayMs : this.#healedMs;
  }
}
