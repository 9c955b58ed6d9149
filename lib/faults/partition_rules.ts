/**
 * Fault rules that partition the network. Random partitions use the run's shared seed, so all
 * robots agree on which robot is on which side.
 *
 * @module
 */
import { define } from "./rule_definition.ts";
import { everyMs, forMs, groups, links, optional, robots, window } from "./rule_fields.ts";
import { targets, duration, list } from "./format.ts";

/**
 * Fields for random partition rules that need at least two robots. If `robots` is set, only the
 * listed robots are partitioned.
 */
const twoOrMoreRobots = { robots: optional({ ...robots, distinctMin: 2 }), ...window };

/** Fields for random partition rules that need at least three robots. */
const threeOrMoreRobots = { robots: optional({ ...robots, distinctMin: 3 }), ...window };

/**
 * Interval at which robots are reassigned to the sides of the partition. If omitted, the sides
 * never change.
 */
const reshuffle = { everyMs: optional(everyMs) };

/** Rules that assign robots to the sides of a partition at random. */
export const SHAPE_RULES = {
  /** Partitions the robots into two halves. With an odd count, the second half is larger. */
  halves: define({
    fields: { ...twoOrMoreRobots, ...reshuffle },
    describe: (rule) =>
      `drop messages between two halves of ${targets(rule)}${describeReshuffle(rule)}`,
    example: { everyMs: 500, afterMs: 3000, untilMs: 4000 },
  }),

  /** Isolates one robot from all others. */
  isolate: define({
    fields: { ...twoOrMoreRobots, ...reshuffle },
    describe: (rule) => `isolate one robot among ${targets(rule)}${describeReshuffle(rule)}`,
    example: { everyMs: 500, afterMs: 4000, untilMs: 5000 },
  }),

  /**
   * Splits the robots into two halves and drops messages in one direction only, from the first half
   * to the second.
   */
  "one-way": define({
    fields: { ...twoOrMoreRobots, ...reshuffle },
    describe: (rule) =>
      `drop messages from one half of ${targets(rule)} to the other${describeReshuffle(rule)}`,
    example: { robots: ["r1", "r2", "r3"], afterMs: 5000, untilMs: 6000 },
  }),

  /** Splits the robots into two halves that can communicate only through a single bridge robot. */
  bridge: define({
    fields: { ...threeOrMoreRobots, ...reshuffle },
    describe: (rule) =>
      `drop messages between two halves of ${targets(rule)} except through one bridge robot${describeReshuffle(rule)}`,
    example: { afterMs: 6000, untilMs: 7000 },
  }),

  /**
   * Jepsen's "majorities ring" partition. The robots form a ring and receive messages only from
   * their nearest neighbors, so each robot sees a different minimal majority.
   */
  "majorities-ring": define({
    fields: { ...threeOrMoreRobots, ...reshuffle },
    describe: (rule) =>
      `partition ${targets(rule)} into a ring of overlapping majorities${describeReshuffle(rule)}`,
    example: { everyMs: 1000, afterMs: 7000, untilMs: 8000 },
  }),

  /**
   * Splits the robots into two new random halves every `everyMs`, and heals the partition after
   * `forMs`.
   */
  flapping: define({
    fields: { ...twoOrMoreRobots, everyMs, forMs },
    describe: (rule) =>
      `drop messages between two halves of ${targets(rule)} for ${duration(rule.forMs)}${describeReshuffle(rule)}`,
    example: { everyMs: 200, forMs: 100, afterMs: 8000, untilMs: 9000 },
  }),
};

export const PARTITION_RULES = {
  /**
   * Drops messages between groups. Unlisted robots form one more group, so `groups: [["r1"]]`
   * isolates r1.
   */
  partition: define({
    fields: { ...links, groups },
    describe: (rule) => {
      const named = rule.groups.map((group) => `{${list(group)}}`);
      return `drop messages between ${named.join(", ")} and all others`;
    },
    example: { groups: [["r1", "r2"], ["r3"]], afterMs: 1000, untilMs: 2000 },
  }),

  /**
   * Drops all messages that the robots listed in `from` send to the robots listed in `to`. The
   * reverse direction is unaffected.
   */
  cut: define({
    fields: { ...links, from: robots, to: robots },
    describe: () => "drop all messages",
    example: { from: ["r1"], to: ["r2"], afterMs: 2000, untilMs: 3000 },
  }),

  ...SHAPE_RULES,

  /** Drops all messages to the listed robots. */
  deaf: define({
    fields: { robots, ...window },
    describe: (rule) => `drop all messages to ${list(rule.robots)}`,
    example: { robots: ["r4"], afterMs: 9000, untilMs: 10_000 },
  }),

  /** Drops all messages from the listed robots. */
  mute: define({
    fields: { robots, ...window },
    describe: (rule) => `drop all messages from ${list(rule.robots)}`,
    example: { robots: ["r5"], afterMs: 10_000, untilMs: 11_000 },
  }),
};

function describeReshuffle(rule: { readonly everyMs?: number }): string {
  return rule.everyMs === undefined ? "" : `, reshuffled every ${duration(rule.everyMs)}`;
}
