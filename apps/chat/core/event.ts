/**
 * What happens in a chat. Events are plain JSON and never change; all else is worked out from them.
 *
 * @module
 */
import { isObject } from "../../../robots/engine/json.ts";

/** By author, the number of an event. */
export type Heads = Readonly<Record<string, number>>;

/**
 * No time of an event is later: 14 March 2255. A program that says so is wrong or hostile, and those who follow it would
 * leave the numbers that are exact.
 */
export const TIME_MS_MAX = 9e12;

/** What all events have. */
type Told = {
  /**
   * One life of a participant: {@linkcode generationName} of the public key (Ed25519, base64url) and the number of the life.
   * So a participant that returns without its memory uses no number twice; `nodeOf` gives the participant.
   */
  readonly author: string;
  /** From 1, without a gap. */
  readonly seq: number;
  /**
   * What the author had seen: the last event of each other author, without those that follow from another one of
   * these, or from the author's own event before.
   */
  readonly seen: Heads;
  /**
   * Hybrid logical clock, whole milliseconds since the Unix epoch: by the clock of the mesh, and later than all that
   * the author had seen. Events are ordered by it, then by author.
   */
  readonly orderMs: number;
  /** What the author's clock showed, whole milliseconds since the Unix epoch. It decides nothing. */
  readonly wallMs: number;
  /** Ed25519 of {@linkcode signedText}, base64url; empty where nobody signs. */
  readonly signature: string;
};

export type Joined = Told & { readonly kind: "joined"; readonly name: string };
/** A participant has taken another name. */
export type Named = Told & { readonly kind: "named"; readonly name: string };
export type Left = Told & { readonly kind: "left" };
export type Message = Told & { readonly kind: "message"; readonly text: string };

export type ChatEvent = Joined | Named | Left | Message;

/** What stands for an event wherever it is kept: the same for each copy. */
export function eventKey({ author, seq }: Pick<ChatEvent, "author" | "seq">): string {
  return `${author}/${seq}`;
}

/**
 * When it was written, for people: milliseconds since the Unix epoch. After an event from a clock that is ahead,
 * {@linkcode ChatEvent.orderMs} of all others is ahead, too; and `wallMs` is where the author's own clock is.
 */
export function shownMsOf({ orderMs, wallMs }: ChatEvent): number {
  return Math.min(orderMs, wallMs);
}

/** What its author vouches for: all of an event but the signature. */
export function signedText(event: ChatEvent): string {
  const { kind, author, seq, seen, orderMs, wallMs } = event;
  const content = "text" in event ? event.text : "name" in event ? event.name : "";
  const heads = Object.entries(seen).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([kind, author, seq, heads, orderMs, wallMs, content]);
}

/** Takes a value from elsewhere as an event; `undefined` when it is none. */
export function readEvent(value: unknown): ChatEvent | undefined {
  if (!isObject(value)) return undefined;
  const { kind, author, seq, seen, orderMs, wallMs, signature, name, text } = value;
  if (typeof author !== "string" || author === "" || typeof signature !== "string")
    return undefined;
  if (!isWhole(seq) || seq === 0 || !isTime(orderMs) || !isTime(wallMs)) return undefined;
  if (!isHeads(seen)) return undefined;
  const told = { author, seq, seen, orderMs, wallMs, signature };
  if ((kind === "joined" || kind === "named") && typeof name === "string")
    return { kind, ...told, name };
  if (kind === "message" && typeof text === "string") return { kind, ...told, text };
  return kind === "left" ? { kind, ...told } : undefined;
}

function isHeads(value: unknown): value is Heads {
  return isObject(value) && Object.values(value).every((seq) => isWhole(seq) && seq > 0);
}

function isTime(value: unknown): value is number {
  return isWhole(value) && value <= TIME_MS_MAX;
}

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
