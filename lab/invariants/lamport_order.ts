/**
 * Checks that Lamport timestamps follow causal order. The timestamp of an outgoing message must
 * exceed every timestamp that its sender has sent or received since it last started.
 *
 * @module
 */
import type { SecretMessage, Checker, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

/**
 * Maximum Lamport timestamp. Timestamps are sent as unsigned 32-bit integers, so the clock stops
 * increasing at this value.
 */
const STAMP_MAX = 0xffff_ffff;

export class LamportOrder extends Findings implements Checker {
  /** Highest Lamport timestamp that each robot has sent or received since it last started. */
  readonly #highest: Uint32Array;

  constructor({ robots }: GroundTruth) {
    super("lamport_order");
    this.#highest = new Uint32Array(robots);
  }

  generationStarted(robot: RobotView): void {
    this.#highest[robot.index] = 0;
  }

  receiving(robot: RobotView, message: SecretMessage): void {
    const stamp = message.lamport;
    if (stamp > this.#highest[robot.index]!) this.#highest[robot.index] = stamp;
  }

  sent(robot: RobotView, _to: number, message: SecretMessage, atMs: number): void {
    const { index } = robot;
    const stamp = message.lamport;
    const highest = this.#highest[index]!;
    if (!(stamp > highest) && !(stamp === STAMP_MAX && highest === STAMP_MAX)) {
      this.report(
        atMs,
        index,
        `${robotName(index)} must send a Lamport timestamp greater than ${highest}, got ${stamp}`,
      );
    }
    this.#highest[index] = stamp;
  }
}
