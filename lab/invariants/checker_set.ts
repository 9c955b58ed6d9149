/**
 * Dispatches the steps of a run to checkers and collects their violations.
 *
 * @module
 */
import type { Violation } from "../../lib/simulation/outcome.ts";
import type { Checker, ClaimResult, RobotView, SecretMessage } from "./checker.ts";

/** Maximum number of violations reported per run. */
export const VIOLATIONS_MAX = 16;

type Hook = Exclude<keyof Checker, "name" | "violations">;

type With<H extends Hook> = Checker & Required<Pick<Checker, H>>;

/**
 * Calls each hook on every checker, in order. For the most frequently called hooks, the loop is
 * unrolled to keep each call site monomorphic, which doubles the speed.
 */
export class CheckerSet implements Required<Omit<Checker, "name">> {
  readonly #checkers: readonly Checker[];
  readonly #lists: readonly (readonly Violation[])[];
  /** Number of violations already copied from each checker to {@linkcode violations}. */
  readonly #copiedCounts: number[];
  readonly #violations: Violation[] = [];
  readonly #ticking: readonly With<"ticking">[];
  readonly #ticked: readonly With<"ticked">[];
  readonly #receiving: readonly With<"receiving">[];
  readonly #received: readonly With<"received">[];
  readonly #sent: readonly With<"sent">[];

  /** @param checkers Each checker must append to its `violations` array and never replace it. */
  constructor(checkers: readonly Checker[]) {
    this.#checkers = checkers;
    this.#lists = checkers.map(({ violations }) => violations);
    this.#copiedCounts = checkers.map(() => 0);
    this.#ticking = withHook(checkers, "ticking");
    this.#ticked = withHook(checkers, "ticked");
    this.#receiving = withHook(checkers, "receiving");
    this.#received = withHook(checkers, "received");
    this.#sent = withHook(checkers, "sent");
  }

  /**
   * Whether any checker has reported a violation. This is cheap enough to read after every event.
   */
  get failed(): boolean {
    for (let i = 0; i < this.#lists.length; i++) if (this.#lists[i]!.length > 0) return true;
    return false;
  }

  /** The first {@linkcode VIOLATIONS_MAX} violations, in chronological order. */
  get violations(): readonly Violation[] {
    const fresh: Violation[] = [];
    for (const [i, list] of this.#lists.entries()) {
      fresh.push(...list.slice(this.#copiedCounts[i]));
      this.#copiedCounts[i] = list.length;
    }
    fresh.sort((a, b) => a.atMs - b.atMs);
    this.#violations.push(...fresh.slice(0, VIOLATIONS_MAX - this.#violations.length));
    return this.#violations;
  }

  generationStarted(robot: RobotView, atMs: number): void {
    for (const checker of this.#checkers) checker.generationStarted?.(robot, atMs);
  }

  generationEnded(robot: RobotView, panicked: boolean, atMs: number): void {
    for (const checker of this.#checkers) checker.generationEnded?.(robot, panicked, atMs);
  }

  heldDown(robot: number, untilMs: number): void {
    for (const checker of this.#checkers) checker.heldDown?.(robot, untilMs);
  }

  ticking(robot: RobotView, atMs: number): void {
    const all = this.#ticking;
    all[0]?.ticking(robot, atMs);
    all[1]?.ticking(robot, atMs);
    all[2]?.ticking(robot, atMs);
    for (let i = 3; i < all.length; i++) all[i]!.ticking(robot, atMs);
  }

  ticked(robot: RobotView, atMs: number): void {
    const all = this.#ticked;
    all[0]?.ticked(robot, atMs);
    all[1]?.ticked(robot, atMs);
    all[2]?.ticked(robot, atMs);
    for (let i = 3; i < all.length; i++) all[i]!.ticked(robot, atMs);
  }

  receiving(robot: RobotView, message: SecretMessage, atMs: number): void {
    const all = this.#receiving;
    all[0]?.receiving(robot, message, atMs);
    all[1]?.receiving(robot, message, atMs);
    all[2]?.receiving(robot, message, atMs);
    all[3]?.receiving(robot, message, atMs);
    for (let i = 4; i < all.length; i++) all[i]!.receiving(robot, message, atMs);
  }

  received(robot: RobotView, message: SecretMessage, atMs: number): void {
    const all = this.#received;
    all[0]?.received(robot, message, atMs);
    all[1]?.received(robot, message, atMs);
    all[2]?.received(robot, message, atMs);
    all[3]?.received(robot, message, atMs);
    all[4]?.received(robot, message, atMs);
    all[5]?.received(robot, message, atMs);
    all[6]?.received(robot, message, atMs);
    for (let i = 7; i < all.length; i++) all[i]!.received(robot, message, atMs);
  }

  sent(robot: RobotView, to: number, message: SecretMessage, atMs: number): void {
    const all = this.#sent;
    all[0]?.sent(robot, to, message, atMs);
    all[1]?.sent(robot, to, message, atMs);
    all[2]?.sent(robot, to, message, atMs);
    all[3]?.sent(robot, to, message, atMs);
    for (let i = 4; i < all.length; i++) all[i]!.sent(robot, to, message, atMs);
  }

  refused(robot: RobotView, atMs: number): void {
    for (const checker of this.#checkers) checker.refused?.(robot, atMs);
  }

  queued(robot: number, backlog: number, atMs: number): void {
    for (const checker of this.#checkers) checker.queued?.(robot, backlog, atMs);
  }

  done(robot: RobotView, atMs: number): void {
    for (const checker of this.#checkers) checker.done?.(robot, atMs);
  }

  claimed(robot: RobotView, result: ClaimResult, atMs: number): void {
    for (const checker of this.#checkers) checker.claimed?.(robot, result, atMs);
  }

  wrote(robot: RobotView, bytes: Uint8Array, atMs: number): void {
    for (const checker of this.#checkers) checker.wrote?.(robot, bytes, atMs);
  }

  forgot(robot: number, atMs: number): void {
    for (const checker of this.#checkers) checker.forgot?.(robot, atMs);
  }

  storeForgot(atMs: number): void {
    for (const checker of this.#checkers) checker.storeForgot?.(atMs);
  }

  healed(atMs: number): void {
    for (const checker of this.#checkers) checker.healed?.(atMs);
  }

  diedOut(): void {
    for (const checker of this.#checkers) checker.diedOut?.();
  }

  ended(robots: readonly RobotView[], atMs: number): void {
    for (const checker of this.#checkers) checker.ended?.(robots, atMs);
  }
}

function withHook<H extends Hook>(checkers: readonly Checker[], hook: H): readonly With<H>[] {
  return checkers.filter((checker): checker is With<H> => checker[hook] !== undefined);
}
