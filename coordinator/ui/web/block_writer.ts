/**
 * Writes a run's events in columns, for {@linkcode Run} in the browser to read. Events must come in the order
 * of their times.
 *
 * @module
 */
import { FATES, type Fate } from "./client/fates.ts";
import type { MessageBlock } from "./client/messages.ts";
import { type Condition, CONDITIONS, type RobotBlock } from "./client/robots.ts";
import type { RunBlock } from "./client/run.ts";

/** Events in a block: some megabytes as text. */
const BLOCK_EVENTS = 20_000;

export interface MessageFacts {
  readonly src: string;
  readonly dest: string;
  /** Asked for only once for each message. */
  readonly body: () => string;
}

type Columns<Block> = {
  -readonly [K in keyof Block]: Block[K] extends readonly (infer T)[] ? T[] : never;
};

export class BlockWriter {
  readonly #names = new Map<string, number>();
  readonly #indexes = new Map<number | string, number>();
  /** Of this block. */
  readonly #texts = new Map<string, number>();
  #messages = noMessages();
  #robots = noRobots();
  #messageUs = 0;
  #robotUs = 0;

  /** Whether there is enough for a block. */
  get isFull(): boolean {
    return this.#messages.fates.length + this.#robots.robots.length >= BLOCK_EVENTS;
  }

  get isEmpty(): boolean {
    return this.#messages.fates.length + this.#robots.robots.length === 0;
  }

  /** @param id Names the message in all its events. */
  message(
    atUs: number,
    fate: Exclude<Fate, "under way">,
    id: number | string,
    facts: MessageFacts,
  ): void {
    const block = this.#messages;
    const index = this.#indexes.get(id);
    // Small numbers pack well: messages since this one, time since the event before.
    block.backs.push(index === undefined ? 0 : this.#indexes.size - index);
    if (index === undefined) {
      this.#indexes.set(id, this.#indexes.size);
      block.src.push(this.#nameIndex(facts.src));
      block.dest.push(this.#nameIndex(facts.dest));
      block.bodies.push(this.#textIndex(facts.body()));
    }
    block.stepsUs.push(atUs - this.#messageUs);
    block.fates.push(FATES.indexOf(fate));
    this.#messageUs = atUs;
  }

  /** From now on a robot is in this condition and knows so much. */
  robot(atUs: number, robot: number, condition: Condition, known: number): void {
    const block = this.#robots;
    block.stepsUs.push(atUs - this.#robotUs);
    block.robots.push(robot);
    block.conditions.push(CONDITIONS.indexOf(condition));
    block.known.push(known);
    this.#robotUs = atUs;
  }

  /** Everything since the last block. */
  take(): RunBlock {
    const block = { messages: this.#messages, robots: this.#robots };
    this.#messages = noMessages();
    this.#robots = noRobots();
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

function noMessages(): Columns<MessageBlock> {
  return { names: [], src: [], dest: [], texts: [], bodies: [], stepsUs: [], fates: [], backs: [] };
}

function noRobots(): Columns<RobotBlock> {
  return { stepsUs: [], robots: [], conditions: [], known: [] };
}
