/**
 * The contract of checkers: they receive the steps of a run and report violations. They know the
 * contracts of the judged code but not the code itself, keep their own state, and never act.
 *
 * @module
 */
import type { Bitset } from "../../../robots/crdt/bitset.ts";
import type { IndexedValue } from "../../../robots/crdt/write_once_map.ts";
import type { RobotId } from "../../../robots/engine/ids.ts";
import type { Message } from "../../../robots/engine/message.ts";
import type { Exchange } from "../../../robots/engine/robot.ts";

/** Facts about a run that do not depend on its robots. */
export interface Truth {
  readonly robots: number;
  readonly words: readonly Uint8Array[];
  readonly exchange: Exchange;
  readonly fanout: number;
  readonly quietMs: number;
  readonly inboxMax: number;
  /** Bytes of words that one update may carry; it carries at least one word. */
  readonly updateBytesMax: number;
}

/** One robot, as its checkers see it. A live view: what is to be kept must be copied. */
export interface RobotView {
  /** From 0, below {@linkcode Truth.robots}. */
  readonly index: number;
  readonly id: RobotId;
  /** Its incarnation, from 1. */
  readonly generation: number;
  readonly known: Bitset;
  word(index: number): Uint8Array | undefined;
  /** The time of its own clock. */
  readonly clockMs: number;
}

/** A message between robots. The robot that sent it uses the object again: copy what is kept. */
export type SecretMessage = Message<Bitset, readonly IndexedValue[]>;

/** Where only its head matters, and whether it carries an update. */
export type AnyMessage = Message<unknown, unknown>;

/** The result of a robot's claim of the winner channel. */
export type ClaimResult = "won" | "resumed" | "lost";

export interface Violation {
  readonly checker: string;
  readonly atMs: number;
  /** The robot it happened to, from 0; -1 when it is about all of them. */
  readonly robot: number;
  /** One line: what must hold, and what happened. */
  readonly what: string;
}

/**
 * Watches one run. Every hook is optional and called in the order in which things happen; `atMs` is
 * true time since the run began. Must not throw and must not keep what it is shown.
 */
export interface Checker<View = RobotView, Sent = SecretMessage> {
  readonly name: string;
  readonly violations: readonly Violation[];
  /** An incarnation begins; `robot.known` is its share. */
  generationStarted?(robot: View, atMs: number): void;
  /** An incarnation ended: it crashed, or `panicked` because of a broken invariant. */
  generationEnded?(robot: View, panicked: boolean, atMs: number): void;
  /** A robot is about to tick; the messages that it sends follow. */
  ticking?(robot: View, atMs: number): void;
  ticked?(robot: View, atMs: number): void;
  /** A robot is about to take in a message; what it sends follows. */
  receiving?(robot: View, message: Sent, atMs: number): void;
  /** It has handled the message. */
  received?(robot: View, message: Sent, atMs: number): void;
  /** A robot hands a message to the medium, while it ticks or receives. */
  sent?(robot: View, to: number, message: Sent, atMs: number): void;
  /** Bytes arrived that were refused: they were no message. */
  refused?(robot: View, atMs: number): void;
  /** A message went into an inbox, in which `backlog` messages wait now. */
  queued?(robot: number, backlog: number, atMs: number): void;
  /** A robot reports that it is done. */
  done?(robot: View, atMs: number): void;
  /** A robot has received the result of its claim. */
  claimed?(robot: View, result: ClaimResult, atMs: number): void;
  /** A robot has written the file: all of `bytes` stand in it. */
  wrote?(robot: View, bytes: Uint8Array, atMs: number): void;
  /** A fault has deleted a robot's share for good. */
  forgot?(robot: number, atMs: number): void;
  /** A fault has deleted the claim in the winner channel. */
  storeForgot?(atMs: number): void;
  /** All faults have ended. */
  healed?(atMs: number): void;
  /** The time allowed is over, or every robot is done. */
  ended?(robots: readonly View[], atMs: number): void;
}
