/**
 * Fault rules for processes: crashes, pauses, slowdowns and clock errors. A periodic rule fires
 * once per period, at a random time within the period (see `process_schedule.ts`).
 *
 * @module
 */
import { define } from "./rule_definition.ts";
import {
  between,
  copies,
  delayMs,
  everyMs,
  type FaultWindow,
  forMs,
  optional,
  rate,
  times,
  type Victims,
  victims,
} from "./rule_fields.ts";
import { pluralize } from "../format.ts";
import { targets, duration, list, fraction } from "./format.ts";
import { RobotRanges } from "../robot_list.ts";

/** Time from a crash to the restart. */
const downMs = delayMs;

/**
 * A clock offset of up to one day in either direction, enough to simulate a wrong time zone or
 * daylight saving setting.
 */
const clockMs = between(-86_400_000, 86_400_000);

export const PROCESS_RULES = {
  /** Kills one robot. It restarts with only its initial share of the secret. */
  crash: define({
    fields: { ...victims, everyMs, downMs },
    describe: (rule) =>
      `kill ${describeTarget(rule)} for ${duration(rule.downMs)} ${describePeriod(rule)}`,
    example: { everyMs: 1000, downMs: 100 },
  }),

  /** Kills one robot and erases its share of the secret, so that it restarts with empty state. */
  "crash-amnesia": define({
    fields: { ...victims, everyMs, downMs },
    describe: (rule) =>
      `kill ${describeTarget(rule)} for ${duration(rule.downMs)} and erase its share ${describePeriod(rule)}`,
    example: { everyMs: 5000, downMs: 100, robots: ["r1", "r2"] },
  }),

  /**
   * Kills one robot, then kills it again shortly after each restart. `times` sets the number of
   * repeat kills.
   */
  "crash-loop": define({
    fields: { ...victims, times, downMs },
    describe: (rule) =>
      `kill ${describeTarget(rule)} for ${duration(rule.downMs)} up to ${pluralize(rule.times + 1, "time")} in a row`,
    example: { times: 3, downMs: 50, afterMs: 500 },
  }),

  /**
   * Kills robots for good at `afterMs`, so `untilMs` is not allowed. `rate` is the fraction of the
   * listed robots that the seed chooses, by default all. With `jitterMs`, the seed also draws one
   * moment for all of them, up to that much later. See `permanent_crashes.ts`.
   */
  "crash-stop": define({
    fields: { ...victims, rate: optional(rate), jitterMs: optional(delayMs) },
    describe: (rule) =>
      `kill ${(rule.rate ?? 1) === 1 ? targets(rule) : fraction(rule.rate!, rule.robots ? list(rule.robots) : "robots")} for good`,
    example: { rate: 0.3, afterMs: 200 },
  }),

  "power-cut": define({
    fields: { ...victims, everyMs, downMs },
    describe: (rule) =>
      `kill ${targets(rule)} at once for ${duration(rule.downMs)} ${describePeriod(rule)}`,
    example: { everyMs: 20_000, downMs: 300 },
  }),

  /** Kills a robot while it awaits the response to its winner key claim. */
  "crash-at-claim": define({
    fields: { ...victims, times },
    describe: (rule) =>
      `kill ${describeTarget(rule)} during its claim, at most ${pluralize(rule.times, "time")}`,
    example: { times: 1 },
  }),

  /** Kills the winning robot when it is halfway through writing the output file. */
  "crash-at-write": define({
    fields: { ...victims, times },
    describe: (rule) =>
      `kill ${describeTarget(rule)} during the file write, at most ${pluralize(rule.times, "time")}`,
    example: { times: 2, robots: ["r1"] },
  }),

  /** Pauses one robot (SIGSTOP) and later resumes it (SIGCONT). */
  pause: define({
    fields: { ...victims, everyMs, forMs },
    describe: (rule) =>
      `pause ${describeTarget(rule)} for ${duration(rule.forMs)} ${describePeriod(rule)}`,
    example: { everyMs: 2000, forMs: 500 },
  }),

  slow: define({
    fields: { ...victims, delayMs },
    describe: (rule) =>
      `slow down ${targets(rule)} by ${duration(rule.delayMs)} per tick and message`,
    example: { delayMs: 3, robots: ["r2"] },
  }),

  /** Delays each robot's first start by `delayMs`. */
  "late-start": define({
    fields: { ...victims, delayMs },
    describe: (rule) => `start ${targets(rule)} ${duration(rule.delayMs)} late`,
    example: { delayMs: 200, robots: ["r3", "r4"] },
  }),

  /** Offsets clocks by `skewMs` while the rule applies. */
  "clock-skew": define({
    fields: { ...victims, skewMs: clockMs },
    describe: (rule) =>
      `set the clocks of ${targets(rule)} ${describeOffset(rule.skewMs, "ahead", "behind")}`,
    example: { skewMs: -3_600_000, robots: ["r1"] },
  }),

  /**
   * Makes one robot's clock jump by `jumpMs`. The offset remains until the rule's time window ends.
   */
  "clock-jump": define({
    fields: { ...victims, everyMs, jumpMs: clockMs },
    describe: (rule) =>
      `set the clock of ${describeTarget(rule)} ${describeOffset(rule.jumpMs, "forward", "back")} ${describePeriod(rule)}`,
    example: { everyMs: 3000, jumpMs: 10_000 },
  }),

  /** Changes the clock rate while the rule applies. Afterward, clocks return to true time. */
  "clock-drift": define({
    /** `rate` is the clock's speed relative to real time, so 2 means twice as fast. */
    fields: { ...victims, rate: between(0.1, 10) },
    describe: (rule) => `run the clocks of ${targets(rule)} ${rule.rate} times as fast`,
    example: { rate: 1.5, robots: ["r4"] },
  }),

  /**
   * Freezes one robot's clock for `forMs`. The clock then jumps forward by the time that it missed.
   */
  "clock-freeze": define({
    fields: { ...victims, everyMs, forMs },
    describe: (rule) =>
      `freeze the clock of ${describeTarget(rule)} for ${duration(rule.forMs)} ${describePeriod(rule)}`,
    example: { everyMs: 3000, forMs: 1000 },
  }),

  "tick-loss": define({
    fields: { ...victims, rate },
    describe: (rule) => `skip ${fraction(rule.rate, "ticks")} on ${targets(rule)}`,
    example: { rate: 0.1 },
  }),

  /** Fires extra ticks back to back. */
  "tick-burst": define({
    fields: { ...victims, rate, copies },
    describe: (rule) =>
      `repeat ${fraction(rule.rate, "ticks")} on ${targets(rule)} ${pluralize(rule.copies, "time")}`,
    example: { rate: 0.1, copies: 3 },
  }),

  /** Delays ticks by a uniform random time up to `jitterMs`. */
  "tick-jitter": define({
    fields: { ...victims, jitterMs: delayMs },
    describe: (rule) => `delay ticks on ${targets(rule)} by up to ${duration(rule.jitterMs)}`,
    example: { jitterMs: 30 },
  }),
};

