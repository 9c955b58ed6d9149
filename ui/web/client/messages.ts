/**
 * Stores a run's messages and their deliveries, decoded from `BlockWriter` blocks. Does not use the
 * DOM.
 *
 * @module
 */
import { formatThousands } from "../../../lib/format.ts";
import { DELIVERY_OUTCOMES } from "./delivery_outcome.ts";
import { DeliveryTable } from "./delivery_table.ts";

const SENT = DELIVERY_OUTCOMES.indexOf("sent");
const DUPLICATED = DELIVERY_OUTCOMES.indexOf("duplicated");
const IN_FLIGHT = DELIVERY_OUTCOMES.indexOf("in flight");
const UNREPORTED = DELIVERY_OUTCOMES.indexOf("unreported");
const CORRUPTED = DELIVERY_OUTCOMES.indexOf("corrupted");

/**
 * A block of new messages and message events, stored as parallel arrays. Participant names are
 * numbered in order of first appearance.
 */
export interface MessageBlock {
  readonly names: readonly string[];
  readonly src: readonly number[];
  readonly dest: readonly number[];
  /** Distinct message bodies in this block. */
  readonly texts: readonly string[];
  /** Body of each new message, as an index into {@linkcode texts}. */
  readonly bodies: readonly number[];
  /** Microseconds since the previous event. */
  readonly stepsUs: readonly number[];
  /** Outcome of each event, as an index into `DELIVERY_OUTCOMES`. */
  readonly outcomes: readonly number[];
  /**
   * Each event's back-reference to its message: 0 for a new message, 1 for the most recent message,
   * 2 for the second most recent, and so on.
   */
  readonly backRefs: readonly number[];
}

/** Stores messages in parallel arrays indexed by message number. */
export class Messages {
  readonly names: string[] = [];
  readonly src: number[] = [];
  readonly dest: number[] = [];
  readonly bodies: string[] = [];
  readonly sentS: number[] = [];
  readonly deliveries = new DeliveryTable();
  /** Whether the original copy of each message is still in flight. */
  readonly #isInFlight: boolean[] = [];
  /** Send times of in-flight duplicates, keyed by message index. */
  readonly #copies = new Map<number, number[]>();
  /** Messages of which a copy was corrupted. Its receiver cannot read the ID to report it. */
  readonly #corrupted = new Set<number>();
  #nowUs = 0;

  add(block: MessageBlock): void {
    this.names.push(...block.names);
    for (const name of block.src) this.src.push(name);
    for (const name of block.dest) this.dest.push(name);
    for (const body of block.bodies) this.bodies.push(block.texts[body]!);
    // Use an indexed loop for speed, because a run can have a million events.
    for (let i = 0; i < block.stepsUs.length; i++) {
      this.#nowUs += block.stepsUs[i]!;
      const nowS = this.#nowUs / 1e6;
      const back = block.backRefs[i]!;
      const message = this.sentS.length - back;
      const outcome = block.outcomes[i]!;
      if (back === 0) {
        this.sentS.push(nowS);
        this.#isInFlight.push(outcome === SENT);
      }
      if (outcome === DUPLICATED) this.#copy(message, nowS);
      else if (outcome === CORRUPTED) this.#corrupted.add(message);
      else if (outcome !== SENT) this.#arrive(message, nowS, outcome);
    }
  }

  /**
   * Records the outcome of the messages that have none at the end of the run.
   *
   * @param isReported Whether receipts may be missing. If not, those messages are still in flight.
   */
  end(endS: number, isReported = false): void {
    const record = (message: number, fromS: number, isCopy: boolean): void => {
      const unknown = isReported ? UNREPORTED : IN_FLIGHT;
      const outcome = this.#corrupted.delete(message) ? CORRUPTED : unknown;
      const toS = outcome === IN_FLIGHT ? Math.max(endS, fromS) : fromS;
      this.deliveries.add(message, fromS, toS, outcome, isCopy);
    };
    for (const [message, isInFlight] of this.#isInFlight.entries()) {
      if (isInFlight) record(message, this.sentS[message]!, false);
      this.#isInFlight[message] = false;
    }
    for (const [message, copies] of this.#copies) {
      for (const fromS of copies) record(message, fromS, true);
    }
    this.#copies.clear();
  }

  /** Returns a histogram of the send times up to `endS`, with `count` equal buckets. */
  activity(endS: number, count: number): Float64Array {
    const sent = new Float64Array(count);
    for (const atS of this.sentS) {
      // Robots keep sending for a moment after an observer's last round.
      if (atS <= endS) sent[Math.min(count - 1, Math.floor((atS / endS) * count))]! += 1;
    }
    return sent;
  }

  /** Returns the sender, receiver and body as one searchable string. */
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

  /** Returns the words of the secret in a message, as ranges of indexes, if they were recorded. */
  wordsOf(message: number): string | undefined {
    // Nested objects are skipped, because a protocol's own data may have the same keys.
    return /^\{[^{]*"(?:words|chunks)":"([\d,-]*)"/.exec(this.bodies[message]!)?.[1];
  }

  #copy(message: number, fromS: number): void {
    const copies = this.#copies.get(message);
    if (copies === undefined) this.#copies.set(message, [fromS]);
    else copies.push(fromS);
  }

  /**
   * Records the outcome of one copy of a message. Outcomes are assigned to the original first, and
   * then to its duplicates in the order they were created.
   */
  #arrive(message: number, toS: number, outcome: number): void {
    const isCopy = !this.#isInFlight[message];
    this.#isInFlight[message] = false;
    const copyS = isCopy ? this.#copies.get(message)?.shift() : undefined;
    this.deliveries.add(message, copyS ?? this.sentS[message]!, toS, outcome, isCopy);
  }
}

/** Formats the number of messages with each name, if they have any: ` (30 rumor, 12 useful)`. */
export function formatCountsByName(counts: Readonly<Record<string, number>> = {}): string {
  const parts = Object.entries(counts)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, count]) => `${formatThousands(count)} ${name}`);
  return parts.length > 0 ? ` (${parts.join(", ")})` : "";
}

/** Formats the counts that are not zero, each after a comma: `, 8 corrupted, 2 rejected`. */
export function formatOtherCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([name, count]) => (count > 0 ? `, ${formatThousands(count)} ${name}` : ""))
    .join("");
}
