/**
 * The vectorized model: synchronous gossip rounds on typed arrays, for millions of robots. It has
 * no restarts, inboxes or clocks, and its only fault is message loss. Results exactly match the
 * engine's with synchronous ticks, fanout 1 and constant latency.
 *
 * @module
 */
import { freemem } from "node:os";
import type { Exchange } from "../../../../robots/engine/robot.ts";
import { UserError } from "../../../../lib/platform/user_error.ts";
import { cellBytes } from "./vector_cells.ts";
import { LOSS_FIELDS, type LossOf } from "./vector_loss.ts";
import { VectorWorld } from "./vector_world.ts";

/**
 * Maximum number of words. The model assumes that the whole secret fits within the engine's size
 * limit for one update.
 */
export const VECTOR_WORDS_MAX = 2048;

/** Maximum number of robots; keeps indexes within 32 bits. Memory runs out well before this. */
const VECTOR_ROBOTS_MAX = 2 ** 28;

/** Default round limit. The slowest runs converge within a few hundred rounds. */
const ROUNDS_MAX = 10_000;

/** Fraction of free memory that the model may use. */
const MEMORY_FRACTION = 0.9;

/** Bytes per robot for the ID hash and progress markers. */
const ROBOT_BYTES = 6;
/** Extra bytes per robot needed to simulate message loss. */
const LOSS_BYTES = 12;

export interface VectorOptions {
  /** Number of robots, at least 1. */
  readonly robots: number;
  /** Number of words, from 1 to {@linkcode VECTOR_WORDS_MAX}. */
  readonly words: number;
  /** Number of robots that start with each word. @default 1 */
  readonly copies?: number;
  /** Gossip exchange mode. @default "push-pull" */
  readonly exchange?: Exchange;
  /** Probability of dropping a message, in [0, 1). @default 0 */
  readonly loss?: number;
  /**
   * Whether `loss` applies to all messages or only to those that contain words.
   *
   * @default "messages"
   */
  readonly lossOf?: LossOf;
  /** Seed for the initial word assignment, peer selection and message loss. */
  readonly seed: string;
  /** Maximum number of rounds to simulate. @default 10000 */
  readonly roundsMax?: number;
}

export interface VectorOutcome {
  /** Number of rounds needed to converge, or `undefined` if the round limit was reached first. */
  readonly rounds: number | undefined;
  /** Number of messages sent, including dropped ones. */
  readonly messages: number;
  /** Number of sent messages that contained words of the secret. */
  readonly payloads: number;
  /** Number of robots with the whole secret, sampled at the start and after each round. */
  readonly complete: readonly number[];
  /** Sum of all robots' word counts, initially and after each round. */
  readonly known: readonly number[];
  /** Hash of all state changes in order, as 16 hex digits. */
  readonly traceHash: string;
}

/** Returns the memory that the model needs, in bytes. */
export function vectorBytes({ robots, words, loss = 0 }: VectorOptions): number {
  const lossy = loss > 0;
  const known = cellBytes(words, lossy ? LOSS_FIELDS : 0);
  return robots * (known + ROBOT_BYTES + (lossy ? LOSS_BYTES : 0));
}

/**
 * Runs rounds until every robot knows every word.
 *
 * @param memoryBytes Available memory; defaults to the machine's free memory.
 * @throws UserError (exit code 2) if the options are invalid or need too much memory.
 */
export function simulateVector(
  options: VectorOptions,
  memoryBytes: number = freemem(),
): VectorOutcome {
  validateOptions(options, memoryBytes);
  const { roundsMax = ROUNDS_MAX } = options;
  const world = new VectorWorld({
    ...options,
    copies: options.copies ?? 1,
    exchange: options.exchange ?? "push-pull",
    loss: options.loss ?? 0,
    lossOf: options.lossOf ?? "messages",
  });
  const complete = [world.complete];
  const known = [world.known];
  while (world.complete < options.robots && world.rounds < roundsMax) {
    world.round();
    complete.push(world.complete);
    known.push(world.known);
  }
  return {
    rounds: world.complete === options.robots ? world.rounds : undefined,
    messages: world.messages,
    payloads: world.payloads,
    complete,
    known,
    traceHash: world.traceHash,
  };
}

function validateOptions(options: VectorOptions, memoryBytes: number): void {
  const { robots, words, copies = 1, loss = 0 } = options;
  requireInteger("robots", robots, 1, VECTOR_ROBOTS_MAX);
  requireInteger("words", words, 1, VECTOR_WORDS_MAX);
  requireInteger("copies", copies, 1, robots);
  if (!(loss >= 0 && loss < 1)) {
    throw new UserError(
      `loss must be at least 0 and less than 1 in the vector model, got ${loss}`,
      2,
    );
  }
  const bytes = vectorBytes(options);
  if (bytes > memoryBytes * MEMORY_FRACTION) {
    throw new UserError(
      `${robots} robots with ${words} words need ${formatGb(bytes)} GB, but only ${formatGb(memoryBytes)} GB is free: use fewer robots or words`,
      2,
    );
  }
}

function requireInteger(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new UserError(
    `${name} must be an integer from ${min} to ${max} in the vector model, got ${value}`,
    2,
  );
}

function formatGb(bytes: number): string {
  return (bytes / 2 ** 30).toFixed(1);
}
