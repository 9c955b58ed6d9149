/**
 * Executes the rounds of the vectorized model.
 *
 * A round reproduces the engine's behavior with simultaneous ticks and constant latency. All
 * summaries arrive before any state changes, so every message reflects the state at the start of
 * the round. An exchange between robots i and j has three messages:
 *
 * ```text
 * i --summary--> j   j --update, summary--> i   i --update--> j
 * ```
 *
 * The third message carries the words that i had and j lacked at the start of the round, because i
 * has learned only from j by then. If the reply to a message would be empty, the model need not
 * decide whether that message is dropped.
 *
 * Messages are numbered as in the engine: first the opening summaries, then the replies (ordered by
 * initiator), then the final updates.
 *
 * @module
 */
import type { Exchange } from "../../../../robots/engine/robot.ts";
import { hash32, seededRandom } from "../../../../lib/random.ts";
import { assignWords } from "../../../../robots/secret/distribute.ts";
import { FirstDraws } from "./first_draws.ts";
import { TraceHash } from "../trace_hash.ts";
import { BATCH, GETS, GIVES, VectorBatch } from "./vector_batch.ts";
import { VectorCells } from "./vector_cells.ts";
import { LOSS_FIELDS, type LossOf, VectorLoss } from "./vector_loss.ts";

export interface VectorSetting {
  readonly robots: number;
  readonly words: number;
  readonly copies: number;
  readonly exchange: Exchange;
  readonly loss: number;
  readonly lossOf: LossOf;
  readonly seed: string;
}

/**
 * Progress level of a robot that knows no words. Each level is stored in one byte, so the levels of
 * a million robots fit in the CPU cache.
 */
const NOTHING = 0;
/** Progress level of a robot that knows some but not all of the words. */
const SOME = 1;
/** Progress level of a robot that knows every word. */
const ALL = 2;

/** State of all robots between rounds. */
export class VectorWorld {
  readonly #robots: number;
  readonly #pulls: boolean;
  readonly #pushes: boolean;
  readonly #cells: VectorCells;
  readonly #keys: Int32Array;
  /**
   * Each robot's progress at the start of the round: {@linkcode NOTHING}, {@linkcode SOME} or
   * {@linkcode ALL}.
   */
  readonly #levelsBefore: Uint8Array;
  readonly #levels: Uint8Array;
  readonly #peers: FirstDraws;
  readonly #loss: VectorLoss | undefined;
  readonly #trace = new TraceHash();
  readonly #batch = new VectorBatch();
  #rounds = 0;
  #complete = 0;
  #known = 0;
  #messages = 0;
  #payloads = 0;

  constructor(setting: VectorSetting) {
    const { robots, words, copies, exchange, loss, seed } = setting;
    this.#robots = robots;
    this.#pulls = exchange !== "push";
    this.#pushes = exchange !== "pull";
    this.#keys = new Int32Array(robots);
    for (let i = 0; i < robots; i++) this.#keys[i] = hash32(`r${i + 1}`);
    this.#cells = new VectorCells(robots, words, loss > 0 ? LOSS_FIELDS : 0);
    this.#loss = loss > 0 ? new VectorLoss(setting, this.#keys, this.#cells) : undefined;
    this.#levelsBefore = new Uint8Array(robots);
    this.#levels = new Uint8Array(robots);
    this.#peers = new FirstDraws(`${seed}:peers`);
    assignWords(words, robots, copies, seededRandom(`${seed}:deal`), (robot, index) => {
      this.#cells.add(robot, index);
      this.#recordNewWords(robot, 1);
    });
  }

  get rounds(): number {
    return this.#rounds;
  }

  get complete(): number {
    return this.#complete;
  }

  /** Sum of all robots' known-word counts. */
  get known(): number {
    return this.#known;
  }

  get messages(): number {
    return this.#messages;
  }

  get payloads(): number {
    return this.#payloads;
  }

  get traceHash(): string {
    return this.#trace.text;
  }

  /** Returns the indexes of the words that `robot` knows, in ascending order. */
  words(robot: number): number[] {
    return this.#cells.words(robot);
  }

