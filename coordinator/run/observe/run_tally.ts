/**
 * Aggregates a run's events into counters and per-robot state. The result depends only on the
 * events.
 *
 * @module
 */
import type { HearsayEvent } from "../../../robots/runtime/events.ts";

export interface MessageCounts {
  /** Number of messages passed to a transport. */
  sent: number;
  /** Number of messages received and decoded, including duplicates. */
  delivered: number;
  /** Number of messages dropped by fault injection or reported lost by the transport. */
  lost: number;
  /** Number of duplicate messages created by fault injection. */
  duplicated: number;
  /** Number of messages delayed or reordered by fault injection. */
  delayed: number;
  /** Number of messages corrupted or truncated by fault injection. */
  corrupted: number;
  /** Number of messages rejected because the receiver's inbox was full. */
  rejected: number;
}

export interface RobotTally {
  host: string;
  generation: number;
  known: number;
  total: number;
  restarts: number;
  lamport: number;
  /** Whether the robot's current process has reported that it stopped. */
  stopped: boolean;
  /**
   * Reason why the robot's current process cannot claim the winner key or write the result file.
   * Empty if the robot is not blocked.
   */
  blockedReason: string;
}

export interface WrittenFile {
  readonly robot: string;
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** Maximum number of invariant violation messages to keep. Older ones are discarded. */
const VIOLATIONS_KEPT_MAX = 20;

export class RunTally {
  readonly messages: MessageCounts = {
    sent: 0,
    delivered: 0,
    lost: 0,
    duplicated: 0,
    delayed: 0,
    corrupted: 0,
    rejected: 0,
  };
  readonly robots = new Map<string, RobotTally>();
  /** Maps each fault rule's description to the number of times the rule fired. */
  readonly fired = new Map<string, number>();
  readonly violationReasons: string[] = [];
  payloadMessages = 0;
  ticks = 0;
  restarts = 0;
  violations = 0;
  quarantined = 0;
  /**
   * Robots that have reported winning. A set is used because a winner reports its win again after a
   * restart.
   */
  readonly claimants = new Set<string>();
  winner: string | undefined;
  written: WrittenFile | undefined;
  /** Time at which all of the initial robots first knew the whole secret. */
  convergedAtMs: number | undefined;
  readonly #initialRobots: readonly string[];
  readonly #lastSeqs = new Map<string, number>();

  /** @param slots Robots that must know the whole secret before the run counts as converged. */
  constructor(slots: readonly string[]) {
    this.#initialRobots = slots;
  }

  /**
   * Number of robots that reported winning. More than one means that Redis lost the winner key at
   * some point.
   */
  get claims(): number {
    return this.claimants.size;
  }

  /**
   * Number of robots that currently know the whole secret, including those that joined after the
   * run started.
   */
  get complete(): number {
    return this.completeAmong([...this.robots.keys()]);
  }

  completeAmong(robots: readonly string[]): number {
    return robots.filter((name) => {
      const { known = 0, total = 0 } = this.robots.get(name) ?? {};
      return total > 0 && known === total;
    }).length;
  }

  apply(event: HearsayEvent): void {
    if (event.kind === "planned" || this.#isDuplicate(event)) return;
    const count = event.count ?? 1;
    const robot = this.#updateRobot(event);
    switch (event.kind) {
      case "sent":
        this.messages.sent += count;
        this.payloadMessages += event.payloads ?? 0;
        break;
      case "received":
        this.messages.delivered += count;
        break;
      case "lost":
      case "duplicated":
      case "rejected":
        this.#fault(event.kind, event, count);
        break;
      case "delayed":
      case "reordered":
        this.#fault("delayed", event, count);
        break;
      case "corrupted":
      case "truncated":
        this.#fault("corrupted", event, count);
        break;
      case "ticked":
        this.ticks += count;
        break;
      case "faulted":
        this.#fire(event, count);
        break;
      case "restarted":
        this.restarts += count;
        robot.restarts += count;
        break;
      case "invariant-violated":
        this.violations += count;
        this.violationReasons.push(event.reason || event.violation?.what || "unknown");
        this.violationReasons.splice(0, this.violationReasons.length - VIOLATIONS_KEPT_MAX);
        break;
      case "quarantined":
        this.quarantined += count;
        break;
      case "winner":
        this.claimants.add(event.robot);
        this.winner ??= event.robot;
        robot.blockedReason = "";
        break;
      case "hindered":
        if ((event.generation ?? 0) === robot.generation) robot.blockedReason = event.reason ?? "";
        break;
      case "written":
        this.#recordFile(event);
        robot.blockedReason = "";
        break;
      case "stopped":
        // Ignore late events that the robot sent before its latest restart.
        robot.stopped ||= (event.generation ?? 0) === robot.generation;
        break;
      case "started":
      case "merged":
      case "converged":
      case "quiescent":
        break;
    }
    this.#checkConvergence(event.atMs ?? 0);
  }

  /**
   * Detects duplicate events by sequence number. A robot resends its events if the reply from Redis
   * is lost.
   */
  #isDuplicate({ robot, generation = 0, seq }: HearsayEvent): boolean {
    if (!seq) return false;
    const reporter = `${robot}-${generation}`;
    if (seq <= (this.#lastSeqs.get(reporter) ?? 0)) return true;
    this.#lastSeqs.set(reporter, seq);
    return false;
  }

  /** Updates and returns the tally of the robot that emitted `event`. */
  #updateRobot(event: HearsayEvent): RobotTally {
    let robot = this.robots.get(event.robot);
    if (robot === undefined) {
      const initial = { known: 0, total: 0, restarts: 0, lamport: 0, stopped: false };
      robot = { host: "", generation: 0, ...initial, blockedReason: "" };
      this.robots.set(event.robot, robot);
    }
    const generation = event.generation ?? 0;
    if (generation < robot.generation) return robot;
    if (generation > robot.generation) {
      Object.assign(robot, { generation, known: 0, stopped: false, blockedReason: "" });
    }
    if (event.host) robot.host = event.host;
    if (event.total) Object.assign(robot, { known: event.known ?? 0, total: event.total });
    if (event.lamport) robot.lamport = event.lamport;
    return robot;
  }

  #fault(kind: keyof MessageCounts, event: HearsayEvent, count: number): void {
    this.messages[kind] += count;
    this.#fire(event, count);
  }

  #fire({ reason }: HearsayEvent, count: number): void {
    if (reason) this.fired.set(reason, (this.fired.get(reason) ?? 0) + count);
  }

  #recordFile(event: HearsayEvent): void {
    const { path, bytes, sha256 } = event.file ?? {};
    // Several robots can win if Redis loses the winner key. Treat the robot that wrote the result
    // file as the actual winner.
    this.winner = event.robot;
    this.written = {
      robot: event.robot,
      path: path ?? "",
      bytes: bytes ?? 0,
      sha256: sha256 ?? "",
    };
  }

  #checkConvergence(atMs: number): void {
    if (this.convergedAtMs !== undefined) return;
    if (this.completeAmong(this.#initialRobots) === this.#initialRobots.length)
      this.convergedAtMs = atMs;
  }
}
