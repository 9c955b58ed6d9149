/**
 * The result of a real run.
 *
 * @module
 */
import { pluralize } from "../lib/format.ts";
import type { GossipResult } from "../lib/gossip/result.ts";
import type { LostAttempt } from "../robots/redis/run_config.ts";
import type { TimedFault } from "../lib/faults/describe.ts";
import type { MessageCounts } from "../lib/gossip/result.ts";

const LOSS_TEXTS: Record<LostAttempt["cause"], string> = {
  "server-changed": "Redis restarted or failed over",
  "data-lost": "Redis lost the run's data",
  "coordinator-replaced": "the observer's state was lost with the previous coordinator",
};

/** A host that has run robots. Hosts that have the same name count as one. */
export interface HostTally {
  readonly name: string;
  /** Number of robots that last ran there. It is 0 if all of them have moved to other hosts. */
  readonly robots: number;
}

/** The part of a result that describes the winner's file. Its fields are null if none was written. */
export interface SecretFile {
  /** Name of the winner's host. */
  readonly host: string | null;
  /** The result on the winner's host, or null if the winner could not write it there. */
  readonly file: string | null;
  /** The verified result on the coordinator's machine: `--out`, or else in the results directory. */
  readonly copy: string | null;
  readonly bytes: number | null;
  /** Also null if the secret is hidden. */
  readonly sha256: string | null;
}

/**
 * The output of `hearsay run --json`, besides the verdict. Counts and times, in milliseconds since time zero, describe
 * the last attempt. It has the parts of a {@linkcode GossipResult}, and the fields of
 * {@linkcode SecretFile} if the run is of the kind that a robot can win.
 */
export interface RunResult extends GossipResult, Partial<SecretFile> {
  readonly run: string;
  readonly seed: string;
  /** The values of `--protocol` and `--topology`, with their parameters. */
  readonly protocol: string;
  readonly topology: string;
  /** A description of the latency and the bandwidth. */
  readonly network: string;
  /** Descriptions of the faults with which the attempt started. */
  readonly faults: readonly string[];
  /** All faults of the attempt with their times, including those that a user set or removed later. */
  readonly faultHistory: readonly TimedFault[];
  /** Number of robots configured with `--robots`. */
  readonly robots: number;
  /** Number of robots that started. It exceeds `robots` if additional robots joined. */
  readonly robotsStarted: number;
  /** Number of those additional robots that left the run again, if any did. They are not down. */
  readonly robotsRemoved?: number;
  /** Number of configured robots that had not loaded at time zero. They may have joined later. */
  readonly robotsAbsentAtStart: number;
  /** Number of survivors that knew the whole secret when the run ended. */
  readonly robotsComplete: number;
  /** The robots, or groups, that were waiting for a restart when the run ended. */
  readonly down: readonly string[];
  /** The hosts that ran robots. Their counts add up to `robotsStarted`. */
  readonly hosts: readonly HostTally[];
  /** How long the run waited for its robots before time zero. No other time includes it. */
  readonly startupMs: number;
  readonly elapsedMs: number;
  /** Short for `measurements.all.timeMs`, or null if there is none. Absent if `measurements` is. */
  readonly convergedMs?: number | null;
  /** How the robots fell behind the gossip interval or the stream, or null if they kept up. */
  readonly overload: string | null;
  /** Without a winner, why the figures of the words are null or may be inexact. Null if every count has arrived. */
  readonly deliveriesNote?: string | null;
  readonly messages: MessageCounts;
  readonly ticks: number;
  readonly restarts: number;
  /** Number of invariant violations, including those that `violations` no longer lists. */
  readonly violationCount: number;
  readonly quarantined: number;
  readonly claims: number;
  /** Number of attempts, which is 1 unless some were lost. */
  readonly attempts: number;
  /** Why each attempt before the last one ended. */
  readonly lostAttempts: readonly LostAttempt[];
}

/** Returns a phrase for each host, such as `mars (3 robots)`. */
export function describeHosts({ hosts }: RunResult): string[] {
  return hosts.map(
    ({ name, robots }) =>
      `${name} (${robots > 0 ? pluralize(robots, "robot") : "its robots moved"})`,
  );
}

/** Says why an attempt ended without an outcome. */
export function describeLoss(cause: LostAttempt["cause"]): string {
  return LOSS_TEXTS[cause];
}
