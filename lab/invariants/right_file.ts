/**
 * Checks that the output file contains exactly the secret, and that a robot writes the file only
 * after reporting "done".
 *
 * @module
 */
import type { Checker, RobotView, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

export class RightFile extends Findings implements Checker {
  readonly #words: readonly Uint8Array[];
  /** Per-robot flag, set to 1 if the robot has reported "done" since it last started. */
  readonly #done: Uint8Array;

  constructor({ robots, words }: GroundTruth) {
    super("right_file");
    this.#words = words;
    this.#done = new Uint8Array(robots);
  }

  generationStarted({ index }: RobotView): void {
    this.#done[index] = 0;
  }

  done({ index }: RobotView): void {
    this.#done[index] = 1;
  }

  wrote({ index }: RobotView, bytes: Uint8Array, atMs: number): void {
    const name = robotName(index);
    if (!this.#done[index]) {
      this.report(atMs, index, `${name} wrote the file before reporting done`);
    }
    const difference = this.#findDifference(bytes);
    if (difference === undefined) return;
    this.report(atMs, index, `${name} wrote a file that differs from the secret: ${difference}`);
  }

  /** Describes the first difference between `bytes` and the secret, if any. */
  #findDifference(bytes: Uint8Array): string | undefined {
    let at = 0;
    for (const [index, word] of this.#words.entries()) {
      for (const byte of word) {
        if (at === bytes.length) return `the file ends in word ${index}, after ${at} bytes`;
        if (bytes[at] !== byte) return `byte ${at} of the file, in word ${index}, is wrong`;
        at += 1;
      }
    }
    return at < bytes.length ? `the file has ${bytes.length} bytes instead of ${at}` : undefined;
  }
}
