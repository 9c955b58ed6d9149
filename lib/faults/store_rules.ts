/**
 * Fault rules for the store that records which robot won, and for the output file.
 *
 * @module
 */
import { define } from "./rule_definition.ts";
import { delayMs, everyMs, forMs, rate, type Victims, victims, window } from "./rule_fields.ts";
import { targets, duration, list, fraction } from "./format.ts";

export const STORE_RULES = {
  /** Drops the response when a robot claims the winner key. The request still reaches the store. */
  "claim-reply-loss": define({
    fields: { ...victims, rate },
    describe: (rule) =>
      `drop the responses to ${fraction(rule.rate, "claims")}${describeRobots(rule)}`,
    example: { rate: 0.5 },
  }),

  "claim-delay": define({
    fields: { ...victims, delayMs },
    describe: (rule) =>
      `delay the responses to claims${describeRobots(rule)} by ${duration(rule.delayMs)}`,
    example: { delayMs: 40 },
  }),

  /**
   * Makes the store unreachable periodically. Outages start at a random offset that is the same for
   * all robots.
   */
  "store-outage": define({
    fields: { ...victims, everyMs, forMs },
    describe: (rule) =>
      `disconnect ${targets(rule)} from the store for ${duration(rule.forMs)} every ${duration(rule.everyMs)}`,
    example: { everyMs: 5000, forMs: 500 },
  }),

  /** The store loses only the winner key, so a later robot wins too, and writes the same file. */
  "store-amnesia": define({
    fields: { ...window, everyMs },
    describe: (rule) => `erase all claims from the store about every ${duration(rule.everyMs)}`,
    example: { everyMs: 10_000 },
  }),

  "write-error": define({
    fields: { ...victims, rate },
    describe: (rule) => `fail ${fraction(rule.rate, "file writes")}${describeRobots(rule)}`,
    example: { rate: 0.5, robots: ["r1", "r2"] },
  }),
};

function describeRobots({ robots }: Victims): string {
  return robots === undefined ? "" : ` by ${list(robots)}`;
}
