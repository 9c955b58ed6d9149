/**
 * Defines all Redis keys that a run uses. Hash tags spread inboxes and leases over the shards of a
 * Redis Cluster. There, the control keys are tagged with the run name, so that they can be used in
 * one transaction and fail over together.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { groupSize } from "./robot_groups.ts";

declare const brand: unique symbol;

/** A run name: 1 to 64 letters, digits, `_`, `.` or `-`, starting with a letter or digit. */
export type RunName = string & { readonly [brand]: "RunName" };

const RUN_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/;

export function isRunName(text: string): text is RunName {
  return RUN_NAME.test(text);
}

/** ACL patterns required to access the hearsay and BullMQ keys. */
export const KEY_PERMISSIONS = { own: "~hearsay:*", bullmq: "~{hearsay:*" } as const;

export interface RunKeys {
  /** Prefix of all keys except BullMQ's. */
  readonly prefix: string;
  /**
   * Redis hash with the fields `config` (JSON), `state`, `startedAtMs` and `id`, plus the run's
   * outcome.
   */
  readonly run: string;
  /**
   * Redis hash that maps each robot to a JSON object with the fields `host`, `pid`, `boot` (its
   * start count) and `state`.
   */
  readonly roster: string;
  /**
   * Redis hash keyed by host. Each value is a JSON object with the host's capacity and heartbeat
   * counter.
   */
  readonly hosts: string;
  /**
   * Redis hash that maps each robot to its initial share of the secret (an `Update` in
   * secret.proto). A robot reloads its share on every restart.
   */
  readonly shares: string;
  /** Redis hash that maps each robot to its start count. */
  readonly generations: string;
  /** Redis hash that holds the active fault plan in the fields `version` and `plan` (JSON). */
  readonly faults: string;
  /**
   * Redis string that records the winning robot. It is written with SET NX and holds a JSON object
   * with the fields `claimant`, `boot` (the robot's start count) and `digest`.
   */
  readonly winner: string;
  /** Redis stream of events from robots and hosts (see events.proto). */
  readonly events: string;
  /**
   * Redis stream of messages that violated an invariant or could not be decoded. Each entry
   * includes the reason.
   */
  readonly quarantine: string;
  /**
   * Redis stream of control commands for robots. Each entry has the fields `command` and `robot`.
   */
  readonly control: string;
  /** Redis hash with the number of complete robots per process, for `--wait-for-all`. */
  readonly complete: string;
  /** Prefix of every BullMQ key. */
  readonly bull: string;
  /** Returns the name of the BullMQ queue that delivers gossip ticks to a process. */
  ticks(process: string): string;
  /** Returns the key of the Redis stream that holds a robot's incoming messages. */
  inbox(robot: RobotId): string;
  /**
   * Returns the key of a robot's lease, an expiring string that identifies the process running the
   * robot.
   */
  lease(robot: RobotId): string;
}

/** Returns the keys of `run`. Pass the client as well, because key names differ on a cluster. */
export function runKeys(run: RunName, { isCluster } = { isCluster: false }): RunKeys {
  const prefix = `hearsay:${run}:`;
  const controlKey = (name: string): string => `${prefix}${name}${isCluster ? `:{${run}}` : ""}`;
  const tagged = (group: RobotId): string => (isCluster ? withClusterTag(group) : `{${group}}`);
  return {
    prefix,
    run: controlKey("run"),
    roster: controlKey("roster"),
    hosts: controlKey("hosts"),
    shares: controlKey("shares"),
    generations: controlKey("boots"),
    faults: controlKey("faults"),
    winner: controlKey("winner"),
    events: controlKey("events"),
    quarantine: controlKey("quarantine"),
    control: controlKey("control"),
    complete: controlKey("complete"),
    bull: `{hearsay:${run}}`,
    ticks: (process) => `ticks-${process.replaceAll(/[^A-Za-z0-9_.-]/g, "-")}`,
    inbox: (robot) => `${prefix}inbox:${tagged(robot)}`,
    lease: (robot) => `${prefix}lease:${tagged(robot)}`,
  };
}

/**
 * Tags a group with its process number, as in `{p2}:r5001-r10000`. CRC16 maps consecutive numbers
 * to different quarters of the slot range, whereas the names of a few groups often share a shard.
 * The number of a smaller last group can be too high, which affects only its placement.
 */
function withClusterTag(group: RobotId): string {
  const size = groupSize(group);
  if (size === 1) return `{${group}}`;
  const robotsBefore = Number.parseInt(group.slice(1), 10) - 1;
  return `{p${Math.floor(robotsBefore / size) + 1}}:${group}`;
}
