/**
 * All messages of a run as the browser keeps them: each with its ways. Read from blocks that `BlockWriter`
 * wrote; nothing here touches the page.
 *
 * @module
 */
import { FATES } from "./fates.ts";
import { Ways } from "./ways.ts";

const SENT = FATES.indexOf("sent");
const DUPLICATED = FATES.indexOf("duplicated");
const UNDER_WAY = FATES.indexOf("under way");

/** Columns: messages that are new in this block, and events. Names are numbered as they come. */
export interface MessageBlock {
  readonly names: readonly string[];
  readonly src: readonly number[];
  readonly dest: readonly number[];
  /** Different bodies of this block. */
  readonly texts: readonly string[];
  /** Positions in {@linkcode texts}. */
  readonly bodies: readonly number[];
  /** Microseconds since the event before. */
  readonly stepsUs: readonly number[];
  /** Positions in `FATES`. */
  readonly fates: readonly number[];
  /** How many messages back: 1 is the newest that was heard of, 0 the next one, heard of now. */
  readonly backs: readonly number[];
}

/** Positions are the numbers of messages. */
export class Messages {
  readonly names: string[] = [];
  readonly src: number[] = [];
  readonly dest: number[] = [];
  readonly bodies: string[] = [];
  readonly sentS: number[] = [];
  readonly ways = new Ways();
  /** By message: whether it is under way as it was sent. */
  readonly #isOpen: boolean[] = [];
  /** When further copies departed that have not arrived, by message. */
  readonly #copies = new Map<number, number[]>();
  #nowUs = 0;

  add(block: MessageBlock): void {
    this.names.push(...block.names);
    for (const name of block.src) this.src.push(name);
    for (const name of block.dest) this.dest.push(name);
    for (const body of block.bodies) this.bodies.push(block.texts[body]!);
    // There may be a million.
    for (let i = 0; i < block.stepsUs.length; i++) {
      this.#nowUs += block.stepsUs[i]!;
      const nowS = this.#nowUs / 1e6;
      const back = block.backs[i]!;
      const message = this.sentS.length - back;
      const fate = block.fates[i]!;
      if (back === 0) {
        this.sentS.push(nowS);
        this.#isOpen.push(fate === SENT);
      }
      if (fate === DUPLICATED) this.#copy(message, nowS);
      else if (fate !== SENT) this.#arrive(message, nowS, fate);
    }
  }

  /** What has not arrived until now never will. */
  end(endS: number): void {
    const keep = (message: number, fromS: number, isCopy: boolean): void =>
      this.ways.add(message, fromS, Math.max(endS, fromS), UNDER_WAY, isCopy);
    for (const [message, isOpen] of this.#isOpen.entries()) {
      if (isOpen) keep(message, this.sentS[message]!, false);
      this.#isOpen[message] = false;
    }
    for (const [message, copies] of this.#copies) {
      for (const fromS of copies) keep(message, fromS, true);
    }
    this.#copies.clear();
  }

  /** How many were sent in each of `count` equal parts of the run. */
  activity(endS: number, count: number): Float64Array {
    const sent = new Float64Array(count);
    for (const atS of this.sentS) {
      sent[Math.min(count - 1, Math.floor((atS / endS) * count))]! += 1;
    }
    return sent;
  }

  /** Sender, receiver and body as one text, to be searched. */
  textOf(message: number): string {
    return `${this.from(message)} ${this.to(message)} ${this.bodies[message]}`;
  }

  from(message: number): string {
    return this.names[this.src[message]!]!;
  }

  to(message: number): string {
    return this.names[this.dest[message]!]!;
  }

  typeOf(message: number): string {
    return /"type":"((?:[^"\\]|\\.)*)"/.exec(this.bodies[message]!)?.[1] ?? "";
  }

  #copy(message: number, fromS: number): void {
    const copies = this.#copies.get(message);
    if (copies === undefined) this.#copies.set(message, [fromS]);
    else copies.push(fromS);
  }

  /** As it was sent first, then copies in the order in which they were made. */
  #arrive(message: number, toS: number, fate: number): void {
    const isCopy = !this.#isOpen[message];
    this.#isOpen[message] = false;
    const copyS = isCopy ? this.#copies.get(message)?.shift() : undefined;
    this.ways.add(message, copyS ?? this.sentS[message]!, toS, fate, isCopy);
  }
}
