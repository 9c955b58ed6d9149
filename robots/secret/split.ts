/**
 * Splits a secret into indexed words, so that joining them in order restores every byte.
 *
 * @module
 */

/**
 * Maximum size of one word of the secret. It is well below the message size limit. Longer words are
 * split.
 */
export const WORD_BYTES_MAX = 4096;

/** Maximum chunk size, chosen so that at least one chunk fits in an update. */
export const CHUNK_BYTES_MAX = 64 * 1024;

/**
 * Maximum number of words in a secret. A summary uses one bit per word, and it must fit in one
 * message together with an update.
 */
export const WORDS_MAX = 256 * 1024;

/**
 * Maximum size of a secret. The size is limited because each robot holds the whole secret in memory
 * and Redis stores every robot's share of it.
 */
export const SECRET_BYTES_MAX = 64 * 1024 * 1024;

const isSpace = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);

/** Splits a secret into words, each including its trailing whitespace. */
export function splitWords(secret: Uint8Array): Uint8Array[] {
  const words: Uint8Array[] = [];
  let start = 0;
  for (let i = 1; i <= secret.length; i++) {
    const boundary = i === secret.length || (isSpace(secret[i - 1]!) && !isSpace(secret[i]!));
    if (!boundary && i - start < WORD_BYTES_MAX) continue;
    words.push(secret.subarray(start, i));
    start = i;
  }
  return words;
}

/** Splits a secret into chunks if it has a chunk size, and otherwise into words. */
export function splitSecret(run: {
  secret: Uint8Array;
  chunkBytes?: number | undefined;
}): Uint8Array[] {
  return run.chunkBytes ? splitChunks(run.secret, run.chunkBytes) : splitWords(run.secret);
}

/** Joins words into one array, as `Buffer.concat` does, which a browser lacks. */
export function concatWords(words: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(words.reduce((sum, { length }) => sum + length, 0));
  words.reduce((offset, word) => (bytes.set(word, offset), offset + word.length), 0);
  return bytes;
}

/** Splits a secret into chunks of `chunkBytes`; the last chunk may be shorter. */
export function splitChunks(secret: Uint8Array, chunkBytes: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let start = 0; start < secret.length; start += chunkBytes) {
    chunks.push(secret.subarray(start, start + chunkBytes));
  }
  return chunks;
}

/** Base of the number in a generated word of a fixed size, which consists of digits and letters. */
const GENERATED_WORD_RADIX = 36;

/**
 * Generates the words of a secret. They are distinct, so that a misplaced word is detected, unless
 * `wordBytes` is too small to number them.
 *
 * @param wordBytes Size of each word. By default, the words are `word0 `, `word1 ` and so on.
 */
export function generateWords(count: number, wordBytes?: number): Uint8Array[] {
  const encoder = new TextEncoder();
  return Array.from({ length: count }, (_, index) =>
    encoder.encode(
      wordBytes === undefined
        ? `word${index} `
        : index.toString(GENERATED_WORD_RADIX).slice(-wordBytes).padEnd(wordBytes),
    ),
  );
}
