/**
 * Message types for the hub-based broadcast, with validators that keep malformed messages from
 * crashing a node.
 *
 * @module
 */
import type { RepairMessage } from "./repair.ts";
import type { BatchAck } from "./gather_scatter_hub.ts";

export interface Gather {
  readonly batches: readonly number[];
  readonly news: readonly unknown[];
  /** Requests an immediate acknowledgment. */
  readonly again?: true;
}

export interface Acknowledgment {
  /** Id that changes whenever the hub restarts. */
  readonly generation: string;
  /** Sequence number of the latest broadcast message that the hub sent to this node. */
  readonly number: number;
  readonly got: readonly BatchAck[];
}

export interface ScatterMessage extends Acknowledgment {
  readonly news: readonly unknown[];
}

/** An unvalidated message body. */
export type Unchecked = Readonly<Record<string, unknown>>;

export function isGather(body: Unchecked): body is Unchecked & Gather {
  return isArrayOf(body.batches, isNumber) && Array.isArray(body.news);
}

export function isAcknowledgment(body: Unchecked): body is Unchecked & Acknowledgment {
  return (
    typeof body.generation === "string" && isNumber(body.number) && isArrayOf(body.got, isBatchAck)
  );
}

export function isScatter(body: Unchecked): body is Unchecked & ScatterMessage {
  return Array.isArray(body.news) && isAcknowledgment(body);
}

export function isRepairMessage(body: Unchecked): body is Unchecked & RepairMessage {
  return typeof body.state === "string" && isArrayOf(body.bytes, isString);
}

function isBatchAck(value: unknown): value is BatchAck {
  return isArrayOf(value, isNumber) && value.length === 2;
}

function isNumber(value: unknown): value is number {
  return typeof value === "number";
}

function isString(value: unknown): value is string {
  return typeof value === "string";
}

function isArrayOf<T>(value: unknown, is: (each: unknown) => each is T): value is readonly T[] {
  return Array.isArray(value) && value.every(is);
}
