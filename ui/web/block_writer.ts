/**
 * Encodes a run's events as columnar blocks for {@linkcode Run} to read in the browser. Events must
 * be added in chronological order.
 *
 * @module
 */
import { DELIVERY_OUTCOMES, type DeliveryOutcome } from "./client/delivery_outcome.ts";
import type { MessageBlock } from "./client/messages.ts";
import { type Condition, CONDITIONS, type RobotBlock } from "./client/robots.ts";
import type { RunBlock } from "./client/run.ts";

/** Target number of events per block. A full block is a few megabytes of JSON. */
const BLOCK_EVENTS = 20_000;

export interface MessageMetadata {
  readonly src: string;
  readonly dest: string;
  /** Returns the message body. Called once per message. */
  readonly body: () => string;
}

type Columns<Block> = {
  -readonly [K in keyof Block]: NonNullable<Block[K]> extends readonly (infer T)[] ? T[] : never;
};

export class BlockWriter {
  readonly #names = new Map<string, number>();
  readonly #indexes = new Map<number | string, number>();
  /** String table of the current block. */
  readonly #texts = new Map<string, number>();
  #messages = emptyMessageBlock();
  #robots = emptyRobotBlock();
  #messageUs = 0;
  #robotUs = 0;

  /** Whether the current block has reached its target size. */
  get isFull(): boolean {
    return this.#messages.outcomes.length + this.#robots.robots.length >= BLOCK_EVENTS;
  }

  get isEmpty(): boolean {
    return this.#messages.outcomes.length + this.#robots.robots.length === 0;
  }

  /** Records what happened to the message with the given `id`, such as a delivery or a drop. */
  message(
    atUs: number,
    outcome: Exclude<DeliveryOutcome, "in flight">,
    id: number | string,
    metadata: MessageMetadata,
  ): void {
    const block = this.#messages;
    const index = this.#indexes.get(id);
    // Message indexes and timestamps are delta-encoded, because small numbers compress well.
    block.backRefs.push(index === undefined ? 0 : this.#indexes.size - index);
    if (index === undefined) {
      this.#indexes.set(id, this.#indexes.size);
      block.src.push(this.#nameIndex(metadata.src));
      block.dest.push(this.#nameIndex(metadata.dest));
      block.bodies.push(this.#textIndex(metadata.body()));
    }
    block.stepsUs.push(atUs - this.#messageUs);
    block.outcomes.push(DELIVERY_OUTCOMES.indexOf(outcome));
    this.#messageUs = atUs;
  }

  /**
   * Records a robot's new state and the number of words it knows.
   *
   * @param histogram A group's robots at each level of knowledge. Pass it in every call or in none.
   */
  robot(
    atUs: number,
    robot: number,
    condition: Condition,
    known: number,
    histogram?: readonly number[],
  ): void {
    const block = this.#robots;
    block.stepsUs.push(atUs - this.#robotUs);
    block.robots.push(robot);
    block.conditions.push(CONDITIONS.indexOf(condition));
    block.known.push(known);
    if (histogram !== undefined) (block.histograms ??= []).push(histogram);
    this.#robotUs = atUs;
  }

  /** Records the mean number of ticks that the robots have run so far. */
  rounds(atUs: number, rounds: number): void {
    (this.#robots.rounds ??= []).push([atUs, Number(rounds.toFixed(4))]);
  }

  /** Returns the index that the page gives to a message, if it has been recorded. */
  indexOf(id: string): number | undefined {
    return this.#indexes.get(id);
  }

  /** Returns the current block and starts a new one. */
  take(): RunBlock {
    const block = { messages: this.#messages, robots: this.#robots };
    this.#messages = emptyMessageBlock();
    this.#robots = emptyRobotBlock();
    this.#texts.clear();
    return block;
  }

  #textIndex(text: string): number {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    this.#texts.set(text, this.#texts.size);
    return this.#messages.texts.push(text) - 1;
  }

  #nameIndex(name: string): number {
    const known = this.#names.get(name);
    if (known !== undefined) return known;
    this.#messages.names.push(name);
    this.#names.set(name, this.#names.size);
    return this.#names.size - 1;
  }
}

function emptyMessageBlock(): Columns<MessageBlock> {
  return {
    names: [],
    src: [],
    dest: [],
    texts: [],
    bodies: [],
    stepsUs: [],
    outcomes: [],
    backRefs: [],
  };
}

function emptyRobotBlock(): Columns<RobotBlock> {
  return { stepsUs: [], robots: [], conditions: [], known: [] };
}
