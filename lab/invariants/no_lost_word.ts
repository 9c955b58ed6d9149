/**
 * Checks that no word of the secret is ever lost. Each word must exist in the memory of a running
 * robot or in a robot's persisted share of the secret, which it may not have published yet.
 *
 * @module
 */
import { Bitset } from "../../robots/secret/bitset.ts";
import type { Checker, RobotView, SecretMessage, GroundTruth } from "./checker.ts";
import { Findings } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";

/** Bit flag that is set if a robot has the word in memory. */
const KNOWN = 1;
/** Bit flag that is set if the word is in a robot's persisted share of the secret. */
const SHARE = 2;

const EMPTY = new Bitset(0);

export class NoLostWord extends Findings implements Checker {
  readonly #words: number;
  /** {@linkcode KNOWN} and {@linkcode SHARE} flags per robot and word. */
  readonly #flags: Uint8Array;
  /** Number of copies of each word. */
  readonly #copyCounts: Int32Array;
  /** Per-robot flag, set to 1 once the checker has seen which words the robot starts with. */
  readonly #shareSeen: Uint8Array;
  /**
   * Number of robots whose initial words the checker has not seen yet. No word is reported as lost
   * until this reaches 0.
   */
  #unseenRobotCount: number;

  constructor({ robots, words, crashes, withheld = new Map() }: GroundTruth) {
    super("no_lost_word");
    this.#words = words.length;
    this.#flags = new Uint8Array(robots * words.length);
    this.#copyCounts = new Int32Array(words.length);
    this.#shareSeen = new Uint8Array(robots);
    // A share does not outlast a robot that crashes for good, so it does not count as a copy.
    for (let robot = 0; robot < robots; robot++)
      if (crashes?.survives(robot) === false) this.#shareSeen[robot] = 1;
    this.#unseenRobotCount = crashes?.survivors ?? robots;
    for (const [robot, share] of withheld) for (const word of share) this.#hold(robot, word, SHARE);
  }

  generationStarted({ index, known }: RobotView, atMs: number): void {
    const first = !this.#shareSeen[index];
    let last = -1;
    // Stop if the index does not increase. Otherwise, a buggy bitset could cause an infinite loop.
    for (let i = known.nextBeyond(EMPTY, 0); i > last; i = known.nextBeyond(EMPTY, last + 1)) {
      last = i;
      this.#hold(index, i, KNOWN);
      if (first) this.#hold(index, i, SHARE);
    }
    this.#markShareSeen(index, atMs);
  }

  generationEnded({ index }: RobotView, _panicked: boolean, atMs: number): void {
    this.#release(index, KNOWN, "crashed", atMs);
  }

  received(robot: RobotView, { update }: SecretMessage): void {
    if (update === undefined) return;
    const { index, known } = robot;
    for (let i = 0; i < update.length; i++) {
      const word = update[i]!.index;
      if (known.has(word)) this.#hold(index, word, KNOWN);
    }
  }

  forgot(robot: number, atMs: number): void {
    this.#release(robot, SHARE, "lost its share", atMs);
    this.#markShareSeen(robot, atMs);
  }

  /**
   * Records that the checker has seen a robot's share of the secret. Once all shares have been
   * seen, checks that no word of the secret is missing.
   */
  #markShareSeen(robot: number, atMs: number): void {
    if (this.#shareSeen[robot]) return;
    this.#shareSeen[robot] = 1;
    this.#unseenRobotCount -= 1;
    if (this.#unseenRobotCount > 0) return;
    const missing = this.#copyCounts.indexOf(0);
    if (missing < 0) return;
    const problem = `no robot has word ${missing} after all robots have started`;
    this.report(atMs, -1, problem);
  }

  #hold(robot: number, word: number, flag: number): void {
    const at = robot * this.#words + word;
    const flags = this.#flags[at]!;
    if ((flags & flag) !== 0) return;
    this.#flags[at] = flags | flag;
    this.#copyCounts[word]! += 1;
  }

  #release(robot: number, flag: number, reason: string, atMs: number): void {
    for (let word = 0; word < this.#words; word++) {
      const at = robot * this.#words + word;
      const flags = this.#flags[at]!;
      if ((flags & flag) === 0) continue;
      this.#flags[at] = flags & ~flag;
      this.#copyCounts[word]! -= 1;
      if (this.#copyCounts[word]! > 0 || this.#unseenRobotCount > 0) continue;
      const problem = `the last copy of word ${word} disappeared when ${robotName(robot)} ${reason}`;
      this.report(atMs, robot, problem);
    }
  }
}
