/**
 * Node, robot and message identifiers.
 *
 * @module
 */
import { InvalidValueError } from "./errors.ts";

declare const brand: unique symbol;

/**
 * The name by which a transport addresses a node. It has 1 to 64 characters (letters, digits, `_`,
 * `.` or `-`) and does not start with `-`.
 */
export type NodeId = string & { readonly [brand]: "NodeId" };

/** A robot's name, which is unique within a run. Robots are the nodes that gossip in it. */
export type RobotId = NodeId;

/**
 * A message ID of the form `node-generation-seq`. The generation keeps IDs unique across restarts.
 */
export type MessageId = string & { readonly [brand]: "MessageId" };

const NODE_ID = /^[A-Za-z0-9_.][A-Za-z0-9_.-]{0,63}$/;

const NODE_ID_RULE =
  'must be 1 to 64 characters (letters, digits, "_", "." or "-") and must not start with "-"';

/** Returns whether `text` is a valid node ID or robot name. */
export function isNodeId(text: string): text is NodeId {
  return NODE_ID.test(text);
}

/**
 * Validates `text` and returns it as a {@linkcode NodeId}.
 *
 * @throws InvalidValueError if `text` is not a valid node ID.
 */
export function nodeId(text: string): NodeId {
  if (isNodeId(text)) return text;
  throw new InvalidValueError(`node ID ${NODE_ID_RULE}, got ${JSON.stringify(text)}`);
}

/**
 * Validates `text` and returns it as a {@linkcode RobotId}.
 *
 * @throws InvalidValueError if `text` is not a valid robot name.
 */
export function robotId(text: string): RobotId {
  if (isNodeId(text)) return text;
  throw new InvalidValueError(`robot name ${NODE_ID_RULE}, got ${JSON.stringify(text)}`);
}

/** Returns the default name for a zero-based index: r1, r2, and so on. */
export function robotName(index: number): RobotId {
  return `r${index + 1}` as RobotId;
}

const LETTER_R = "r".charCodeAt(0);
const DIGIT_0 = "0".charCodeAt(0);

/** Returns 7 for `r7`, and 0 for any name of another form, such as `r07`. */
export function numberOf(name: string): number {
  if (name.charCodeAt(0) !== LETTER_R || name.charCodeAt(1) === DIGIT_0) return 0;
  let number = 0;
  for (let i = 1; i < name.length; i++) {
    const digit = name.charCodeAt(i) - DIGIT_0;
    if (digit < 0 || digit > 9) return 0;
    number = 10 * number + digit;
  }
  return number;
}

/** The fields that uniquely identify a message. */
export interface Origin {
  /** The sending node. */
  readonly from: NodeId;
  /** The sender's generation, which changes on every restart. */
  readonly generation: number;
  /** Message sequence number. Resets to 1 when the sender restarts. */
  readonly seq: number;
}

/** Formats a message's origin as `node-generation-seq`. */
export function messageId({ from, generation, seq }: Origin): MessageId {
  return `${from}-${generation}-${seq}` as MessageId;
}
