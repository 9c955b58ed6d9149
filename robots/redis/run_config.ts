/**
 * The configuration shared by all processes of a run. It is stored in Redis, so a robot only needs
 * the Redis URL and the run name.
 *
 * @module
 */
import type { Exchange } from "../engine/robot.ts";

/** Source of gossip ticks: BullMQ jobs, or an in-process timer for very short intervals. */
export type TickSource = "bullmq" | "timer";

export interface RunConfig {
  /** The hearsay version that created the run, for compatibility checks on other machines. */
  readonly version: string;
  readonly seed: string;
  /**
   * Number of robots that receive a share of the secret. Robots that join later start with no
   * words.
   */
  readonly robots: number;
  /** Number of robots that each process runs; see robot_groups.ts. @default 1 */
  readonly robotsPerProcess?: number | undefined;
  /** Whether claims wait until all initial robots have the whole secret. @default false */
  readonly waitForAll?: boolean | undefined;
  /** Whether the robots wait for `RunStore.unpause` before they gossip. @default false */
  readonly startsPaused?: boolean | undefined;
  readonly copies: number;
  readonly gossipMs: number;
  readonly quietMs: number;
  readonly timeoutMs: number;
  /**
   * Time without progress after which the run ends. If it is set, `timeoutMs` limits only a run
   * that repeats its work or has lost its coordinator. @default none
   */
  readonly idleTimeoutMs?: number | undefined;
  readonly inboxMax: number;
  readonly exchange: Exchange;
  readonly fanout: number;
  readonly ticks: TickSource;
  /** Name of the results directory on each machine. @default the run name */
  readonly directory?: string | undefined;
  /** On a cluster, the hash tags that spread inboxes and tick queues over the shards. */
  readonly hashTags?: readonly number[] | undefined;
  /** Whether the secret is omitted from all output and erased after the run. @default false */
  readonly isSecretHidden?: boolean | undefined;
  /** Whether a terminated coordinator leaves the run to a replacement. @default false */
  readonly outlivesCoordinator?: boolean | undefined;
  /** If set, the secret is split into chunks of this many bytes instead of into words. */
  readonly chunkBytes?: number | undefined;
  /** Interval between random kills. @default none */
  readonly killEveryMs?: number | undefined;
  /** Digest of the initial fault plan, with which a replacement coordinator compares its own. */
  readonly faultsSha256?: string | undefined;
  readonly secret: SecretManifest;
}

/** Metadata for verifying the result without revealing the secret. */
export interface SecretManifest {
  readonly wordCount: number;
  readonly bytes: number;
  readonly sha256: string;
}

/**
 * State of a run: `dealing` while the secret is being distributed, then `running`, and finally
 * `won`, `stopped` or `failed`.
 */
export type RunState = "dealing" | "running" | "won" | "stopped" | "failed";

/** Checks whether `state` is terminal. */
export function hasEnded(state: RunState | undefined): boolean {
  return state === "won" || state === "stopped" || state === "failed";
}

export interface RosterEntry {
  readonly host: string;
  readonly pid: number;
  readonly generation: number;
  /** `failed` means that the robot's restart budget is exhausted. */
  readonly state: "running" | "restarting" | "stopped" | "failed";
}
