/**
 * Mutants of the message envelope, checksum and codec.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

const WIRE = { wire: true } as const;

export const WIRE_MUTANTS: readonly Mutant[] = [
  ...inFile(
    "robots/engine/envelope.ts",
    [
      {
        name: "envelope-checksum-shifted",
        find: "bytes[end + 2] = checksum >>> 8;",
        replace: "bytes[end + 2] = checksum >>> 7;",
        description: "writes an incorrect checksum, so messages are rejected",
      },
      {
        name: "envelope-trusts-bytes",
        find: '  if (!isChecksumValid(bytes)) return failure("the checksum does not match");\n',
        replace: "",
        description: "accepts corrupted messages",
      },
      {
        name: "envelope-weak-checksum",
        find: "return stored >>> 0 === checksumOf(bytes, end);",
        replace: "return (stored & 7) === (checksumOf(bytes, end) & 7);",
        description: "verifies only three bits of the checksum",
      },
      {
        name: "envelope-without-want",
        find: "    lamport,\n    wantsUpdate,\n    offersUpdate,\n    summary: summary",
        replace: "    lamport,\n    offersUpdate,\n    summary: summary",
        description: "does not encode the request flag",
      },
      {
        name: "envelope-without-offer",
        find: "    wantsUpdate,\n    offersUpdate,\n    summary: summary",
        replace: "    wantsUpdate,\n    summary: summary",
        description: "does not encode the offer flag",
      },
      {
        name: "envelope-without-update",
        find: "update: update === undefined ? null : codec.encodeUpdate(update),",
        replace: "update: null,",
        description: "does not encode updates",
      },
      {
        name: "envelope-without-summary",
        find: "envelope.summary ? codec.decodeSummary(envelope.summary) : undefined",
        replace: "undefined",
        description: "does not decode summaries",
      },
      {
        name: "envelope-summary-for-update",
        find: "const update = envelope.update ? codec.decodeUpdate(envelope.update) : undefined;",
        replace:
          "const update = envelope.update ? codec.decodeUpdate(envelope.summary ?? envelope.update) : undefined;",
        description: "typo: decodes the summary as the update if both are present",
      },
      {
        name: "envelope-limit-in-kib",
        find: "bytes.length > MESSAGE_BYTES_MAX)",
        replace: "bytes.length > MESSAGE_BYTES_MAX / 1024)",
        description: "unit error: the message size limit is 1,024 times too small",
      },
      {
        name: "envelope-offer-is-request",
        find: "    from,\n    generation,\n    seq,\n    lamport,\n    wantsUpdate,\n    offersUpdate,\n    summary,\n    update,\n",
        replace:
          "    from,\n    generation,\n    seq,\n    lamport,\n    wantsUpdate: wantsUpdate || offersUpdate,\n    offersUpdate,\n    summary,\n    update,\n",
        description: "decodes an offer as a request",
      },
      {
        name: "envelope-without-stamp",
        find: "    seq,\n    lamport,\n    wantsUpdate,\n    offersUpdate,\n    summary: summary",
        replace: "    seq,\n    wantsUpdate,\n    offersUpdate,\n    summary: summary",
        description: "does not encode the Lamport timestamp",
      },
      {
        name: "envelope-update-or-summary",
        find: "summary: summary === undefined ? null",
        replace: "summary: summary === undefined || update !== undefined ? null",
        description: "omits the summary if the message has an update",
      },
    ],
    WIRE,
  ),
  ...inFile(
    "lib/checksum.ts",
    [
      {
        name: "checksum-skips-last-bytes",
        find: "? plainChecksum(bytes, end)",
        replace: "? plainChecksum(bytes, end - 4)",
        description: "the checksum skips the last four bytes",
      },
      {
        name: "checksum-three-of-four",
        find: " | (bytes[i + 3]! << 24);",
        replace: ";",
        description: "the checksum skips every fourth byte",
      },
      {
        name: "checksum-without-rest",
        find: "  for (; i < end; i++) sum = TABLES[(sum ^ bytes[i]!) & 255]! ^ (sum >>> 8);\n",
        replace: "",
        description: "the checksum skips bytes after the last full 32-bit block",
      },
    ],
    WIRE,
  ),
  ...inFile(
    "robots/secret/codec.ts",
    [
      {
        name: "codec-rejects-word-zero",
        find: "let last = -1;",
        replace: "let last = 0;",
        description: "off by one: rejects updates that contain word 0",
      },
      {
        name: "codec-rejects-last-word",
        find: "index >= wordCount) return false;",
        replace: "index >= wordCount - 1) return false;",
        description: "off by one: rejects updates that contain the last word",
      },
      {
        name: "codec-rejects-neighbors",
        find: "if (index <= last ||",
        replace: "if (index <= last + 1 ||",
        description: "off by one: rejects updates with consecutive indexes",
      },
      {
        name: "codec-count-of-known",
        find: "Summary.encode({ wordCount, ...fieldsOf(summary) })",
        replace: "Summary.encode({ wordCount: summary.count, ...fieldsOf(summary) })",
        description: "encodes the known count as the total, so summaries are rejected",
      },
      {
        name: "codec-omits-last-word",
        find: "Update.encode({ words: update as Word[] })",
        replace: "Update.encode({ words: update.slice(0, -1) as Word[] })",
        description: "off by one: does not encode the last word",
      },
    ],
    WIRE,
  ),
];
