/**
 * Wire codecs under comparison: generated protobuf code and JSON.
 *
 * @module
 */
import { hearsay } from "../proto/gen/hearsay.js";

const { Envelope, Summary, Update } = hearsay.v1;

export interface WireMessage {
  readonly from: string;
  readonly generation: number;
  readonly seq: number;
  readonly lamport: number;
  readonly wantsUpdate: boolean;
  readonly offersUpdate: boolean;
  readonly summary?: WireSummary | undefined;
  readonly update?: WireWord[] | undefined;
}

export interface WireSummary {
  readonly wordCount: number;
  /** Bitset that indicates which words of the secret the sender knows. */
  readonly known: Uint8Array;
}

export interface WireWord {
  readonly index: number;
  readonly value: Uint8Array;
}

export interface WireCodec {
  readonly encode: (message: WireMessage) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => WireMessage;
}

/**
 * The generated protobuf codec that robots use. It encodes each message as an envelope containing a
 * summary or an update.
 */
export const protobuf: WireCodec = {
  encode({ from, generation, seq, lamport, wantsUpdate, offersUpdate, summary, update }) {
    return Envelope.encode({
      from,
      generation,
      seq,
      lamport,
      wantsUpdate,
      offersUpdate,
      summary: summary === undefined ? null : Summary.encode(summary).finish(true),
      update: update === undefined ? null : Update.encode({ words: update }).finish(true),
    }).finish(true);
  },
  decode(bytes) {
    const { from, generation, seq, lamport, wantsUpdate, offersUpdate, summary, update } =
      Envelope.decode(bytes);
    return {
      from,
      generation,
      seq,
      lamport,
      wantsUpdate,
      offersUpdate,
      summary: summary ? Summary.decode(summary) : undefined,
      update: update ? (Update.decode(update).words as WireWord[]) : undefined,
    };
  },
};

/** JSON form of a message, with binary fields encoded as base64. */
interface JsonMessage extends Omit<WireMessage, "summary" | "update"> {
  readonly summary?: { readonly wordCount: number; readonly known: string } | undefined;
  readonly update?: { readonly index: number; readonly value: string }[] | undefined;
}

export const json: WireCodec = {
  encode({ from, generation, seq, lamport, wantsUpdate, offersUpdate, summary, update }) {
    const message: JsonMessage = {
      from,
      generation,
      seq,
      lamport,
      wantsUpdate,
      offersUpdate,
      summary: summary && { wordCount: summary.wordCount, known: toBase64(summary.known) },
      update: update?.map(({ index, value }) => ({ index, value: toBase64(value) })),
    };
    return Buffer.from(JSON.stringify(message));
  },
  decode(bytes) {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const { from, generation, seq, lamport, wantsUpdate, offersUpdate, summary, update } =
      JSON.parse(buffer.toString()) as JsonMessage;
    return {
      from,
      generation,
      seq,
      lamport,
      wantsUpdate,
      offersUpdate,
      summary: summary && {
        wordCount: summary.wordCount,
        known: Buffer.from(summary.known, "base64"),
      },
      update: update?.map(({ index, value }) => ({ index, value: Buffer.from(value, "base64") })),
    };
  },
};

function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}
