/**
 * Applies rules that duplicate, delay or corrupt messages. Each copy is treated independently.
 *
 * @module
 */
import type { Random } from "../random.ts";
import { MESSAGE_BYTES_MAX } from "../transport/transport.ts";
import { zeroRange, flipBits, randomize, pad, truncate } from "./corruption.ts";
import type { Copy, MessageContext } from "./outcome.ts";
import { DELAY_MS_MAX, type RuleOf } from "./plan.ts";

/** Maximum copies of a message, across all rules. Bounds the cost of a send. */
export const COPIES_MAX = 64;

/** A rule that duplicates, delays or corrupts a fraction of messages. */
export type ChangeRule = RuleOf<
  | "duplicate"
  | "replay"
  | "echo"
  | "reorder"
  | "delay"
  | "exponential-delay"
  | "pareto-delay"
  | CorruptionKind
>;

type CorruptionKind = "corrupt" | "truncate" | "pad" | "blank" | "garbage";

export type MutableCopy = { -readonly [K in keyof Copy]: Copy[K] };

/**
 * Applies a rule to each copy of a message independently and returns the number of copies added or
 * modified.
 *
 * @param drawn Random number for the first copy. That copy is affected if the number is below the
 *   rule's rate.
 * @param random Source of further random numbers for this rule and message.
 */
export function applyChange(
  copies: MutableCopy[],
  rule: ChangeRule,
  drawn: number,
  random: Random,
  message: MessageContext,
): number {
  const { rate = 1 } = rule;
  switch (rule.kind) {
    case "duplicate":
      return drawn < rate ? addDuplicates(copies, rule.copies, {}) : 0;
    case "replay":
      return drawn < rate
        ? addDuplicates(copies, 1, { delayMs: copies[0]!.delayMs + rule.delayMs })
        : 0;
    case "echo":
      return drawn < rate ? addDuplicates(copies, 1, { toSender: true }) : 0;
    default:
  }
  let changed = 0;
  for (const [i, copy] of copies.entries()) {
    const hit = (i === 0 ? drawn : random()) < rate;
    if (hit && applyToCopy(copy, rule, random, message)) changed += 1;
  }
  return changed;
}

/**
 * Adds `count` duplicates of a message, without exceeding `COPIES_MAX` copies in total. Returns the
 * number added.
 */
function addDuplicates(copies: MutableCopy[], count: number, overrides: Partial<Copy>): number {
  const extra = Math.min(count, COPIES_MAX - copies.length);
  for (let i = 0; i < extra; i++) copies.push({ ...copies[0]!, ...overrides });
  return extra;
}

type CopyRule = Exclude<ChangeRule, { readonly kind: "duplicate" | "replay" | "echo" }>;

/** Applies a rule to one copy of a message and returns whether the copy changed. */
function applyToCopy(
  copy: MutableCopy,
  rule: CopyRule,
  random: Random,
  message: MessageContext,
): boolean {
  switch (rule.kind) {
    case "delay":
      copy.delayMs += rule.delayMs + random() * (rule.jitterMs ?? 0);
      return true;
    case "reorder":
      copy.delayMs += random() * rule.delayMs;
      return true;
    case "exponential-delay":
      copy.delayMs += Math.min(-Math.log(1 - random()) * rule.meanMs, DELAY_MS_MAX);
      return true;
    case "pareto-delay":
      copy.delayMs += Math.min(rule.minMs * (1 - random()) ** (-1 / rule.shape), DELAY_MS_MAX);
      return true;
    default:
      return corruptCopy(copy, rule, random, copy.bytes ?? message.bytes());
  }
}

function corruptCopy(
  copy: MutableCopy,
  rule: RuleOf<CorruptionKind>,
  random: Random,
  bytes: Uint8Array,
): boolean {
  const result = applyCorruption(rule, random, bytes);
  if (result === undefined) return false;
  copy.bytes = result;
  return true;
}

/** Returns the corrupted bytes, or `undefined` if the rule cannot alter this message. */
function applyCorruption(
  rule: RuleOf<CorruptionKind>,
  random: Random,
  bytes: Uint8Array,
): Uint8Array | undefined {
  switch (rule.kind) {
    case "corrupt":
      return bytes.length === 0 ? undefined : flipBits(bytes, rule.bytes ?? 1, random);
    case "truncate":
      return bytes.length < 2 ? undefined : truncate(bytes, random);
    case "pad": {
      // Stay within the size limit, or the underlying transport would reject the send.
      const count = Math.min(rule.bytes, MESSAGE_BYTES_MAX - bytes.length);
      return count <= 0 ? undefined : pad(bytes, count, random);
    }
    case "blank":
      return bytes.length === 0 ? undefined : zeroRange(bytes, rule.bytes ?? 1, random);
    case "garbage":
      return bytes.length === 0 ? undefined : randomize(bytes, random);
    default:
      return rule satisfies never;
  }
}
