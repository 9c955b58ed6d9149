/**
 * Compares the speed of the robots' message codec with JSON, and measures the size of summary
 * messages.
 *
 * Rates are per CPU second. The targets cover only the wire codec, because the checksum and
 * validation cost the same for both.
 *
 * @module
 */
import { deepStrictEqual } from "node:assert";
import { Bitset } from "../robots/secret/bitset.ts";
import { secretCodec } from "../robots/secret/codec.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { json, protobuf, type WireMessage } from "./codec_contenders.ts";
import { engineMessage, robotsJson, robotsProtobuf } from "./codec_robots.ts";
import { interleave, ratio } from "./rounds.ts";
import { median } from "../tools/statistics.ts";

/** Number of messages per measurement round, chosen so that a round takes about 100 ms. */
const MESSAGES_PER_ROUND = 60_000;

/** Number of words in the secret. At one bit per word, a summary's bitset is 64 bytes. */
const WORD_COUNT = 512;

const SUMMARY_WORDS = [64, 512, 4096, 100_000];

/** Target overhead of an encoded summary message: its size in bytes minus the bitset. */
const SUMMARY_OVERHEAD_BYTES = 20;

export const codec: Benchmark = {
  name: "codec",
  description: "message encoding and decoding speed vs. JSON, and the size of summary messages",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [label, wire] of messages()) {
    progress(label);
    const message = engineMessage(wire, WORD_COUNT);
    const contenders = {
      ours: prepareCodec(protobuf, wire),
      json: prepareCodec(json, wire),
      robots: prepareCodec(robotsProtobuf(WORD_COUNT), message),
      robotsJson: prepareCodec(robotsJson(WORD_COUNT), message),
    };
    const count = quick ? MESSAGES_PER_ROUND / 6 : MESSAGES_PER_ROUND;
    const rates = await interleave(quick ? 3 : 9, {
      ours: () => contenders.ours.rate(count),
      json: () => contenders.json.rate(count),
      robots: () => contenders.robots.rate(count),
      robotsJson: () => contenders.robotsJson.rate(count),
    });
    type Name = keyof typeof rates;
    const row = (ours: Name, baseline: Name, name: string, suffix: string): Row => ({
      label: `${label}, ${contenders[ours].bytes} bytes${suffix}`,
      ours: millions(rates[ours]),
      baseline: `${millions(rates[baseline])} ${name}`,
      ...ratio(rates[ours], rates[baseline]),
    });
    const jsonName = `JSON (${contenders.json.bytes} bytes)`;
    rows.push({ ...row("ours", "json", jsonName, ""), target: atLeast(2) });
    rows.push(row("robots", "robotsJson", "equivalent JSON", ", with checksum and validation"));
  }
  return [...rows, ...SUMMARY_WORDS.map(summarySize)];
}

function messages(): [string, WireMessage][] {
  const head = { from: "r7", generation: 1, seq: 1234, lamport: 5678 };
  const known = new Uint8Array(WORD_COUNT / 8).fill(0b1010_0110);
  const update = Array.from({ length: 8 }, (_, i) => ({
    index: 60 * i + 1,
    value: Uint8Array.from({ length: 8 }, (_unused, j) => 97 + i + j),
  }));
  return [
    [
      `summary of ${WORD_COUNT} words`,
      { ...head, wantsUpdate: true, offersUpdate: true, summary: { wordCount: WORD_COUNT, known } },
    ],
    ["update with 8 words", { ...head, wantsUpdate: false, offersUpdate: false, update }],
  ];
}

/**
 * Prepares a codec for repeated encoding and decoding of one message.
 *
 * @throws Error if the message does not round-trip, since a lossy codec would have an unfair
 *   advantage.
 */
function prepareCodec<Message extends { readonly seq: number }>(
  candidate: {
    readonly encode: (message: Message) => Uint8Array;
    readonly decode: (bytes: Uint8Array) => Message;
  },
  message: Message,
): { readonly bytes: number; readonly rate: (count: number) => number } {
  // Copy the bytes, as if they had arrived from the network.
  const received = new Uint8Array(candidate.encode(message));
  deepStrictEqual(
    normalizeForComparison(candidate.decode(received)),
    normalizeForComparison(message),
  );
  return {
    bytes: received.length,
    rate(count) {
      // Use CPU time so that other processes do not affect the result.
      const before = process.cpuUsage();
      let sum = 0;
      for (let i = 0; i < count; i++) {
        if (candidate.encode(message).length === received.length)
          sum += candidate.decode(received).seq;
      }
      const { user, system } = process.cpuUsage(before);
      if (sum !== count * message.seq) throw new Error("message changed in a codec round trip");
      return count / ((user + system) / 1e6);
    },
  };
}

/** Normalizes byte arrays, bitsets and objects for deep comparison. */
function normalizeForComparison(value: unknown): unknown {
  if (value instanceof Bitset) return [...value.values()];
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (Array.isArray(value)) return value.map(normalizeForComparison);
  if (typeof value !== "object" || value === null) return value;
  const present = Object.entries(value).filter(([, each]) => each !== undefined);
  return Object.fromEntries(present.map(([name, each]) => [name, normalizeForComparison(each)]));
}

function millions(rates: readonly number[]): string {
  return `${(median(rates) / 1e6).toFixed(2)} M/s`;
}

/** Measures the size of a summary message in the worst case, when the robot knows every word. */
function summarySize(words: number): Row {
  const full = new Bitset(words);
  for (let index = 0; index < words; index++) full.add(index);
  const bytes = secretCodec(words).encodeSummary(full).length;
  const bits = Math.ceil(words / 8);
  return {
    label: `summary of ${words} words, overhead on ${bits}-byte bitset`,
    ours: `${bytes} bytes`,
    baseline: "",
    value: bytes - bits,
    unit: "bytes",
    target: atMost(SUMMARY_OVERHEAD_BYTES),
  };
}
