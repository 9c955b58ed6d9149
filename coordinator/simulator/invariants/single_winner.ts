/**
 * Checks three properties: at most one robot wins unless the store loses the winner key; only a
 * robot that has claimed the key writes the output file, at most once per start; and the file is
 * eventually written.
 *
 * @module
 */
import type { Checker, ClaimResult, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../../robots/engine/ids.ts";
import { formatList, times } from "../../../robots/engine/format.ts";

const NEVER = -1;

export class SingleWinner extends Findings implements Checker {
  /** Per-robot flags that describe the robot's state since it last started. */
  readonly #alive: Uint8Array;
  readonly #done: Uint8Array;
  readonly #holdsClaim: Uint8Array;
  readonly #wrote: Uint8Array;
  /**
   * For each robot, the earliest epoch in which the store could have processed its pending claim of
   * the winner key. A new epoch begins whenever the store loses the key, so a delayed reply may
   * belong to an earlier epoch.
   */
  readonly #earliest: Int32Array;
  /**
   * For each robot, the earliest epoch in which its latest successful claim of the winner key could
   * have been processed.
   */
  readonly #won: Int32Array;
  #epoch = 0;
  #files = 0;
  #healed = false;

  constructor({ robots }: GroundTruth) {
    super("single_winner");
    this.#alive = new Uint8Array(robots);
    this.#done = new Uint8Array(robots);
    this.#holdsClaim = new Uint8Array(robots);
    this.#wrote = new Uint8Array(robots);
    this.#earliest = new Int32Array(robots);
    this.#won = new Int32Array(robots).fill(NEVER);
  }

  generationStarted({ index }: RobotView): void {
    this.#alive[index] = 1;
    this.#done[index] = 0;
    this.#holdsClaim[index] = 0;
    this.#wrote[index] = 0;
  }

  generationEnded({ index }: RobotView): void {
    this.#alive[index] = 0;
  }

  done({ index }: RobotView): void {
    this.#done[index] = 1;
    this.#earliest[index] = this.#epoch;
  }

  claimed({ index }: RobotView, result: ClaimResult, atMs: number): void {
    const earliest = this.#earliest[index]!;
    this.#earliest[index] = this.#epoch;
    this.#holdsClaim[index] = result === "lost" ? 0 : 1;
    if (result === "lost") return;
    if (earliest > this.#won[index]!) this.#won[index] = earliest;
    this.#countWinners(index, earliest, atMs);
  }

  wrote({ index }: RobotView, _bytes: Uint8Array, atMs: number): void {
    this.#files += 1;
    const name = robotName(index);
    if (!this.#holdsClaim[index]) {
      const problem = `${name} wrote the file without a valid claim`;
      this.report(atMs, index, problem);
    }
    if (this.#wrote[index]) {
      this.report(atMs, index, `${name} wrote the file twice in one generation`);
    }
    this.#wrote[index] = 1;
  }

  storeForgot(): void {
    this.#epoch += 1;
  }

  healed(): void {
    this.#healed = true;
  }

  ended(_robots: readonly RobotView[], atMs: number): void {
    const all = this.#done.every((done, index) => done === 1 && this.#alive[index] === 1);
    if (!this.#healed || !all || this.#files > 0) return;
    this.report(atMs, -1, "every robot is done, but none wrote the file");
  }

  /**
   * Checks that at most k robots have won within the last k epochs. An epoch lasts until the store
   * loses the winner key, so it has at most one winner.
   */
  #countWinners(index: number, earliest: number, atMs: number): void {
    for (let first = earliest; first >= 0; first--) {
      const epochs = this.#epoch - first + 1;
      let winners = 0;
      for (const won of this.#won) if (won >= first) winners += 1;
      if (winners <= epochs) continue;
      const names = [...this.#won.keys()].filter((robot) => this.#won[robot]! >= first);
      const limit = epochs === 1 ? "one robot" : `${epochs} robots`;
      const losses = epochs - 1;
      const span =
        losses === 0
          ? "unless the winner key is lost"
          : `when the winner key is lost ${times(losses)}`;
      const problem = `at most ${limit} may win ${span}, but ${formatList(names.map(robotName))} won`;
      return this.report(atMs, index, problem);
    }
  }
}
