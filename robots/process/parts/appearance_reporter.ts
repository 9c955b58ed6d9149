/**
 * The part that reports how the protocol's `show` draws the robot. It needs a process with one robot.
 *
 * @module
 */
import { type Appearance, isSameAppearance } from "../../../lib/gossip/appearance.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import type { GroupContext } from "../context.ts";
import type { GroupMembers } from "../group_members.ts";
import type { Part } from "../part.ts";

/** An unchanged appearance is repeated this often, because Redis trims the events of a long run. */
const REPEAT_MS = 2000;

export class AppearanceReporter implements Part {
  readonly #context: GroupContext;
  readonly #members: GroupMembers;
  /** The time of the robot's latest input, until its appearance after that input has been taken. */
  #inputAtMs: number | undefined;
  #reported: Appearance | undefined;
  #reportedAtMs = -Infinity;

  constructor(context: GroupContext, members: GroupMembers) {
    this.#context = context;
    this.#members = members;
  }

  onGossipStarted(): void {
    this.#inputAtMs = monotonicNowMs();
    this.#report();
  }

  /** Takes the appearance once the input has been handled, which is at the latest before the next. */
  beforeChange(): void {
    this.#report();
    this.#inputAtMs = monotonicNowMs();
    queueMicrotask(() => this.#report());
  }

  #report(): void {
    const atMs = this.#inputAtMs;
    if (atMs === undefined) return;
    this.#inputAtMs = undefined;
    const appearance = this.#members.robots[0]!.show();
    if (appearance === undefined) return;
    const isDue = atMs >= this.#reportedAtMs + REPEAT_MS;
    if (!isDue && isSameAppearance(this.#reported!, appearance)) return;
    this.#reported = appearance;
    this.#reportedAtMs = atMs;
    this.#context.reporter.recordAppearance(atMs - this.#context.run.startedAtMs, appearance);
  }
}
