/**
 * Checks that a robot never loses words except by restarting. A robot starts with its share of the
 * secret and gains exactly the words in the updates it receives. In a stream, its share grows with
 * each word that it publishes.
 *
 * @module
 */
import { Bitset } from "../../robots/secret/bitset.ts";
import { isPublication } from "../../robots/engine/message.ts";
import type { IndexedValue } from "../../robots/secret/write_once_map.ts";
import type { Checker, RobotView, SecretMessage, GroundTruth } from "./checker.ts";
import { Findings, indexesOf, formatWords } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

export class Monotone extends Findings implements Checker {
  /** The set of words that each running robot knew when it was last checked. */
  readonly #seen: (Bitset | undefined)[];
  /**
   * The words that each robot starts with. An entry is `undefined` before the robot's first start,
   * and `"none"` after a fault has deleted those words.
   */
  readonly #shares: (Bitset | "none" | undefined)[];
  /** Stands for every empty set, which saves memory and cache misses. It is copied before a change. */
  readonly #empty: Bitset;
  /** Index of the robot that is currently handling a message. */
  #receiver = 0;
  /** The words in the message that is being handled, if it has any. */
  #update: readonly IndexedValue[] | undefined;

  constructor({ robots, words, stream }: GroundTruth) {
    super("monotone");
    this.#empty = new Bitset(words.length);
    this.#seen = Array.from({ length: robots });
    this.#shares = Array.from({ length: robots }, () => stream && this.#empty);
  }

  generationStarted(robot: RobotView, atMs: number): void {
    const { index, known } = robot;
    const isEmpty = known.count === 0 && !known.exceeds(this.#empty);
    const seen = isEmpty ? this.#empty : known.clone();
    const share = this.#shares[index];
    this.#seen[index] = seen;
    if (share === undefined) {
      this.#shares[index] = isEmpty ? seen : seen.clone();
    } else if (share === "none") {
      if (known.count > 0) {
        const problem = `${robotName(index)} lost its share and must start empty, but knows ${formatWords(indexesOf(known))}`;
        this.report(atMs, index, problem);
      }
    } else if (share.count !== known.count || share.exceeds(known)) {
      this.report(
        atMs,
        index,
        `${robotName(index)} must start with its share (${formatWords(indexesOf(share))}), but started with ${formatWords(indexesOf(known))}`,
      );
    }
  }

  generationEnded(robot: RobotView, panicked: boolean, atMs: number): void {
    // If a message causes a panic, the robot must not keep any of the words in that message.
    if (panicked) this.#update = undefined;
    this.#check(robot, atMs);
    this.#update = undefined;
    this.#seen[robot.index] = undefined;
  }

  ticking(robot: RobotView, atMs: number): void {
    this.#check(robot, atMs);
  }

  ticked(robot: RobotView, atMs: number): void {
    this.#check(robot, atMs);
  }

  receiving(robot: RobotView, message: SecretMessage, atMs: number): void {
    this.#check(robot, atMs);
    this.#receiver = robot.index;
    this.#update = message.update;
  }

  received(robot: RobotView, message: SecretMessage, atMs: number): void {
    this.#check(robot, atMs);
    this.#update = undefined;
    if (!isPublication(message)) return;
    const share = this.#shares[robot.index];
    const grown = (share instanceof Bitset ? share : this.#empty).clone();
    for (const { index } of message.update!) grown.add(index);
    this.#shares[robot.index] = grown;
  }

  sent(robot: RobotView, _to: number, _message: SecretMessage, atMs: number): void {
    this.#check(robot, atMs);
  }

  refused(robot: RobotView, atMs: number): void {
    this.#check(robot, atMs);
  }

  done(robot: RobotView, atMs: number): void {
    this.#check(robot, atMs);
  }

  claimed(robot: RobotView, _result: string, atMs: number): void {
    this.#check(robot, atMs);
  }

  wrote(robot: RobotView, _bytes: Uint8Array, atMs: number): void {
    this.#check(robot, atMs);
  }

  forgot(robot: number): void {
    this.#shares[robot] = "none";
  }

  ended(robots: readonly RobotView[], atMs: number): void {
    for (const robot of robots) {
      if (this.#seen[robot.index] !== undefined) this.#check(robot, atMs);
    }
  }

  /** Compares the robot's known words against the previous check. */
  #check(robot: RobotView, atMs: number): void {
    const seen = this.#seen[robot.index];
    const { known } = robot;
    if (seen === undefined) return;
    // If the robot has lost no words and its word count is the same, nothing has changed.
    if (known.count === seen.count && !seen.exceeds(known)) return;
    if (seen === this.#empty) this.#seen[robot.index] = seen.clone();
    this.#compare(robot, this.#seen[robot.index]!, known, atMs);
  }

  #compare(robot: RobotView, seen: Bitset, known: Bitset, atMs: number): void {
    const { index } = robot;
    const update = index === this.#receiver ? this.#update : undefined;
    if (update !== undefined) {
      for (let i = 0; i < update.length; i++) {
        const word = update[i]!.index;
        if (word < seen.size) seen.add(word);
      }
      if (known.count === seen.count && !seen.exceeds(known)) return;
    }
    this.report(atMs, index, `${robotName(index)} ${describeProblem(seen, known, update)}`);
    this.#seen[index] = known.clone();
  }
}

/** Describes how `known` differs from `expected`. */
function describeProblem(
  expected: Bitset,
  known: Bitset,
  update: readonly IndexedValue[] | undefined,
): string {
  const missing = expected.nextBeyond(known, 0);
  if (missing >= 0 && update?.some(({ index }) => index === missing)) {
    return `did not merge word ${missing} of an update`;
  }
  if (missing >= 0) return `lost word ${missing} without restarting`;
  const extra = known.nextBeyond(expected, 0);
  if (extra < 0) {
    return `reports a word count of ${known.count}, but knows ${expected.count}`;
  }
  return `gained word ${extra} without receiving it`;
}