/** Rules for TCP connections, which only the programs of `hearsay/simulation` have. */
export const CONNECTION_RULES = {
  /** Resets the open connections of one host, as a proxy or NAT does. Both ends keep running. */
  reset: define({
    fields: { ...victims, everyMs },
    describe: (rule) => `reset the connections of ${describeTarget(rule)} ${describePeriod(rule)}`,
    example: { everyMs: 2000 },
  }),

  /** Leaves the open connections of one Redis host on a read-only server, as a managed failover does. */
  failover: define({
    fields: { ...victims, everyMs },
    describe: (rule) => `fail over ${describeTarget(rule)} ${describePeriod(rule)}`,
    example: { everyMs: 5000 },
  }),
};

function describeTarget({ robots }: Victims): string {
  if (robots === undefined) return "a robot";
  return new RobotRanges(robots).length === 1 ? robots[0]! : `one of ${list(robots)}`;
}

function describePeriod(rule: FaultWindow & { readonly everyMs: number }): string {
  const { afterMs = 0, untilMs = Infinity } = rule;
  if (untilMs - afterMs <= rule.everyMs) return "at most once";
  return `about every ${duration(rule.everyMs)}`;
}

function describeOffset(timeMs: number, forward: string, back: string): string {
  return `${duration(Math.abs(timeMs))} ${timeMs < 0 ? back : forward}`;
}
