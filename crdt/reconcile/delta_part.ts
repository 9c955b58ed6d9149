/**
 * Payload of a delta response message: claims and entries.
 *
 * ```text
 * part    claims, entries
 * claim   origin, from, number of versions covered
 * ```
 *
 * A claim states that the sender has seen every version in the range (from, to]. If the receiver is
 * missing one of these versions, that version is either in this message or superseded. A claim
 * stays valid even if other messages are lost. Consecutive versions need no claim.
 *
 * @module
 */
import { type ByteReader, type ByteWriter, numberBytes, utf8 } from "../../lib/bytes.ts";
import { writeEntries } from "./entry_transfer.ts";

export interface VersionClaim {
  readonly origin: string;
  readonly from: number;
  readonly to: number;
}

export interface DeltaPart {
  readonly claims: readonly VersionClaim[];
  readonly entries: readonly Uint8Array[];
}

/**
 * Maximum encoded size of an origin name, including its length prefix. Three names must fit in a
 * 512-byte message. Origins are node names, which are short in practice.
 */
const ORIGIN_BYTES_MAX = 128;

export function originFits(origin: string): boolean {
  return textBytes(origin) <= ORIGIN_BYTES_MAX;
}

export function textBytes(text: string): number {
  const { length } = utf8(text);
  return length + numberBytes(length);
}

const COUNTS_BYTES_MAX = 3 + 3;

export function writePart(writer: ByteWriter, { claims, entries }: DeltaPart): void {
  writer.number(claims.length);
  for (const { origin, from, to } of claims)
    writer
      .text(origin)
      .number(from)
      .number(to - from);
  writeEntries(writer, entries);
}

/** Reads the version ranges that a response covers, leaving `reader` positioned at the entries. */
export function readClaims(reader: ByteReader): VersionClaim[] {
  const claims: VersionClaim[] = [];
  for (let count = reader.count(3); count > 0 && reader.ok; count--) {
    const origin = reader.text();
    const from = reader.number();
    const to = from + reader.number();
    // Origin names must not be empty.
    if (!originFits(origin) || origin === "" || to === from || !Number.isSafeInteger(to)) {
      reader.fail();
    }
    claims.push({ origin, from, to });
  }
  return claims;
}

/**
 * Splits a response (entries and the version ranges they cover) into parts that each fit in one
 * message.
 */
export class PartPacker {
  /** Number of bytes available for version ranges and entries in one response message. */
  readonly partBytesMax: number;
  readonly #partsMax: number;
  readonly #parts: { claims: VersionClaim[]; entries: Uint8Array[] }[] = [
    { claims: [], entries: [] },
  ];
  #bytes = 0;

  /** @param bytesMax Maximum payload size of one response message. */
  constructor(bytesMax: number, partsMax: number) {
    this.partBytesMax = bytesMax - COUNTS_BYTES_MAX;
    this.#partsMax = partsMax;
  }

  get part(): number {
    return this.#parts.length - 1;
  }

  get used(): number {
    return this.part * this.partBytesMax + this.#bytes;
  }

  fits(bytes: number): boolean {
    return this.#bytes + bytes <= this.partBytesMax;
  }

  reserve(bytes: number): void {
    this.#bytes += bytes;
  }

  add(entry: Uint8Array, bytes: number): void {
    this.#parts.at(-1)!.entries.push(entry);
    this.#bytes += bytes;
  }

  claim(claim: VersionClaim): void {
    this.#parts.at(-1)!.claims.push(claim);
  }

  /**
   * Starts the next message of the response. Returns false if the response already has the maximum
   * number of messages.
   */
  next(): boolean {
    if (this.#parts.length === this.#partsMax) return false;
    this.#parts.push({ claims: [], entries: [] });
    this.#bytes = 0;
    return true;
  }

  finish(): DeltaPart[] {
    return this.#parts.filter(({ claims, entries }) => claims.length > 0 || entries.length > 0);
  }
}
