/**
 * Bounded inbox: what waits for a robot never grows beyond its limit.
 *
 * @module
 */
import type { Checker, Truth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";

export class BoundedInbox extends Findings implements Checker {
  readonly #inboxMax: number;

  constructor({ inboxMax }: Truth) {
    super("bounded_inbox");
    this.#inboxMax = inboxMax;
  }

  queued(robot: number, backlog: number, atMs: number): void {
    if (backlog <= this.#inboxMax) return;
    const most = `at most ${this.#inboxMax} messages may wait for ${robotName(robot)}`;
    this.report(atMs, robot, `${most}: ${backlog} do`);
  }
}
