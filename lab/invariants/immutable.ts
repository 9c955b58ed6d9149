/**
 * Checks that each robot's stored words match the secret and are counted correctly. A robot must
 * panic if and only if it receives a conflicting value for a known word.
 *
 * @module
 */
import { Bitset } from "../../robots/secret/bitset.ts";
import type { Checker, RobotView, SecretMessage, GroundTruth } from "./checker.ts";
import { Findings, sameBytes } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

const NONE = -1;

const EMPTY = new Bitset(0);

export class Immutable extends Findings implements Checker {
  readonly #words: readonly Uint8Array[];
  /** Number of words that each robot is expected to know, or -1 while the robot is down. */
  readonly #counts: Int32Array;
  /** Number of words in the current update that are new to the receiver. */
  #newWordCount = 0;
  /** Index of a word in the current update that conflicts with the receiver's copy. */
  #conflictingWord = NONE;

  constructor({ robots, words }: GroundTruth) {
    super("immutable");
    this.#words = words;
    this.#counts = new Int32Array(robots).fill(NONE);
  }

  generationStarted(robot: RobotView, atMs: number): void {
    const { known, index } = robot;
    let count = 0;
    let last = -1;
    // Stop if the index does not increase. Otherwise, a buggy bitset could cause an infinite loop.
    for (let i = known.nextBeyond(EMPTY, 0); i > last; i = known.nextBeyond(EMPTY, last + 1)) {
      last = i;
      count += 1;
      if (!this.#matchesSecret(i, robot.word(i))) this.#reportWord(robot, i, atMs);
    }
    this.#counts[index] = count;
    this.#compareCount(robot, count, atMs);
  }

  generationEnded(robot: RobotView, panicked: boolean, atMs: number): void {
    if (panicked && this.#conflictingWord === NONE) {
      const name = robotName(robot.index);
      const problem = `${name} panicked without receiving a conflicting word`;
      this.report(atMs, robot.index, problem);
    }
    this.#conflictingWord = NONE;
    this.#counts[robot.index] = NONE;
  }

  receiving(robot: RobotView, message: SecretMessage): void {
    const { update } = message;
    if (update === undefined) return;
    const { known } = robot;
    this.#newWordCount = 0;
    for (let i = 0; i < update.length; i++) {
      const { index, value } = update[i]!;
      if (!known.has(index)) this.#newWordCount += 1;
      else if (!this.#matchesSecret(index, value)) this.#conflictingWord = index;
    }
  }

  received(robot: RobotView, message: SecretMessage, atMs: number): void {
    const { update } = message;
    if (update === undefined) return;
    const { index } = robot;
    if (this.#conflictingWord !== NONE) {
      const problem = `${robotName(index)} did not panic on a conflicting value for word ${this.#conflictingWord}`;
      this.report(atMs, index, problem);
      this.#conflictingWord = NONE;
    }
    for (let i = 0; i < update.length; i++) {
      const word = update[i]!.index;
      if (!this.#matchesSecret(word, robot.word(word))) this.#reportWord(robot, word, atMs);
    }
    const count = this.#counts[index]! + this.#newWordCount;
    this.#counts[index] = count;
    this.#compareCount(robot, count, atMs);
  }

  ended(robots: readonly RobotView[], atMs: number): void {
    for (const robot of robots) {
      if (this.#counts[robot.index] !== NONE) this.#inspect(robot, atMs);
    }
  }

  /** Checks that the robot's stored words match the secret and that its word count is correct. */
  #inspect(robot: RobotView, atMs: number): void {
    const { known } = robot;
    let count = 0;
    for (let i = 0; i < this.#words.length; i++) {
      const value = robot.word(i);
      const has = known.has(i);
      if (has) count += 1;
      if (has ? !this.#matchesSecret(i, value) : value !== undefined)
        this.#reportWord(robot, i, atMs);
    }
    this.#compareCount(robot, count, atMs);
  }

  #compareCount(robot: RobotView, count: number, atMs: number): void {
    if (robot.known.count === count) return;
    const name = robotName(robot.index);
    const problem = `${name} reports a word count of ${robot.known.count}, but knows ${count}`;
    this.report(atMs, robot.index, problem);
  }

  #matchesSecret(index: number, value: Uint8Array | undefined): boolean {
    return value !== undefined && sameBytes(value, this.#words[index]);
  }

  #reportWord(robot: RobotView, word: number, atMs: number): void {
    const name = robotName(robot.index);
    const problem = `${name} has an invalid word ${word}: ${describeProblem(robot, word)}`;
    this.report(atMs, robot.index, problem);
  }
}

function describeProblem(robot: RobotView, index: number): string {
  const isStored = robot.word(index) !== undefined;
  if (robot.known.has(index))
    return isStored ? "bytes differ from the secret" : "marked as known but not stored";
  return isStored ? "stored but not marked as known" : "received but not stored";
}
