/**
 * Learns the structure of a message by watching its decoder read it, so that the fuzzer needs no
 * copy of any wire format.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";

const READ_METHODS = ["number", "text", "bytes", "fixed", "raw"] as const;

/** The byte range of one read, including any length prefix. Fields can contain other fields. */
export interface Field {
  readonly kind: (typeof READ_METHODS)[number];
  readonly start: number;
  readonly end: number;
}

/** A valid message and its fields, in the order in which they were read. */
export interface Sample {
  readonly bytes: Uint8Array;
  readonly fields: readonly Field[];
}

/** The trace in progress. Patching the reader for each trace would keep deoptimizing every decoder. */
let trace: { readonly bytes: Uint8Array; readonly fields: Field[] } | undefined;

for (const kind of READ_METHODS) {
  const read = Reflect.get(ByteReader.prototype, kind) as (count?: number) => unknown;
  Reflect.set(ByteReader.prototype, kind, function (this: ByteReader, count?: number): unknown {
    const current = trace;
    if (current === undefined) return read.call(this, count);
    // Do not record the reads that make up this one.
    trace = undefined;
    // An empty view reveals the reader's position within the message.
    const { buffer, byteOffset: start } = this.raw(0);
    const value = read.call(this, count);
    if (buffer === current.bytes.buffer)
      current.fields.push({ kind, start, end: this.raw(0).byteOffset });
    trace = current;
    return value;
  });
}

/** Records the fields that `decode` reads from `message` through a `ByteReader`. */
export function traceFields(message: Uint8Array, decode: (bytes: Uint8Array) => unknown): Sample {
  const bytes = new Uint8Array(message);
  const fields: Field[] = [{ kind: "raw", start: 0, end: bytes.length }];
  trace = { bytes, fields };
  try {
    decode(bytes);
  } finally {
    trace = undefined;
  }
  return { bytes, fields };
}

/** Reads the top-level fields of a protobuf message, whose own decoder cannot be traced. */
export function readProtobuf(bytes: Uint8Array): void {
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
    const wireType = reader.number() % 8;
    if (wireType === 0) reader.number();
    else if (wireType === 2) reader.bytes();
    else reader.raw(wireType === 1 ? 8 : 4);
  }
}

/** Adds the fields of the protobuf messages that the `bytes` fields of `sample` contain. */
export function withProtobufFields({ bytes, fields }: Sample): Sample {
  const nested = traceFields(bytes, (copy) => {
    for (const { kind, start } of fields)
      if (kind === "bytes") readProtobuf(new ByteReader(copy.subarray(start)).bytes());
  });
  return { bytes, fields: [...fields, ...nested.fields] };
}

/** Replaces fields and corrects the length prefixes of the fields that contain them. */
export function replaceFields(
  { bytes, fields }: Sample,
  replacements: ReadonlyMap<Field, Uint8Array>,
): Uint8Array {
  const replaced = [...replacements.keys()];
  const encloses = (outer: Field): boolean =>
    outer.kind === "bytes" &&
    replaced.some(({ start, end }) => start > outer.start && start < outer.end && end <= outer.end);
  const pending = fields
    .filter((field) => replacements.has(field) || encloses(field))
    .sort((a, b) => a.start - b.start);
  const encodeRange = (start: number, end: number): Uint8Array => {
    const writer = new ByteWriter(end - start + 16);
    let offset = start;
    while (pending.length > 0 && pending[0]!.start < end) {
      const field = pending.shift()!;
      if (field.start < offset) continue;
      writer.raw(bytes.subarray(offset, field.start));
      offset = field.end;
      if (replacements.has(field)) writer.raw(replacements.get(field)!);
      else {
        const length = new ByteReader(bytes.subarray(field.start)).number();
        writer.bytes(encodeRange(field.end - length, field.end));
      }
    }
    return writer.raw(bytes.subarray(offset, end)).view(0);
  };
  return encodeRange(0, bytes.length);
}
