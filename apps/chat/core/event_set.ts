/**
 * A grow-only set of chat events, keyed by content hash and verified on receipt. It has no
 * deletions, versions or causal context, so a peer can only add events that their author signed
 * (Kleppmann 2022, "Making CRDTs Byzantine Fault Tolerant").
 *
 * ```text
 * entry   canonical ChatRecord, SHA-256 of that record
 * ```
 *
 * Reconciliation identifies an entry by a non-cryptographic hash of its bytes. The trailing SHA-256
 * keeps an attacker from choosing those bytes to match the ID of another author's event.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { equalBytes } from "../../../lib/bytes.ts";
import type { Entries, EntryWatcher, JoinOutcome } from "../../../crdt/types/entries.ts";
import { type ChatEvent, DEPENDENCIES_MAX } from "./event.ts";
import { verifyEvent } from "./identity.ts";
import { decodeRecord, encodeRecord, isEvent } from "./record.ts";
import { validateName, validateText } from "./text_rules.ts";

export const HASH_BYTES = 32;

/** A public key and a generation. The length is fixed because other events repeat this name. */
const AUTHOR = /^[\w-]{43}\.[\da-z]{11}$/;

export class EventSet implements Entries {
  readonly #entries = new Map<string, Uint8Array>();
  readonly #onAdded: (event: ChatEvent) => void;
  #watcher: EntryWatcher | undefined;

  /** @param onAdded Called once for each event. */
  constructor(onAdded: (event: ChatEvent) => void) {
    this.#onAdded = onAdded;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Adds a local or stored event without verifying it, and returns its key. */
  add(event: ChatEvent): string {
    const entry = encodeEntry(event);
    const key = this.keyOf(entry);
    if (this.#entries.has(key)) return key;
    this.#entries.set(key, entry);
    this.#watcher?.changed(key, undefined, entry);
    this.#onAdded(event);
    return key;
  }

  keys(): string[] {
    return [...this.#entries.keys()].sort();
  }

  entry(key: string): Uint8Array | undefined {
    return this.#entries.get(key);
  }

  /** Returns the hash that an entry claims to have. {@linkcode join} verifies it. */
  keyOf(entry: Uint8Array): string {
    return Buffer.from(entry.subarray(-HASH_BYTES)).toString("base64url");
  }

  check(entry: Uint8Array): JoinOutcome {
    // Skip known events, because signature verification is slow.
    if (this.#entries.has(this.keyOf(entry))) return "known";
    const event = decodeEntry(entry);
    // Accept only the canonical encoding, so that a relay cannot create variants of an event.
    return event && equalBytes(encodeEntry(event), entry) && isValid(event) ? "added" : "malformed";
  }

  join(entry: Uint8Array): JoinOutcome {
    const outcome = this.check(entry);
    if (outcome === "added") this.add(decodeEntry(entry)!);
    return outcome;
  }

  watch(watcher: EntryWatcher): void {
    this.#watcher = watcher;
  }
}

export function encodeEntry(event: ChatEvent): Uint8Array {
  const record = encodeRecord(event);
  return Buffer.concat([record, createHash("sha256").update(record).digest()]);
}

function decodeEntry(entry: Uint8Array): ChatEvent | undefined {
  try {
    const record = decodeRecord(entry.subarray(0, -HASH_BYTES));
    return record && isEvent(record) ? record : undefined;
  } catch {
    // The bytes are not a protobuf message.
    return undefined;
  }
}

/** Checks the signature and every limit, since the author's client may have skipped validation. */
function isValid(event: ChatEvent): boolean {
  const dependencies = Object.keys(event.seen);
  if (dependencies.length > DEPENDENCIES_MAX) return false;
  if (![event.author, ...dependencies].every((author) => AUTHOR.test(author))) return false;
  if ("text" in event && validateText(event.text) !== undefined) return false;
  if ("name" in event && validateName(event.name) !== undefined) return false;
  return verifyEvent(event);
}