  /** Runs one round, in which each robot initiates one exchange. */
  round(): void {
    this.#cells.snapshot();
    this.#levelsBefore.set(this.#levels);
    this.#loss?.beginRound(this.#rounds);
    for (let start = 0; start < this.#robots; start += BATCH) {
      this.#findPeers(start, Math.min(start + BATCH, this.#robots));
      this.#skipEqualPairs();
      this.#findNeeds();
      this.#loss?.filterSummaries(this.#batch);
      this.#reply();
    }
    this.#messages += this.#robots;
    while (this.#loss?.sendDeferred(this.#batch)) this.#deliverUpdates();
    this.#rounds += 1;
  }

  /** Picks a random peer for each robot in [`start`, `end`). */
  #findPeers(start: number, end: number): void {
    const { callers, callees } = this.#batch;
    const levels = this.#levelsBefore;
    const keys = this.#keys;
    const peers = this.#peers;
    const round = this.#rounds;
    const others = this.#robots - 1;
    // Skip robots whose exchange cannot transfer any words.
    const idle = this.#pulls ? (this.#pushes ? -1 : ALL) : NOTHING;
    let size = 0;
    for (let i = start; i < end; i++) {
      if (levels[i] === idle) continue;
      const other = Math.floor(peers.at(keys[i]!, round, 0, 0) * others);
      callers[size] = i;
      callees[size] = other < i ? other : other + 1;
      size += 1;
    }
    this.#batch.size = size;
  }

  /** Removes no-op exchanges, in which both robots know every word or neither knows any. */
  #skipEqualPairs(): void {
    const { callers, callees, size } = this.#batch;
    const levels = this.#levelsBefore;
    let left = 0;
    for (let at = 0; at < size; at++) {
      const i = callers[at]!;
      const j = callees[at]!;
      const level = levels[i]!;
      callers[left] = i;
      callees[left] = j;
      if (level === SOME || level !== levels[j]) left += 1;
    }
    this.#batch.size = left;
  }

  /**
   * Determines which robot in each exchange needs words from its peer. Removes exchanges in which
   * neither robot does.
   */
  #findNeeds(): void {
    const batch = this.#batch;
    const cells = this.#cells;
    const gets = this.#pulls ? GETS : 0;
    const gives = this.#pushes ? GIVES : 0;
    cells.prefetch(batch.callees, batch.size);
    let size = 0;
    for (let at = 0; at < batch.size; at++) {
      const i = batch.callers[at]!;
      const j = batch.callees[at]!;
      const needs =
        (cells.hadExtraWords(j, i) ? gets : 0) | (cells.hadExtraWords(i, j) ? gives : 0);
      batch.needs[at] = needs;
      batch.move(at, size);
      if (needs !== 0) size += 1;
    }
    batch.size = size;
  }

  /** Delivers the reply in each exchange, then sends the initiating robot's update. */
  #reply(): void {
    const batch = this.#batch;
    const loss = this.#loss;
    this.#messages += batch.size;
    for (let at = 0; at < batch.size; at++)
      if ((batch.needs[at]! & GETS) !== 0) this.#payloads += 1;
    if (loss !== undefined) loss.filterReplies(batch);
    else if (this.#pushes) this.#cells.prefetchCurrent(batch.callees, batch.size);
    for (let at = 0; at < batch.size; at++) {
      const i = batch.callers[at]!;
      const j = batch.callees[at]!;
      if ((batch.needs[at]! & GETS) !== 0) this.#learn(i, j);
      if ((batch.needs[at]! & GIVES) === 0) continue;
      this.#messages += 1;
      this.#payloads += 1;
      if (loss === undefined) this.#learn(j, i);
      else loss.defer(i, j);
    }
  }

  #deliverUpdates(): void {
    const { callers, callees, size } = this.#batch;
    for (let at = 0; at < size; at++) this.#learn(callees[at]!, callers[at]!);
  }

  #learn(to: number, from: number): void {
    const words = this.#cells.learn(to, from, this.#trace);
    if (words > 0) this.#recordNewWords(to, words);
  }

  /** Updates the counters after `robot` has learned the given number of new words. */
  #recordNewWords(robot: number, words: number): void {
    this.#known += words;
    const all = this.#cells.knowsAll(robot);
    this.#levels[robot] = all ? ALL : SOME;
    if (all) this.#complete += 1;
  }
}
