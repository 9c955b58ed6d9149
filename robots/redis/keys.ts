/**
 * All Redis keys that a run uses. Per-robot keys use the robot name as their hash tag and BullMQ
 * keys use the run name, so that Redis Cluster could distribute them.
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

/** ACL key patterns that a Redis user needs for hearsay's keys and BullMQ's. */
export const KEY_PERMISSIONS = { own: "~hearsay:*", bullmq: "~{hearsay:*" } as const;

export interface RunKeys {
  /** Prefix of all keys except BullMQ's. */
  readonly prefix: string;
  /** Hash: `config` (JSON), `state`, `startedAtMs`, `id` and the outcome. */
  readonly run: string;
  /** Hash: robot -> JSON with `host`, `pid`, `boot` (the generation) and `state`. */
  readonly roster: string;
  /** Hash: host -> JSON with its capacity and heartbeat counter. */
  readonly hosts: string;
  /**
   * Hash: robot -> its initial share of the secret (an `Update` in secret.proto), reloaded on every
   * restart.
   */
  readonly shares: string;
  /** Hash: robot -> number of times it has been started. */
  readonly generations: string;
  /** Hash: `version` and `plan` (JSON) of the active fault plan. */
  readonly faults: string;
  /** String, written with SET NX: JSON with `claimant`, `boot` (the generation) and `digest`. */
  readonly winner: string;
  /** Stream: events from robots and hosts (events.proto). */
  readonly events: string;
  /** Stream: messages that violated an invariant or failed to decode, with the reason. */
  readonly quarantine: string;
  /** Stream: control commands for robots, with the fields `command` and `robot`. */
  readonly control: string;
  /** Prefix of every BullMQ key. */
  readonly bull: string;
  /** Returns the name of the BullMQ queue that delivers gossip ticks to a process. */
  ticks(process: string): string;
  /** Stream: the messages for one robot. */
  inbox(robot: RobotId): string;
  /** String with a TTL: the ID of the process that runs the robot. */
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
