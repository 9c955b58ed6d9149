/**
 * The messages of broadcast by a hub, and a check of their form: an invalid message must not end a
 * node.
 *
 * @module
 */
import type { Talk } from "./repair.ts";
import type { Got } from "./gather_scatter_hub.ts";

export interface Gather {
  readonly batches: readonly number[];
  readonly news: readonly unknown[];
  /** Set when the hub must acknowledge at once. */
  readonly again?: true;
}

export interface Acknowledgement {
  /** Of this incarnation of the hub. */
  readonly generation: string;
  /** Of the hub's last message with news. */
  readonly number: number;
  readonly got: readonly Got[];
}

export interface ScatterMessage extends Acknowledgement {
  readonly news: readonly unknown[];
}

/** A message whose form was not checked. */
export type Unchecked = Readonly<Record<string, unknown>>;

export function isGather(body: Unchecked): body is Unchecked & Gather {
  return isListOf(body.batches, isNumber) && Array.isArray(body.news);
}

export function isAcknowledgement(body: Unchecked): body is Unchecked & Acknowledgement {
  return typeof body.generation === "string" && isNumber(body.number) && isListOf(body.got, isGot);
}

export function isScatter(body: Unchecked): body is Unchecked & ScatterMessage {
  return Array.isArray(body.news) && isAcknowledgement(body);
}

export function isTalk(body: Unchecked): body is Unchecked & Talk {
  return typeof body.state === "string" && isListOf(body.bytes, isText);
}

function isGot(value: unknown): value is Got {
  return isListOf(value, isNumber) && value.length === 2;
}

function isNumber(value: unknown): value is number {
  return typeof value === "number";
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}

function isListOf<T>(value: unknown, is: (each: unknown) => each is T): value is readonly T[] {
  return Array.isArray(value) && value.every(is);
}
