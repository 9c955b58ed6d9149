/**
 * Checks every message against an independent model of the gossip exchange.
 *
 * On each tick, a robot sends a summary of its known words to `fanout` distinct peers, with flags
 * that request or offer an update. If the sender requested an update, the reply contains the words
 * that the sender is missing. If the sender offered words that the receiver is missing, the reply
 * contains the receiver's summary. If neither applies, there is no reply.
 *
 * The model uses different bitset operations than the robot, so that it also detects bitset bugs.
 *
 * @module
 */
import type { Bitset } from "../../robots/secret/bitset.ts";
import type { IndexedValue } from "../../robots/secret/write_once_map.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { Checker, RobotView, SecretMessage, GroundTruth } from "./checker.ts";
import { Findings, indexesOf, sameBytes, formatWords } from "./findings.ts";
import { robotName } from "../../lib/ids.ts";
import { pluralize } from "../../lib/format.ts";
import type { AntiEntropyParameters } from "../../robots/protocols/anti_entropy.ts";

/** Per-word framing overhead, which counts toward the update size limit. */
const WORD_OVERHEAD_BYTES = 14;

/**
 * Sampling interval for bit-by-bit checks of summaries and updates. Checking every message would be
 * too slow, and a bitset bug affects enough messages to show up in a sample.
 */
const SCAN_INTERVAL = 64;

const NO_ROBOT = -1;

export class ExchangeModel extends Findings implements Checker {
  readonly #truth: GroundTruth;
  readonly #parameters: AntiEntropyParameters;
  readonly #wants: boolean;
  readonly #offers: boolean;
  readonly #ids: (RobotId | undefined)[];
  /** Most recent tick in which each robot was selected as a peer. */
  readonly #lastContactTick: Int32Array;
  #tick = 0;
  #summaries = 0;
  #updates = 0;
  /** Index of the robot that is currently handling a tick or a message. */
  #actor = NO_ROBOT;
  /** Number of messages sent while handling the current tick or message. */
  #sentCount = 0;
  /** The message being handled; `undefined` during a tick. */
  #message: SecretMessage | undefined;

  constructor(truth: GroundTruth) {
    super("exchange");
    const { robots, protocol } = truth;
    this.#parameters = protocol.parameters as AntiEntropyParameters;
    const { exchange } = this.#parameters;
    this.#truth = truth;
    this.#wants = exchange !== "push";
    this.#offers = exchange !== "pull";
    this.#ids = Array.from({ length: robots });
    this.#lastContactTick = new Int32Array(robots);
  }

  generationStarted({ index, id }: RobotView): void {
    this.#ids[index] = id;
  }

  generationEnded(): void {
    this.#actor = NO_ROBOT;
    this.#message = undefined;
  }

  ticking({ index }: RobotView): void {
    this.#actor = index;
    this.#sentCount = 0;
    this.#tick += 1;
  }

