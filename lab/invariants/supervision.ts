/**
 * Checks that crashed robots restart soon after faults end, that no two instances of a robot run at
 * the same time, and that undecodable messages do not change a robot's state.
 *
 * @module
 */
import {
  type SecretMessage,
  type Checker,
  type RobotView,
  type GroundTruth,
  survivorsOf,
} from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";
import { pluralize, formatList } from "../../lib/format.ts";

/**
 * Restart deadline, measured from the end of the faults. Covers up to 5 s of backoff plus a safety
 * margin.
 */
export const RESTART_TIMEOUT_MS = 10_000;

export class Supervision extends Findings implements Checker {
  readonly #alive: Uint8Array;
  /** Time of each robot's last crash or, if the observer has ordered it, of the end of that fault. */
  readonly #downSinceMs: Float64Array;
  readonly #counts: Int32Array;
  #healedMs: number | undefined;
  readonly #truth: GroundTruth;

  constructor(truth: GroundTruth) {
    super("supervision");
    const { robots } = truth;
    this.#truth = truth;
    this.#alive = new Uint8Array(robots);
    this.#downSinceMs = new Float64Array(robots);
    this.#counts = new Int32Array(robots);
  }

  generationStarted({ index, known }: RobotView, atMs: number): void {
    const name = robotName(index);
    if (this.#alive[index]) {
      this.report(atMs, index, `${name} started while its previous generation was still running`);
    }
    if (atMs > (this.#truth.crashes?.timeMs(index) ?? Infinity))
      this.report(atMs, index, `${name} started after it had crashed for good`);
    const downMs = this.#healedMs === undefined ? 0 : atMs - this.#restartableSinceMs(index);
    if (downMs > RESTART_TIMEOUT_MS) {
      const problem = `${name} must restart within ${RESTART_TIMEOUT_MS} ms after faults end, but took ${downMs} ms`;
      this.report(atMs, index, problem);
    }
    this.#alive[index] = 1;
    this.#counts[index] = known.count;
  }

  generationEnded({ index }: RobotView, _panicked: boolean, atMs: number): void {
    this.#alive[index] = 0;
    this.#downSinceMs[index] = atMs;
  }

  heldDown(robot: number, untilMs: number): void {
    this.#downSinceMs[robot] = untilMs;
  }

  received(robot: RobotView, message: SecretMessage): void {
    if (message.update !== undefined) this.#counts[robot.index] = robot.known.count;
  }

  refused({ index, known }: RobotView, atMs: number): void {
    const before = this.#counts[index]!;
    if (known.count === before) return;
    const problem = `${robotName(index)} rejected a message, but its state changed from ${pluralize(before, "word")} to ${known.count}`;
    this.report(atMs, index, problem);
  }

  healed(atMs: number): void {
    this.#healedMs = atMs;
  }

  ended(_robots: readonly RobotView[], atMs: number): void {
    const down = survivorsOf(this.#truth).filter(
      (index) => !this.#alive[index] && this.#downSinceMs[index]! <= atMs,
    );
    if (down.length === 0) return;
    const names = down.map(
      (index) => `${robotName(index)} down for ${atMs - this.#restartableSinceMs(index)} ms`,
    );
    const problem = `every robot must be running when the run ends: ${formatList(names)}`;
    this.report(atMs, down.length === 1 ? down[0]! : -1, problem);
  }

  /**
   * Returns the time of the robot's last crash or the time at which faults ended, whichever is
   * later.
   */
  #restartableSinceMs(index: number): number {
    const downMs = this.#downSinceMs[index]!;
    return this.#healedMs === undefined || downMs > this.#healedMs ? downMs : this.#healedMs;
  }
}
