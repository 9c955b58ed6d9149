/**
 * Non-cryptographic hash of all message events, used to check that two runs took the same steps.
 *
 * @module
 */
import { hash32 } from "../../../lib/random.ts";
import { stringifyJson } from "../../../lib/json.ts";
import { TraceHash } from "../../../lib/simulation/trace_hash.ts";
import type { Envelope, NetworkJournal, EnvelopeLossReason } from "../network/envelope.ts";

const SENT = 1;
const RECEIVED = 2;
const DUPLICATED = 3;
const LOST: Readonly<Record<EnvelopeLossReason, number>> = { loss: 4, cut: 5, down: 6, gone: 7 };

/** Timestamps are hashed as microseconds, so 32 bits cover about an hour. */
const NS_PER_US = 1000;

export class TraceJournal implements NetworkJournal {
  readonly #hash = new TraceHash();

  /** The hash as 16 hexadecimal digits. */
  get text(): string {
    return this.#hash.text;
  }

  sent(envelope: Envelope, atNs: number): void {
    const { src, dest, body, line } = envelope;
    this.#hash.add(hash32(src), hash32(dest), hash32(line ?? stringifyJson(body)));
    this.#add(SENT, envelope, atNs);
  }

  received(envelope: Envelope, atNs: number): void {
    this.#add(RECEIVED, envelope, atNs);
  }

  lost(envelope: Envelope, atNs: number, reason: EnvelopeLossReason): void {
    this.#add(LOST[reason], envelope, atNs);
  }

  duplicated(envelope: Envelope, atNs: number): void {
    this.#add(DUPLICATED, envelope, atNs);
  }

  #add(kind: number, { id }: Envelope, atNs: number): void {
    this.#hash.add(kind, id, Math.floor(atNs / NS_PER_US) | 0);
  }
}
