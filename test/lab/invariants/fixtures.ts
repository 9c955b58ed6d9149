/**
 * Fake robots and message builders for checker tests.
 *
 * @module
 */
import type {
  Checker,
  RobotView,
  SecretMessage,
  GroundTruth,
} from "../../../lab/invariants/checker.ts";
import { Bitset } from "../../../robots/secret/bitset.ts";
import type { IndexedValue } from "../../../robots/secret/write_once_map.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import { DEFAULT_PROTOCOL } from "../../../robots/protocols/choice.ts";

/** Returns the secret's word at `index`. */
export function wordAt(index: number): Uint8Array {
  return new TextEncoder().encode(`word${index} `);
}

/** Returns the default test settings: three robots, eight words, push-pull with fanout 1. */
export function truth(overrides: Partial<GroundTruth> = {}): GroundTruth {
  return {
    robots: 3,
    words: Array.from({ length: 8 }, (_, index) => wordAt(index)),
    protocol: DEFAULT_PROTOCOL,
    quietMs: 100,
    inboxMax: 4,
    updateBytesMax: 1000,
    ...overrides,
  };
}

/** A robot view whose state is set directly by the test. */
export class FakeRobot implements RobotView {
  readonly index: number;
  readonly id: RobotId;
  generation = 1;
  clockMs = 0;
  known: Bitset;
  readonly #bytes = new Map<number, Uint8Array>();

  constructor(index: number, knows: readonly number[] = [], words = 8) {
    this.index = index;
    this.id = robotId(`r${index + 1}`);
    this.known = new Bitset(words);
    this.learn(...knows);
  }

  word(index: number): Uint8Array | undefined {
    return this.#bytes.get(index);
  }

  learn(...indexes: readonly number[]): void {
    for (const index of indexes) {
      this.known.add(index);
      this.#bytes.set(index, wordAt(index));
    }
  }

  /** Sets or deletes the stored bytes of a word without updating `known`. */
  setBytes(index: number, bytes: Uint8Array | undefined): void {
    if (bytes === undefined) this.#bytes.delete(index);
    else this.#bytes.set(index, bytes);
  }

  /** Replaces the robot's words. */
  resetTo(...indexes: readonly number[]): void {
    this.known = setOf(indexes, this.known.size);
    this.#bytes.clear();
    this.learn(...indexes);
  }
}

export function setOf(indexes: readonly number[], size = 8): Bitset {
  const set = new Bitset(size);
  for (const index of indexes) set.add(index);
  return set;
}

/** Builds an update from the secret's words at `indexes`. */
export function entriesOf(...indexes: readonly number[]): IndexedValue[] {
  return indexes.map((index) => ({ index, value: wordAt(index) }));
}

/**
 * Builds a message sent by the robot at index `from`. The message is empty unless `content` is
 * given.
 */
export function messageFrom(from: number, content: Partial<SecretMessage> = {}): SecretMessage {
  return {
    from: robotId(`r${from + 1}`),
    generation: 1,
    seq: 1,
    lamport: 1,
    wantsUpdate: false,
    offersUpdate: false,
    summary: undefined,
    update: undefined,
    ...content,
  };
}

/** Delivers the given words to a robot as an update, merges them, and calls the checker's hooks. */
export function deliverWords(
  checker: Checker,
  robot: FakeRobot,
  words: readonly number[],
  atMs = 0,
): void {
  const message = messageFrom((robot.index + 1) % 3, { update: entriesOf(...words) });
  checker.receiving?.(robot, message, atMs);
  robot.learn(...words);
  checker.received?.(robot, message, atMs);
}

/** Returns the messages of a checker's violations. */
export function violationMessages(checker: Pick<Checker, "violations">): string[] {
  return checker.violations.map(({ what }) => what);
}
