/**
 * Lamport order: what a robot sends is stamped above everything that it has sent or received before
 * in the same life, so that stamps respect cause and effect.
 *
 * @module
 */
import type { AnyMessage, Checker, RobotView, Truth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";

/** Stamps are unsigned 32-bit integers on the wire; a clock that has come here stands still. */
const STAMP_MAX = 0xffff_ffff;

export class LamportOrder extends Findings implements Checker {
  /** The highest stamp that each robot has sent or received in its present life. */
  readonly #highest: Uint32Array;

  constructor({ robots }: Truth) {
    super("lamport_order");
    this.#highest = new Uint32Array(robots);
  }

  generationStarted(robot: RobotView): void {
    this.#highest[robot.index] = 0;
  }

  receiving(robot: RobotView, message: AnyMessage): void {
    const stamp = message.lamport;
    if (stamp > this.#highest[robot.index]!) this.#highest[robot.index] = stamp;
  }

  sent(robot: RobotView, _to: number, message: AnyMessage, atMs: number): void {
    const { index } = robot;
    const stamp = message.lamport;
    const highest = this.#highest[index]!;
    if (!(stamp > highest) && !(stamp === STAMP_MAX && highest === STAMP_MAX)) {
      this.report(
        atMs,
        index,
        `${robotName(index)} must stamp what it sends above ${highest}, which it has sent or received: stamped it ${stamp}`,
      );
    }
    this.#highest[index] = stamp;
  }
}
