/**
 * Builds the records from which pages show the secret filling in and follow its words.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import { indexesOf, REPORTED_WORDS_MAX, tracedWords } from "../../lib/knowledge.ts";
import { type GroupLayout, groupOf } from "../../robots/redis/robot_groups.ts";
import { ranges } from "../../lib/format.ts";
import type {
  KnownWordsRecord,
  Learning,
  PageSecret,
  ReportWords,
} from "../web/client/panel_data.ts";

/** Maximum number of records of words in a report, which buffers them for the whole run. */
const RECORDS_MAX = 200_000;

/** Describes a secret to a page. @param preview The text of its first words, unless it is hidden. */
export function pageSecret(wordCount: number, preview?: readonly string[]): PageSecret {
  return { wordCount, shownCount: Math.min(wordCount, REPORTED_WORDS_MAX), words: preview ?? null };
}

/** Formats all traced indexes as ranges, such as `0-4,7`. */
export function wordRanges(indexes: readonly number[]): string {
  return ranges(tracedWords(indexes), Infinity);
}

/** Returns the sender that a message ID, such as `r2-1-7`, names. */
export function senderOf(messageId: string): NonNullable<Learning["from"]> {
  const parts = messageId.split("-");
  return { robot: parts.slice(0, -2).join("-"), generation: Number(parts.at(-2)) };
}

/** Follows which words the reporting robot of each node knows. */
export class KnownWordsTracker {
  /** The latest record of each node. */
  readonly latest = new Map<string, KnownWordsRecord>();
  readonly #wordCount: number;
  readonly #startedAtMs: number;
  readonly #layout: GroupLayout | undefined;

  constructor(wordCount: number, startedAtMs: number, layout: GroupLayout | undefined) {
    this.#wordCount = wordCount;
    this.#startedAtMs = startedAtMs;
    this.#layout = layout;
  }

  /** Returns a record if the event changes what its node is known to know. */
  apply({ kind, robot, atMs, knownWords }: HearsayEvent): KnownWordsRecord | undefined {
    const isGone = kind === "died" || kind === "removed";
    if (!knownWords && !isGone && kind !== "winner") return undefined;
    const node = this.#layout === undefined ? robot : groupOf(this.#layout, robot);
    const before = this.latest.get(node);
    if (isGone && robot !== node && robot !== before?.robot) return undefined;
    if (!isGone && before?.isWinner) return undefined;
    const record: KnownWordsRecord = {
      atS: Math.max(0, (atMs ?? 0) - this.#startedAtMs) / 1000,
      node,
      robot: knownWords?.robot || robot,
      isWinner: kind === "winner",
      count: kind === "winner" ? this.#wordCount : (knownWords?.count ?? 0),
      bitset: [...(knownWords?.bitset ?? [])],
    };
    if (JSON.stringify({ ...before, atS: record.atS }) === JSON.stringify(record)) return undefined;
    this.latest.set(node, record);
    return record;
  }
}

/** Collects who learned which words in a real run, for its report. */
export class WordRecording {
  readonly #secret: PageSecret;
  readonly #startedAtMs: number;
  readonly #isGrouped: boolean;
  readonly #tracker: KnownWordsTracker;
  readonly #knownWords: KnownWordsRecord[] = [];
  /** Keyed by process and sequence number, because a batch of events can be sent twice. */
  readonly #learnings = new Map<string, HearsayEvent>();

  constructor(secret: PageSecret, startedAtMs: number, layout: GroupLayout) {
    this.#secret = secret;
    this.#startedAtMs = startedAtMs;
    this.#isGrouped = (layout.robotsPerProcess ?? 1) > 1;
    this.#tracker = new KnownWordsTracker(secret.wordCount, startedAtMs, layout);
  }

  /** Whether further events are ignored. */
  get isFull(): boolean {
    return this.#knownWords.length + this.#learnings.size >= RECORDS_MAX;
  }

  apply(event: HearsayEvent): void {
    if (this.isFull) return;
    const { robot, generation, seq, learned } = event;
    const record = this.#tracker.apply(event);
    if (record && (this.#isGrouped || record.isWinner)) this.#knownWords.push(record);
    if (learned && !this.#isGrouped) this.#learnings.set(`${robot} ${generation} ${seq}`, event);
  }

  /** Returns the records. @param indexOf Finds a message in the recording of the same events. */
  finish(indexOf: (messageId: string) => number | undefined): ReportWords {
    const learnings = Array.from(this.#learnings.values(), (event): Learning => {
      const id = event.messageIds?.[0];
      return {
        atS: Math.max(0, Math.round(((event.atMs ?? 0) - this.#startedAtMs) * 1000)) / 1e6,
        robot: event.robot,
        generation: event.generation ?? 0,
        words: wordRanges(indexesOf(event.learned)),
        known: event.known ?? 0,
        // A robot that publishes a word learns it from itself, without a message.
        ...(event.peers?.[0] === event.robot && {
          from: { robot: event.robot, generation: event.generation ?? 0 },
        }),
        ...(id && { from: senderOf(id), message: indexOf(id) }),
      };
    });
    learnings.sort((a, b) => a.atS - b.atS);
    return { secret: this.#secret, knownWords: this.#knownWords, learnings };
  }
}
