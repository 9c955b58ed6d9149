/**
 * Captures and injects the decrypted messages of a mesh node, as a peer with the key could.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import { DeltaDecoder, encodeDelta, type Entry } from "../../mesh/dots/delta.ts";
import { robotId } from "../../lib/ids.ts";
import { checksumOf } from "../../lib/checksum.ts";
import { ACK, PING } from "../../mesh/membership/membership_message.ts";
import {
  APPLICATION,
  MEMBERSHIP,
  OBSERVE,
  REPLICATION,
  REPORT,
  withType,
} from "../../mesh/node/message.ts";
import { decodeFrame, encodeFrame } from "../../mesh/replication/frame.ts";
import { decodeReport } from "../../mesh/monitoring/report.ts";
import { MESSAGE_BYTES_MAX, type Transport } from "../../lib/transport/transport.ts";
import { type Sample, traceFields, withProtobufFields } from "./fields.ts";
import type { Mutator } from "./mutator.ts";

/** Number of recent messages kept per kind. Recent ones refer to requests that are still open. */
const SAMPLES_PER_KIND = 4;

export class Wiretap {
  /** Entries that arrived before the first injection. */
  readonly entries: Entry[] = [];
  readonly #samples = new Map<string, Sample[]>();
  readonly #refreshAt = new Map<string, number>();
  #deliver: (message: Uint8Array) => void = () => {};
  #injectedCount = 0;

  /** Taps a transport that has not been started. */
  attach(transport: Transport): void {
    const start = transport.start.bind(transport);
    transport.start = (handlers) => {
      this.#deliver = (message) => handlers.message(message, "peer");
      return start({
        ...handlers,
        message: (message, source) =>
          this.#capture(message, (bytes) => handlers.message(bytes, source)),
      });
    };
  }

  /** Picks a captured message. All kinds that match `kinds` are equally likely. */
  sample(mutator: Mutator, kinds: RegExp): Sample {
    const matching = [...this.#samples.keys()].filter((kind) => kinds.test(kind));
    if (matching.length === 0) throw new Error(`no message of kind ${kinds} was captured`);
    return mutator.pick(this.#samples.get(mutator.pick(matching))!);
  }

  /** Delivers a message. Repairs the checksum of a frame, which would hide every other check. */
  inject(bytes: Uint8Array): void {
    const message = bytes.subarray(0, MESSAGE_BYTES_MAX);
    const end = message.length - 4;
    if ((message[0] === REPLICATION || message[0] === APPLICATION) && end > 0)
      message.set(new ByteWriter().fixed(checksumOf(message.subarray(1), end - 1)).finish(), end);
    this.#injectedCount += 1;
    this.#deliver(message);
  }

  /** Pushes an entry that the node has not seen. Each replaces the eighth entry before it. */
  write(entry: Omit<Entry, "writer" | "seq">): void {
    const seq = this.#injectedCount + 1;
    const writer = "forger";
    const removed = seq > 8 ? [[1, seq - 8] as const] : [];
    const section = { writer, requires: 0, seq, removed, entries: [{ ...entry, writer, seq }] };
    const page = Buffer.concat(Array.from(encodeDelta([section]), ({ bytes }) => bytes));
    const origin = { from: robotId("peer"), generation: 1, seq };
    const header = { kind: "push", root: "peer" } as const;
    this.inject(
      withType(REPLICATION, encodeFrame({ ...origin, type: "lastPage", index: 0, header, page })),
    );
  }

  #capture(message: Uint8Array, deliver: (bytes: Uint8Array) => void): void {
    const kind = this.#classify(message);
    // Tracing is slow, so refresh each kind at most once per 200 injections.
    const isFresh = this.#injectedCount < (this.#refreshAt.get(kind) ?? 0);
    if (isFresh && this.#samples.get(kind)?.length === SAMPLES_PER_KIND) return deliver(message);
    this.#refreshAt.set(kind, this.#injectedCount + 200);
    const traced = traceFields(message, deliver);
    const sample = message[0] === REPORT ? withProtobufFields(traced) : traced;
    this.#samples.set(
      kind,
      [sample, ...(this.#samples.get(kind) ?? [])].slice(0, SAMPLES_PER_KIND),
    );
  }

  /** Returns the kind of a message, and records the entries that it carries. */
  #classify(message: Uint8Array): string {
    const [type, subtype] = message;
    if (type === MEMBERSHIP)
      return `membership ${subtype === PING || subtype === ACK ? "probe " : ""}${subtype}`;
    if (type === OBSERVE) return "subscription";
    if (type === REPORT)
      return `report ${decodeReport(message.subarray(1))?.members.length === 0 ? "events" : "members"}`;
    if (type !== REPLICATION) return `application ${subtype}`;
    const frame = decodeFrame(message.subarray(1))!;
    const decoder = new DeltaDecoder();
    if (this.#injectedCount === 0 && decoder.add(frame.page))
      this.entries.push(...decoder.delta.flatMap(({ entries }) => entries));
    return `${frame.header.kind} ${frame.type}`;
  }
}
