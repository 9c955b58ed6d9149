/**
 * Multiplexes the robots of a process over one fault layer and one Redis inbox. Messages between
 * robots of the same process take the same path as all others.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import {
  type Fault,
  FaultyTransport,
  HELD_MESSAGES_MAX,
} from "../../lib/faults/faulty_transport.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import type { RedisClient } from "../redis/client.ts";
import { REAL_TIME } from "../../lib/platform/clock.ts";
import { groupOf, groupSize } from "../redis/robot_groups.ts";
import { RedisStreamsTransport } from "../transport/redis_streams.ts";
import type { MessageSource, Transport, TransportHandlers } from "../../lib/transport/transport.ts";
import type { GroupContext } from "./context.ts";
import { Quarantine } from "./quarantine.ts";

/** Delayed messages allowed per robot in a large group: about two seconds of its traffic. */
const HELD_MESSAGES_PER_ROBOT = 64;

/** Backlog above which a group stops ticking. It leaves most of an outbox free for replies. */
const BACKLOG_BYTES_MAX = 2 * 1024 * 1024;

export class GroupNetwork {
  readonly #streams: RedisStreamsTransport;
  readonly #transport: FaultyTransport;
  readonly #context: GroupContext;
  readonly #receivers = new Map<RobotId, TransportHandlers>();
  /** The description of each rule of the active fault plan. */
  #reasons: readonly string[] = [];
  #started: Promise<void> | undefined;
  #closed = false;

  /** @param blocking A dedicated client for reading the inbox. */
  constructor(context: GroupContext, blocking: RedisClient) {
    const { store, group, generation } = context;
    const { config } = context.run;
    this.#context = context;
    this.#streams = new RedisStreamsTransport({
      self: group,
      commands: store.redis,
      blocking,
      inboxKey: (owner) => store.keys.inbox(owner, config),
      inboxEntriesMax: config.inboxMax,
      ...((config.robotsPerProcess ?? 1) > 1 && { groupOf: (robot) => groupOf(config, robot) }),
    });
    this.#transport = new FaultyTransport({
      inner: this.#streams,
      seed: `${config.seed}:${generation}`,
      sharedSeed: config.seed,
      // Read the start time on each use, because it moves when a paused run starts.
      timers: { ...REAL_TIME, nowMs: () => REAL_TIME.nowMs() - context.run.startedAtMs },
      startedAtMs: 0,
      heldMessagesMax: Math.max(HELD_MESSAGES_MAX, HELD_MESSAGES_PER_ROBOT * groupSize(group)),
      onFault: (fault) => this.#recordFault(fault),
      // Other components apply the process and store rules, and the list of robots arrives later.
      allowUnappliedRules: true,
    });
  }

  /** Whether the robots should start no new exchanges until the backlog has drained. */
  get isCongested(): boolean {
    return this.#streams.backlogBytes > BACKLOG_BYTES_MAX;
  }

  /** Returns a robot's transport. The inbox is not read until the first robot starts. */
  endpoint(robot: RobotId): Transport {
    return {
      self: robot,
      start: (handlers) => {
        this.#receivers.set(robot, handlers);
        return (this.#started ??= this.#start());
      },
      send: (to, bytes, options) => this.#transport.send(to, bytes, options, robot),
      discard: (source) => this.#transport.discard(source),
      close: async () => void this.#receivers.delete(robot),
    };
  }

  setPlan(plan: FaultPlan): void {
    this.#reasons = plan.rules.map(describeRule);
    this.#transport.setPlan(plan);
  }

  /** Sets the ordered list of all robots, among which random partitions are chosen. */
  setRobots(robots: readonly RobotId[]): void {
    this.#transport.setRobots(robots);
  }

  close(): Promise<void> {
    this.#closed = true;
    return this.#transport.close();
  }

  #start(): Promise<void> {
    const { group, reporter } = this.#context;
    const quarantine = new Quarantine({ ...this.#context, robot: group });
    return this.#transport.start({
      message: (bytes, source, to = group) => this.#deliver(to, bytes, source),
      malformed: (evidence, reason, source) => void quarantine.add(evidence, reason, source),
      lost: (peer, count, reason) =>
        reporter.record(reason === "inbox-full" ? "rejected" : "lost", { count, peer, reason }),
    });
  }

  #deliver(to: RobotId, bytes: Uint8Array, source: MessageSource): void {
    if (this.#closed) return;
    const receiver = this.#receivers.get(to);
    if (receiver === undefined) this.#context.reporter.record("lost", { reason: "robot is down" });
    else receiver.message(bytes, source);
  }

  #recordFault({ kind, count, to, label, rule }: Fault): void {
    const reason = this.#reasons[rule]!;
    this.#context.reporter.record(kind, { count, peer: to, messageId: label?.id, reason });
  }
}
