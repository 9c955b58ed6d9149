/**
 * Defines all Redis keys that a run uses. Keys have hash tags so that Redis Cluster could
 * distribute them. Per-robot keys are tagged with the robot name, and BullMQ keys with the run
 * name.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";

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

export function runKeys(run: RunName): RunKeys {
  const prefix = `hearsay:${run}:`;
  return {
    prefix,
    run: `${prefix}run`,
    roster: `${prefix}roster`,
    hosts: `${prefix}hosts`,
    shares: `${prefix}shares`,
    generations: `${prefix}boots`,
    faults: `${prefix}faults`,
    winner: `${prefix}winner`,
    events: `${prefix}events`,
    quarantine: `${prefix}quarantine`,
    control: `${prefix}control`,
    bull: `{hearsay:${run}}`,
    ticks: (process) => `ticks-${process.replaceAll(/[^A-Za-z0-9_.-]/g, "-")}`,
    inbox: (robot) => `${prefix}inbox:{${robot}}`,
    lease: (robot) => `${prefix}lease:{${robot}}`,
  };
}
