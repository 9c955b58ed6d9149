/**
 * Wire encoding of summary and update messages (proto/secret.proto).
 *
 * @module
 */
import { hearsay } from "../../proto/gen/hearsay.js";
import { Bitset } from "./bitset.ts";
import type { ReplicaCodec } from "../engine/replica.ts";
import type { SecretSummary, SecretUpdate, Word } from "./secret_replica.ts";

const { Summary, Update } = hearsay.v1;

/**
 * Creates the codec for a secret of `wordCount` words. Decoding rejects data that is inconsistent
 * with that word count.
 */
export function secretCodec(wordCount: number): ReplicaCodec<SecretSummary, SecretUpdate> {
  return {
    encodeSummary: (summary) =>
      Summary.encode({ wordCount, known: summary.toBytes() }).finish(true),
    decodeSummary(bytes) {
      const decoded = tryDecode(() => Summary.decode(bytes));
      if (decoded?.wordCount !== wordCount) return undefined;
      return Bitset.fromBytes(wordCount, decoded.known);
    },
    encodeUpdate,
    decodeUpdate(bytes) {
      const words = tryDecode(() => Update.decode(bytes))?.words as Word[] | undefined;
      return words !== undefined && isCanonical(words, wordCount) ? words : undefined;
    },
  };
}

/** Encodes an update. Each robot's initial share of the secret is stored in the same format. */
export function encodeUpdate(update: SecretUpdate): Uint8Array {
  return Update.encode({ words: update as Word[] }).finish(true);
}

/**
 * Checks that the word indexes in an update are in range and strictly ascending. This rules out
 * duplicates and gives each update a single encoding.
 */
function isCanonical(words: readonly Word[], wordCount: number): boolean {
  let last = -1;
  for (const { index } of words) {
    if (index <= last || index >= wordCount) return false;
    last = index;
  }
  return true;
}

function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}
