/**
 * Chat events: immutable JSON values from which all other chat state is derived.
 *
 * @module
 */
import { isObject } from "../../../lib/json.ts";

/** Maps each author to a sequence number. */
export type Heads = Readonly<Record<string, number>>;

/**
 * Latest valid timestamp (14 March 2255). The bound stops a faulty or malicious peer from pushing
 * clocks out of the safe integer range.
 */
export const TIME_MS_MAX = 9e12;

/**
 * Maximum number of dependencies that an event lists. Without a limit, a member could invent enough
 * authors to make the next event of every other participant too large to send.
 */
export const DEPENDENCIES_MAX = 64;

/** Fields common to all events. */
type EventHeader = {
  /**
   * Author id, which combines the participant's public key (Ed25519, base64url) with its process
   * generation; see {@linkcode generationName}. Including the generation keeps event keys unique
   * across restarts. Use `nodeOf` to extract the public key.
   */
  readonly author: string;
  /** Per-author sequence number, starting at 1. */
  readonly seq: number;
  /**
   * Causal dependencies: the latest event that the author had seen from each of the other authors.
   * To save space, transitive dependencies are omitted.
   */
  readonly seen: Heads;
  /**
   * Hybrid logical timestamp in integer milliseconds since the Unix epoch. It follows the mesh
   * clock but is always later than any event that the author had seen. Events are sorted by this
   * field, then by author.
   */
  readonly orderMs: number;
  /**
   * The author's wall clock in integer milliseconds since the Unix epoch. Used only for display.
   */
  readonly wallMs: number;
  /** Ed25519 signature of {@linkcode signedText} in base64url; empty if signing is disabled. */
  readonly signature: string;
};

export type Joined = EventHeader & { readonly kind: "joined"; readonly name: string };
/** Event recording that a participant changed its display name. */
export type Named = EventHeader & { readonly kind: "named"; readonly name: string };
export type Left = EventHeader & { readonly kind: "left" };
export type ChatMessage = EventHeader & { readonly kind: "message"; readonly text: string };

export type ChatEvent = Joined | Named | Left | ChatMessage;

/** Returns an event's position in its author's log. Only a malicious author uses one twice. */
export function eventKey({ author, seq }: Pick<ChatEvent, "author" | "seq">): string {
  return `${author}/${seq}`;
}

/**
 * Returns the send time to display, in milliseconds since the Unix epoch. A fast clock can inflate
 * either {@linkcode ChatEvent.orderMs} or `wallMs`, so the earlier value is used.
 */
export function displayTimeMs({ orderMs, wallMs }: ChatEvent): number {
  return Math.min(orderMs, wallMs);
}

/** Returns the canonical string to sign, which covers every field except the signature. */
export function signedText(event: ChatEvent): string {
  const { kind, author, seq, seen, orderMs, wallMs } = event;
  const content = "text" in event ? event.text : "name" in event ? event.name : "";
  return JSON.stringify([kind, author, seq, sortedHeads(seen), orderMs, wallMs, content]);
}

/** Returns the entries of `heads`, sorted by author. */
export function sortedHeads(heads: Heads): [author: string, seq: number][] {
  return Object.entries(heads).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Validates an untrusted value. Returns `undefined` if it is not an event. */
export function readEvent(value: unknown): ChatEvent | undefined {
  if (!isObject(value)) return undefined;
  const { kind, author, seq, seen, orderMs, wallMs, signature, name, text } = value;
  if (typeof author !== "string" || author === "" || typeof signature !== "string")
    return undefined;
  if (!isNonNegativeInteger(seq) || seq === 0 || !isTime(orderMs) || !isTime(wallMs))
    return undefined;
  if (!isHeads(seen)) return undefined;
  const header = { author, seq, seen, orderMs, wallMs, signature };
  if ((kind === "joined" || kind === "named") && typeof name === "string")
    return { kind, ...header, name };
  if (kind === "message" && typeof text === "string") return { kind, ...header, text };
  return kind === "left" ? { kind, ...header } : undefined;
}

function isHeads(value: unknown): value is Heads {
  return (
    isObject(value) && Object.values(value).every((seq) => isNonNegativeInteger(seq) && seq > 0)
  );
}

function isTime(value: unknown): value is number {
  return isNonNegativeInteger(value) && value <= TIME_MS_MAX;
}

function isNonNegativeInteger(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
