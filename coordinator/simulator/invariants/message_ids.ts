/**
 * Message ids: a robot names its messages after itself, its life and their place in it, without a
 * gap, and each life has a higher number than the last. So an id is never used twice.
 *
 * @module
 */
import type { RobotId } from "../../../robots/engine/ids.ts";
import type { AnyMessage, Checker, RobotView, Truth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";

export class MessageIds extends Findings implements Checker {
  readonly #robots: number;
  readonly #ids: (RobotId | undefined)[];
  /** The number of each robot's present or last life; 0 before the first. */
  readonly #generations: Int32Array;
  /** Messages sent in that incarnation. */
  readonly #seqs: Int32Array;

  constructor({ robots }: Truth) {
    super("message_ids");
    this.#robots = robots;
    this.#ids = Array.from({ length: robots });
    this.#generations = new Int32Array(robots);
    this.#seqs = new Int32Array(robots);
  }

  generationStarted(robot: RobotView, atMs: number): void {
    const { index, generation, id } = robot;
    const last = this.#generations[index]!;
    if (generation <= last) {
      const what = `${robotName(index)} must count its lives upwards: life ${generation} follows life ${last}`;
      this.report(atMs, index, what);
    }
    this.#ids[index] = id;
    this.#generations[index] = generation;
    this.#seqs[index] = 0;
  }

  sent(robot: RobotView, to: number, message: AnyMessage, atMs: number): void {
    const { index } = robot;
    const seq = this.#seqs[index]! + 1;
    const right =
      message.seq === seq &&
      message.generation === this.#generations[index] &&
      message.from === this.#ids[index] &&
      to !== index &&
      to >= 0 &&
      to < this.#robots;
    this.#seqs[index] = message.seq;
    if (!right) this.report(atMs, index, this.#wrong(robot, to, message, seq));
  }

  #wrong(robot: RobotView, to: number, message: AnyMessage, seq: number): string {
    const { index, id } = robot;
    const name = robotName(index);
    if (to === index) return `${name} must not send to itself: message ${message.seq} does`;
    if (!(to >= 0 && to < this.#robots)) {
      return `${name} must send to robots 1 to ${this.#robots}: sent to ${to + 1}`;
    }
    const due = `${id}-${this.#generations[index]}-${seq}`;
    return `${name} must name its next message ${due}: named it ${message.from}-${message.generation}-${message.seq}`;
  }
}
