/**
 * Fault rules that drop, duplicate, delay or corrupt messages.
 *
 * @module
 */
import { MESSAGE_BYTES_MAX } from "../transport/transport.ts";
import { define } from "./rule_definition.ts";
import {
  between,
  copies,
  delayMs,
  everyMs,
  forMs,
  optional,
  rate,
  type Scope,
  scope,
  integer,
} from "./rule_fields.ts";
import { pluralize, percent } from "../format.ts";
import { duration, fraction } from "./format.ts";

/**
 * Number of bytes that a rule may modify or append. The upper limit is enough to overwrite a
 * typical message entirely.
 */
const bytes = integer(1, 1024);

export const MESSAGE_RULES = {
  loss: define({
    fields: { ...scope, rate },
    fault: "lost",
    describe: (rule) => `drop ${affected(rule)}`,
    example: { rate: 0.3, from: ["r1"], to: ["r2", "r3"], afterMs: 100, untilMs: 50_000 },
  }),

  /**
   * Burst loss (Gilbert 1960, Elliott 1963). A link is in a good or a bad state, each with its own
   * loss rate, and may switch on every message. The long-run fraction of messages in the bad state
   * is `enterRate / (enterRate + leaveRate)`, and the mean burst length is `1 / leaveRate`
   * messages.
   */
  "burst-loss": define({
    fields: {
      ...scope,
      /** Per-message probability of starting a loss burst (entering the bad state). */
      enterRate: rate,
      /** Per-message probability that a loss burst ends. */
      leaveRate: rate,
      /** Loss rate during a burst (the bad state). @default 1 */
      lossRate: optional(rate),
      /** Loss rate in the good state. @default 0 */
      calmLossRate: optional(rate),
    },
    fault: "lost",
    describe: ({ enterRate, leaveRate, lossRate = 1, calmLossRate = 0, ...rule }) => {
      const bursts = `bursts (start probability ${percent(enterRate)}, end probability ${percent(leaveRate)})`;
      const background = calmLossRate > 0 ? `, and ${percent(calmLossRate)} between bursts` : "";
      return `drop ${affected({ ...rule, rate: lossRate })} in ${bursts}${background}`;
    },
    example: { enterRate: 0.02, leaveRate: 0.25, lossRate: 0.9, calmLossRate: 0.01 },
  }),

  /** Drops every nth message on each link. */
  "periodic-loss": define({
    // No link carries a million messages in one run, so larger values of `every` are not needed.
    fields: { ...scope, every: integer(1, 1_000_000) },
    fault: "lost",
    describe: (rule) => `drop 1 in ${rule.every} ${messages(rule)} on each link`,
    example: { every: 7, carrying: "update" },
  }),

  /** Drops large messages, like a path MTU black hole. */
  "oversize-loss": define({
    /** Messages larger than `bytesMax` are not delivered. */
    fields: { ...scope, bytesMax: integer(0, MESSAGE_BYTES_MAX) },
    fault: "lost",
    describe: (rule) => `drop ${messages(rule)} larger than ${pluralize(rule.bytesMax, "byte")}`,
    example: { bytesMax: 24, carrying: "summary" },
  }),

  duplicate: define({
    fields: { ...scope, rate, copies },
    fault: "duplicated",
    describe: (rule) => `deliver ${affected(rule)} ${rule.copies + 1} times`,
    example: { rate: 0.1, copies: 2 },
  }),

  /** Delivers a stale duplicate `delayMs` after the original. */
  replay: define({
    fields: { ...scope, rate, delayMs },
    fault: "duplicated",
    describe: (rule) => `deliver ${affected(rule)} again ${duration(rule.delayMs)} later`,
    example: { rate: 0.1, delayMs: 500 },
  }),

  echo: define({
    fields: { ...scope, rate },
    fault: "duplicated",
    describe: (rule) => `return a copy of ${affected(rule)} to the sender`,
    example: { rate: 0.1 },
  }),

  /**
   * Reorders messages by delaying each one by a uniformly random time of up to `delayMs`. Because
   * the delays differ, messages are reordered even when `rate` is 1.
   */
  reorder: define({
    fields: { ...scope, rate, delayMs },
    fault: "reordered",
    describe: (rule) => `reorder ${affected(rule)} by up to ${duration(rule.delayMs)}`,
    example: { rate: 0.2, delayMs: 40 },
  }),

  /**
   * Delays messages by `delayMs` plus uniform jitter. Messages may also be reordered if `jitterMs`
   * is set or `rate` is below 1.
   */
  delay: define({
    fields: { ...scope, delayMs, jitterMs: optional(delayMs), rate: optional(rate) },
    fault: "delayed",
    describe: (rule) => `delay ${affected(rule)} by ${duration(rule.delayMs, rule.jitterMs)}`,
    example: { delayMs: 5, jitterMs: 10, rate: 0.5 },
  }),

  /** Delays messages by an exponentially distributed time, capped at {@linkcode DELAY_MS_MAX}. */
  "exponential-delay": define({
    fields: { ...scope, meanMs: delayMs, rate: optional(rate) },
    fault: "delayed",
    describe: (rule) =>
      `delay ${affected(rule)} by ${duration(rule.meanMs)} on average (exponential)`,
    example: { meanMs: 20, rate: 0.5 },
  }),

  /**
   * Delays messages by a time drawn from a heavy-tailed Pareto distribution, capped at
   * {@linkcode DELAY_MS_MAX}. If `shape` is above 1, the mean delay is
   * `shape / (shape - 1) * minMs`. Otherwise, the mean would be infinite without the cap.
   */
  "pareto-delay": define({
    fields: {
      ...scope,
      minMs: delayMs,
      /**
       * Pareto shape parameter. Smaller values give a heavier tail. Below 0.1, the delay limit
       * dominates the distribution; above 100, delays barely vary.
       */
      shape: between(0.1, 100),
      rate: optional(rate),
    },
    fault: "delayed",
    describe: (rule) =>
      `delay ${affected(rule)} by at least ${duration(rule.minMs)} (Pareto ${rule.shape})`,
    example: { minMs: 5, shape: 1.5, rate: 0.5 },
  }),

  /**
   * Stalls each link periodically, starting at a random offset. When a stall ends, all waiting
   * messages are delivered together.
   */
  clog: define({
    fields: { ...scope, everyMs, forMs },
    fault: "delayed",
    describe: (rule) =>
      `stall ${messages(rule)} on each link for ${duration(rule.forMs)} every ${duration(rule.everyMs)}`,
    example: { everyMs: 1000, forMs: 200 },
  }),

  /** Rate-limits each link. Excess messages queue for at most {@linkcode DELAY_MS_MAX}. */
  throttle: define({
    // These bounds cover all useful rates. A lower rate would effectively block the link, and no
    // robot can exceed the maximum.
    fields: { ...scope, messagesPerSec: between(0.01, 1_000_000) },
    fault: "delayed",
    describe: (rule) =>
      `throttle to ${rule.messagesPerSec} ${messages(rule)} per second on each link`,
    example: { messagesPerSec: 10, to: ["r5"] },
  }),

  /** Corrupts part of a message. The `bytes` field sets how many bytes are changed (default: 1). */
  corrupt: define({
    fields: { ...scope, rate, bytes: optional(bytes) },
    fault: "corrupted",
    describe: (rule) => `corrupt ${pluralize(rule.bytes ?? 1, "byte")} of ${affected(rule)}`,
    example: { rate: 0.05, bytes: 3 },
  }),

  /** Truncates messages, leaving at least one byte. */
  truncate: define({
    fields: { ...scope, rate },
    fault: "truncated",
    describe: (rule) => `truncate ${affected(rule)}`,
    example: { rate: 0.05 },
  }),

  /** Appends random bytes, up to the message size limit. */
  pad: define({
    fields: { ...scope, rate, bytes },
    fault: "corrupted",
    describe: (rule) => `add ${pluralize(rule.bytes, "random byte")} to ${affected(rule)}`,
    example: { rate: 0.05, bytes: 16 },
  }),

  /**
   * Overwrites part of a message with zeros, like a page that was never written. The `bytes` field
   * sets the length (default: 1).
   */
  blank: define({
    fields: { ...scope, rate, bytes: optional(bytes) },
    fault: "corrupted",
    describe: (rule) => `set ${pluralize(rule.bytes ?? 1, "byte")} of ${affected(rule)} to zero`,
    example: { rate: 0.05, bytes: 4 },
  }),

  /** Replaces a message with random bytes of the same length. */
  garbage: define({
    fields: { ...scope, rate },
    fault: "corrupted",
    describe: (rule) => `replace ${affected(rule)} with random bytes`,
    example: { rate: 0.05 },
  }),

  saturate: define({
    fields: { ...scope, rate },
    fault: "rejected",
    describe: (rule) => `reject ${affected(rule)} as if inboxes were full`,
    example: { rate: 0.05 },
  }),
};

/** Describes the affected messages, such as "30% of messages". */
function affected(rule: Scope & { readonly rate?: number }): string {
  return fraction(rule.rate ?? 1, messages(rule));
}

function messages({ carrying }: Scope): string {
  if (carrying === undefined) return "messages";
  return carrying === "update" ? "messages with an update" : "messages without an update";
}
