/**
 * The result of one simulated run.
 *
 * @module
 */
import type { FaultPlan } from "../faults/plan.ts";
import type { GossipResult } from "../gossip/result.ts";
import { VERSION } from "../platform/version.ts";
import type { ScenarioReplay } from "./scenario_replay.ts";

/** Statistics and violations of one simulated run. */
export interface SimulationOutcome {
  /**
   * Hash of all steps in order, as 16 hex digits. The same scenario always produces the same hash.
   */
  readonly traceHash: string;
  /** Number of events processed, such as ticks, deliveries and timers. */
  readonly events: number;
  /** Duration of the run in virtual milliseconds. */
  readonly virtualMs: number;
  /** Short for `measurements.all.rounds`, or `undefined` if a robot lacked the secret at the end. */
  readonly rounds?: number | undefined;
  /** The part that a real run has too. Present only for robots, unless the run threw. */
  readonly result?: GossipResult;
  /** The times at which 1%, 2% and so on of the robots had the secret. Requires `untilCoverage`. */
  readonly coverageMs?: readonly number[];
  /** Time from the end of the fault phase to convergence, if the run had both. */
  readonly recoveryMs?: number | undefined;
  /** Whether the time ran out before the robots converged or, without that promise, stopped. */
  readonly isStillActive?: boolean;
  /** Total bytes sent. Present only for robots. */
  readonly bytes?: number;
  /** Total number of node starts, counting both initial starts and restarts. */
  readonly generations?: number;
  /** Number of times each fault rule fired, by rule index. */
  readonly fired: readonly number[];
  /** Number of times a robot reported "done" while another robot was still missing a word. */
  readonly earlyDone?: number;
  /** Total number of times a robot reported "done", including repeated reports after restarts. */
  readonly done?: number;
  /** Statistics by name. Absent for the `secret` system. */
  readonly counters?: Readonly<Record<string, number>>;
  /** Violations in chronological order; empty if the run passed. */
  readonly violations: readonly Violation[];
  /** The lines of the trace. Present only for the test of a program. */
  readonly lines?: readonly {
    readonly atMs: number;
    readonly host: string;
    readonly text: string;
  }[];
  /** The frames and causes of the error that failed the test of a program, as lines of text. */
  readonly stack?: readonly string[];
  /** Present if the test of a program called `injectFaults`. */
  readonly injected?: InjectedFaults | undefined;
  /** Present only for the test of a program. */
  readonly evidence?: Evidence;
  /** The product and version of the server, if the test of a program started a Redis host. */
  readonly redis?: string | undefined;
}

/** The HTTP requests of one host. */
export interface RequestCounts {
  /** Requests that were answered with a status below 400. */
  readonly succeeded: number;
  /** Requests that were answered with a status of 400 or more. */
  readonly failed: number;
  /** Requests that were sent and never answered. */
  readonly indeterminate: number;
}

/** The faults of one kind. */
export interface FaultCounts {
  /** Number of runs that included the kind. */
  readonly runs: number;
  /** Number of faults. A network fault fires once for each packet that it affects. */
  readonly fired: number;
  /**
   * Number of packets that were dropped, delayed or changed, or were sent to a host while it was down
   * or paused. Absent for other faults, such as resets and clock errors.
   */
  readonly packets?: number;
  /** The longest time for which one fault kept a host down or paused, or the network partitioned. */
  readonly outageMsMax?: number;
}

/** Counts that show what the runs of a program have tested. */
export interface Evidence {
  /** The HTTP requests that each host has sent. */
  readonly requests: Readonly<Record<string, RequestCounts>>;
  /** Number of error replies, failed connections and uncaught errors, by host and cause. */
  readonly errors: Readonly<Record<string, number>>;
  /** Faults by the kind of a seeded rule, or by the method of a scripted one, such as `sim.crash`. */
  readonly faults: Readonly<Record<string, FaultCounts>>;
  /** Number of runs that drew each of the `kinds` that the test passed to `injectFaults`. */
  readonly requestedKinds: Readonly<Record<string, number>>;
  /** Number of runs in which each event that the test declared with `sim.sometimes` happened. */
  readonly sometimes: Readonly<Record<string, number>>;
  /** Number of times that each condition for a pass was met, by the message that reports its lack. */
  readonly requirements: Readonly<Record<string, number>>;
}

/** The seeded faults of a program's run. */
export interface InjectedFaults {
  readonly plan: FaultPlan;
  readonly durationMs: number;
  /** Virtual time from which the times of the rules count. */
  readonly startMs: number;
  /** Virtual time at which a rule fired for the first time. */
  readonly firstFiredMs: number | undefined;
}

/** An invariant violation found during a simulated run. */
export interface Violation {
  /** Name of the checker or invariant that failed. */
  readonly checker: string;
  /** Virtual time since the start of the run, in milliseconds. */
  readonly atMs: number;
  /** Zero-based index of the robot or node, or -1 for a cluster-wide violation. */
  readonly robot: number;
  /** One-line description of the expected and the observed behavior. */
  readonly what: string;
  /** Tells the failures of one checker apart, such as by the source location of an assertion. */
  readonly origin?: string;
}

/** Says why a seed cannot be simulated. */
export function describeRefusal(seed: string, { what }: Violation): string {
  return `cannot simulate seed ${seed} ${what}`;
}

/** Returns whether a replay has the recorded trace, and the likely reason if it does not. */
export function compareWithRecording(
  replay: Pick<ScenarioReplay, "trace" | "hearsay" | "node" | "redis">,
  { traceHash, redis }: Pick<SimulationOutcome, "traceHash" | "redis">,
): string {
  const { trace, hearsay, node = process.version } = replay;
  const servers =
    replay.redis && redis && replay.redis !== redis
      ? `recorded with ${replay.redis}, replayed with ${redis}`
      : undefined;
  if (traceHash === trace)
    return `trace matches the recording: ${trace}${servers === undefined ? "" : ` (${servers})`}`;
  let cause = "the code has changed";
  if (node !== process.version)
    cause = `recorded with Node.js ${node}, replayed with ${process.version}`;
  if (hearsay !== VERSION) cause = `recorded with hearsay ${hearsay}, replayed with ${VERSION}`;
  if (servers !== undefined)
    cause = cause.startsWith("recorded") ? `${cause}; ${servers}` : servers;
  return `trace differs from the recording: ${traceHash} instead of ${trace} (${cause})`;
}
