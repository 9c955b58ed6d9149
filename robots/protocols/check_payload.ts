/**
 * Checks the content of a message that a protocol sends.
 *
 * @module
 */
import { formatThousands, pluralize, quote, quoteNumber } from "../../lib/format.ts";
import { isObject } from "../../lib/json.ts";
import { Bitset } from "../secret/bitset.ts";
import {
  type SecretReplica,
  type SecretUpdate,
  UPDATE_BYTES_MAX,
  WORD_OVERHEAD_BYTES_MAX,
} from "../secret/secret_replica.ts";
import { checkProperties } from "./choice.ts";
import type { ProtocolPayload } from "./types.ts";

const PAYLOAD_FIELDS = ["words", "indexes", "data", "sizeBytes"];

/** @throws Error unless `payload` is an object with only the fields of a message. */
export function checkPayload(payload: ProtocolPayload): void {
  if (!isObject(payload) || Symbol.iterator in payload)
    throw new Error(`a message must be an object such as { words: [0] }, got ${quote(payload)}`);
  for (const key in payload) {
    // Searching the list for each key of each message would be several times slower.
    if (key !== "data" && key !== "words" && key !== "indexes")
      checkProperties(payload, PAYLOAD_FIELDS, "the message");
  }
}

/** Validates the words of a message, and sorts them. Returns `undefined` if there are none. */
export function updateOf(
  words: Iterable<number>,
  replica: SecretReplica,
): SecretUpdate | undefined {
  const { known } = replica;
  // The messages of a stream have one word, and a bitset would grow with the stream's length.
  if (Array.isArray(words) && words.length === 1) {
    const word: number = words[0];
    if (Number.isInteger(word) && word >= 0 && known.has(word)) return replica.updateOf(words);
  }
  const set = toBitset(words, known.size, "words");
  if (!set?.exceeds(known)) return set && replica.updateOf(set.toArray());
  throw new Error(`cannot send word ${set.nextBeyond(known, 0)}, which the robot does not know`);
}

/** Validates a list of words. Returns `undefined` if it is empty. */
export function toBitset(
  words: Iterable<number>,
  wordCount: number,
  field: string,
): Bitset | undefined {
  if (typeof words?.[Symbol.iterator] !== "function")
    throw new Error(`${field} must be a list such as [0, 1], got ${quote(words)}`);
  const list: readonly number[] = Array.isArray(words) ? words : [...words];
  if (list.length === 0) return undefined;
  const set = Bitset.fromArray(wordCount, list);
  if (set !== undefined) return set;
  const invalid = list.find((word) => Bitset.fromArray(wordCount, [word]) === undefined);
  throw new Error(
    `${field} must be integers from 0 to ${wordCount - 1}, got ${quoteNumber(invalid)}`,
  );
}

/** @throws Error if the words and the data do not fit in one message. */
export function checkMessageSize(update: SecretUpdate, dataBytes: number): void {
  let bytes = dataBytes;
  for (const { value } of update) bytes += value.length + WORD_OVERHEAD_BYTES_MAX;
  if (bytes <= UPDATE_BYTES_MAX) return;
  const content = `${pluralize(update.length, "word")}${dataBytes === 0 ? "" : " and data"}`;
  const advice =
    update.length > 1 ? "send one message for each of robot.batches(words)" : "send less data";
  throw new Error(
    `a message with ${content} takes ${formatThousands(bytes)} bytes, but the limit is ${formatThousands(UPDATE_BYTES_MAX)}; ${advice}`,
  );
}