  ticked({ index }: RobotView, atMs: number): void {
    this.#actor = NO_ROBOT;
    const { robots, graph } = this.#truth;
    const exchanges = Math.min(this.#parameters.fanout, graph?.degree(index) ?? robots - 1);
    if (this.#sentCount === exchanges) return;
    const problem = `must start ${pluralize(exchanges, "exchange")} per tick, but started ${this.#sentCount}`;
    this.#fail(index, problem, atMs);
  }

  receiving({ index }: RobotView, message: SecretMessage, atMs: number): void {
    this.#actor = index;
    this.#message = message;
    this.#sentCount = 0;
    if (message.summary === undefined) return;
    this.#summaries += 1;
    if (this.#summaries % SCAN_INTERVAL === 0) this.#countBits(index, message.summary, atMs);
  }

  received(robot: RobotView, message: SecretMessage, atMs: number): void {
    this.#actor = NO_ROBOT;
    this.#message = undefined;
    if (this.#sentCount > 0) return;
    const { summary } = message;
    if (summary === undefined || message.from === this.#ids[robot.index]) return;
    if (message.wantsUpdate && robot.known.exceeds(summary)) {
      this.#fail(robot.index, `did not send the words that ${message.from} requested`, atMs);
    } else if (message.offersUpdate && summary.nextBeyond(robot.known, 0) >= 0) {
      this.#fail(robot.index, `did not request the words that ${message.from} offered`, atMs);
    }
  }

  sent(robot: RobotView, to: number, message: SecretMessage, atMs: number): void {
    this.#sentCount += 1;
    const problem = this.#checkMessage(robot, to, message);
    if (problem !== undefined) this.#fail(robot.index, problem, atMs);
  }

  #checkMessage(robot: RobotView, to: number, message: SecretMessage): string | undefined {
    if (robot.index !== this.#actor) return "sent a message outside a tick or message handler";
    const request = this.#message;
    if (request === undefined) return this.#checkRequest(robot, to, message);
    return this.#checkReply(robot, to, message, request);
  }

  #checkRequest(robot: RobotView, to: number, message: SecretMessage): string | undefined {
    const again = this.#lastContactTick[to] === this.#tick;
    this.#lastContactTick[to] = this.#tick;
    if (again) return `started two exchanges with ${robotName(to)} in one tick`;
    if (message.wantsUpdate !== this.#wants || message.offersUpdate !== this.#offers) {
      return `must start a ${this.#parameters.exchange} exchange, got ${flagsOf(message)}`;
    }
    if (message.update !== undefined) return "sent an update in the first message of an exchange";
    return checkSummary(robot.known, message.summary);
  }

  #checkReply(
    robot: RobotView,
    to: number,
    message: SecretMessage,
    request: SecretMessage,
  ): string | undefined {
    const { known } = robot;
    const remote = request.summary;
    if (this.#sentCount > 1) return "sent more than one reply";
    if (request.from === this.#ids[robot.index]) return "replied to its own message";
    if (remote === undefined) return "replied to a message that has no summary";
    if (this.#ids[to] !== request.from) {
      return `must reply to ${request.from}, but replied to ${robotName(to)}`;
    }
    const needsUpdate = request.offersUpdate && remote.nextBeyond(known, 0) >= 0;
    if (message.wantsUpdate !== needsUpdate || message.offersUpdate) {
      return `must reply ${needsUpdate ? "with an update request" : "without an update request"}, got ${flagsOf(message)}`;
    }
    if (needsUpdate) {
      const problem = checkSummary(known, message.summary);
      if (problem !== undefined) return problem;
    } else if (message.summary !== undefined) {
      return "replied with an unnecessary summary";
    }
    if (!request.wantsUpdate || !known.exceeds(remote)) {
      if (message.update !== undefined) return "replied with an unnecessary update";
      return needsUpdate ? undefined : "sent an empty reply";
    }
    return this.#checkUpdate(known, remote, message.update);
  }

  /**
   * Checks that an update contains the words missing from the peer's summary (`remote`). Words must
   * be in ascending order, up to the update size limit.
   */
  #checkUpdate(
    known: Bitset,
    remote: Bitset,
    update: readonly IndexedValue[] | undefined,
  ): string | undefined {
    const { words, updateBytesMax } = this.#truth;
    if (update === undefined) return "replied without the requested update";
    this.#updates += 1;
    const scans = this.#updates % SCAN_INTERVAL === 0;
    let bytes = 0;
    let at = 0;
    let last = -1;
    for (
      let i = next(known, remote, 0, scans);
      i > last;
      i = next(known, remote, last + 1, scans)
    ) {
      last = i;
      bytes += words[i]!.length + WORD_OVERHEAD_BYTES;
      if (at > 0 && bytes > updateBytesMax) break;
      const entry = update[at];
      if (entry?.index !== i) return `must send word ${i} next, but sent ${sentWords(update)}`;
      if (!sameBytes(entry.value, words[i])) return `sent the wrong bytes for word ${i}`;
      at += 1;
    }
    if (at === update.length) return undefined;
    return `must end its update after ${pluralize(at, "word")}, but sent ${sentWords(update)}`;
  }

  /** Checks that a summary's cached count equals its number of set bits. */
  #countBits(index: number, summary: Bitset, atMs: number): void {
    let bits = 0;
    for (let i = 0; i < this.#truth.words.length; i++) if (summary.has(i)) bits += 1;
    if (bits === summary.count) return;
    const problem = `received a summary with ${pluralize(bits, "word")} but a count of ${summary.count}`;
    this.#fail(index, problem, atMs);
  }

  #fail(robot: number, problem: string, atMs: number): void {
    this.report(atMs, robot, `${robotName(robot)} ${problem}`);
  }
}

function checkSummary(known: Bitset, summary: Bitset | undefined): string | undefined {
  if (summary === undefined) return "did not send a summary";
  if (summary.count === known.count && !known.exceeds(summary) && !summary.exceeds(known)) {
    return undefined;
  }
  return `knows ${formatWords(indexesOf(known))}, but its summary lists ${formatWords(indexesOf(summary))}`;
}

function flagsOf({ wantsUpdate, offersUpdate }: SecretMessage): string {
  const wants = wantsUpdate ? "update request" : "no update request";
  return `${wants}, ${offersUpdate ? "update offer" : "no update offer"}`;
}

function sentWords(update: readonly IndexedValue[]): string {
  return formatWords(update.map(({ index }) => index));
}

/**
 * Returns the first index at or after `from` that is in `local` but not in `remote`, or -1. Tests
 * each bit individually if `scans` is set.
 */
function next(local: Bitset, remote: Bitset, from: number, scans: boolean): number {
  if (!scans) return local.nextBeyond(remote, from);
  for (let i = from; i < local.size; i++) if (local.has(i) && !remote.has(i)) return i;
  return -1;
}
