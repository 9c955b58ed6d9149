/**
 * Checks that message IDs are unique. An ID has three parts: the sender's ID, the sender's
 * generation (which increases on every restart), and a consecutive sequence number.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { SecretMessage, Checker, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

export class MessageIds extends Findings implements Checker {
  readonly #robots: number;
  readonly #ids: (RobotId | undefined)[];
  /** Latest generation of each robot; 0 before its first start. */
  readonly #generations: Int32Array;
  /** Number of messages each robot has sent since it last started. */
  readonly #seqs: Int32Array;

  constructor({ robots }: GroundTruth) {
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
      const problem = `${robotName(index)} must increase its generation on restart, but it went from ${last} to ${generation}`;
      this.report(atMs, index, problem);
    }
    this.#ids[index] = id;
    this.#generations[index] = generation;
    this.#seqs[index] = 0;
  }

  sent(robot: RobotView, to: number, message: SecretMessage, atMs: number): void {
    const { index } = robot;
    const seq = this.#seqs[index]! + 1;
    const isValid =
      message.seq === seq &&
      message.generation === this.#generations[index] &&
      message.from === this.#ids[index] &&
      to !== index &&
      to >= 0 &&
      to < this.#robots;
    this.#seqs[index] = message.seq;
    if (!isValid) this.report(atMs, index, this.#describeProblem(robot, to, message, seq));
  }

  #describeProblem(robot: RobotView, to: number, message: SecretMessage, seq: number): string {
    const { index, id } = robot;
    const name = robotName(index);
    if (to === index) return `${name} sent message ${message.seq} to itself`;
    if (!(to >= 0 && to < this.#robots)) {
      return `${name} must send only to robots 1 through ${this.#robots}, but sent to robot ${to + 1}`;
    }
    const expected = `${id}-${this.#generations[index]}-${seq}`;
    return `${name} must use message ID ${expected} next, got ${message.from}-${message.generation}-${message.seq}`;
  }
}
