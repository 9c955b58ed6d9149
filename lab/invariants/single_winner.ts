/**
 * Checks that at most one survivor wins, unless the store loses the winner key. A robot may write
 * the output file only if it holds that key, and may not write it again without restarting. The
 * file must eventually be written.
 *
 * @module
 */
import {
  type Checker,
  type ClaimResult,
  type RobotView,
  type GroundTruth,
  survivorsOf,
} from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";
import { formatList, times } from "../../lib/format.ts";

const NEVER = -1;

export class SingleWinner extends Findings implements Checker {
  /** Per-robot flag, set to 1 while the robot is running. */
  readonly #alive: Uint8Array;
  /** Per-robot flag, set to 1 if the robot has reported "done" since it last started. */
  readonly #done: Uint8Array;
  readonly #holdsClaim: Uint8Array;
  readonly #wrote: Uint8Array;
  /**
   * Earliest possible epoch of each robot's pending claim on the winner key. A new epoch begins
   * whenever the store loses the key, which can happen while a claim is in flight.
   */
  readonly #claimEpochs: Int32Array;
  /**
   * Lower bound on the epoch of each robot's latest win. A new epoch begins whenever the store
   * loses the winner key.
   */
  readonly #winEpochs: Int32Array;
  #epoch = 0;
  #files = 0;
  #healed = false;
  readonly #truth: GroundTruth;

  constructor(truth: GroundTruth) {
    super("single_winner");
    const { robots } = truth;
    this.#truth = truth;
    this.#alive = new Uint8Array(robots);
    this.#done = new Uint8Array(robots);
    this.#holdsClaim = new Uint8Array(robots);
    this.#wrote = new Uint8Array(robots);
    this.#claimEpochs = new Int32Array(robots);
    this.#winEpochs = new Int32Array(robots).fill(NEVER);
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
    this.#claimEpochs[index] = this.#epoch;
  }

  claimed({ index }: RobotView, result: ClaimResult, atMs: number): void {
    const earliest = this.#claimEpochs[index]!;
    this.#claimEpochs[index] = this.#epoch;
    this.#holdsClaim[index] = result === "lost" ? 0 : 1;
    if (result === "lost") return;
    if (this.#truth.crashes?.survives(index) === false)
      this.report(atMs, index, `${robotName(index)} won, but does not survive`);
    if (earliest > this.#winEpochs[index]!) this.#winEpochs[index] = earliest;
    this.#checkWinnerCount(index, earliest, atMs);
  }

  wrote({ index }: RobotView, _bytes: Uint8Array, atMs: number): void {
    this.#files += 1;
    const name = robotName(index);
    if (!this.#holdsClaim[index]) {
      const problem = `${name} wrote the file without holding the winner key`;
      this.report(atMs, index, problem);
    }
    if (this.#wrote[index]) {
      this.report(atMs, index, `${name} wrote the file twice without restarting`);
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
    const all = survivorsOf(this.#truth).every((index) => this.#done[index] && this.#alive[index]);
    if (!this.#healed || !all || this.#files > 0) return;
    this.report(atMs, -1, "every robot is done, but none wrote the file");
  }

  /**
   * Checks that there are not too many winners. Each time the store loses the winner key, a new
   * epoch begins and one more robot may win. The last k epochs can therefore have at most k
   * winners.
   */
  #checkWinnerCount(index: number, earliest: number, atMs: number): void {
    for (let first = earliest; first >= 0; first--) {
      const epochs = this.#epoch - first + 1;
      let winners = 0;
      for (const won of this.#winEpochs) if (won >= first) winners += 1;
      if (winners <= epochs) continue;
      const names = [...this.#winEpochs.keys()].filter((robot) => this.#winEpochs[robot]! >= first);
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
