/**
 * Checks that no inbox exceeds its capacity.
 *
 * @module
 */
import type { Checker, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

export class BoundedInbox extends Findings implements Checker {
  readonly #inboxMax: number;

  constructor({ inboxMax }: GroundTruth) {
    super("bounded_inbox");
    this.#inboxMax = inboxMax;
  }

  queued(robot: number, backlog: number, atMs: number): void {
    if (backlog <= this.#inboxMax) return;
    const requirement = `${robotName(robot)}'s inbox must hold at most ${this.#inboxMax} messages`;
    this.report(atMs, robot, `${requirement}, got ${backlog}`);
  }
}
