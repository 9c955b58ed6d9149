/**
 * The guarantees of the main job, checked against what its machines print, run and have on disk.
 * Nothing here reads Redis, whose content is what the job itself believes.
 *
 * @module
 */
import assert from "node:assert/strict";

import { LEASE_MS } from "../../../coordinator/host/leases.ts";
import { FROZEN_MS } from "../../../coordinator/host/freeze_detector.ts";
import type { RunResult } from "../../../coordinator/results/run_result.ts";
import { ABANDONED_MS } from "../../../coordinator/policy/hosted_robots.ts";
import { BACKOFF_MS_MAX } from "../../../coordinator/policy/restart_policy.ts";
import type { Simulation } from "../../../lab/simulator/mod.ts";
import { sha256 } from "../../../lib/storage/write_atomically.ts";
import { type ChildSettings, SETTINGS_VARIABLE } from "../../../robots/process/host_protocol.ts";
import type { MachineReport } from "./machine_program.ts";
import { COORDINATOR, isRedisDurable, type JobScenario, REDIS, SECRET } from "./scenario.ts";

/** A robot process that is alive, even if it is frozen. */
export interface RobotProcess extends ChildSettings {
  readonly pid: number;
}

/** The fields of the logs that are checked. `robot` names a process, and `winner` one of its robots. */
interface LogEntry {
  readonly event?: string;
  readonly robot: string;
  readonly generation: number;
  readonly winner: string;
}

/** The time that a BullMQ connection takes to notice that its peer has silently gone. */
const DEAD_CONNECTION_MS = 15_000;

/** The time after the last fault from which every robot must run exactly once, and stay where it is. */
const RECOVERY_MS = DEAD_CONNECTION_MS + LEASE_MS + ABANDONED_MS + BACKOFF_MS_MAX;

/** The time in which a host kills a frozen robot. Without /proc, it allows twice the usual time. */
export const FREEZE_DETECTION_MS = 2 * FROZEN_MS + 3000;

const SECRET_SHA256 = sha256(Buffer.from(SECRET));

export class JobInvariants {
  /** The coordinator's exit code, once it has exited by itself. */
  exitCode: number | undefined;
  /** The hosts that have joined the run and not yet exited. */
  readonly joinedHosts = new Set<string>();
  /** Whether the robots have been placed, and no fault from now on is a reason to restart one. */
  areRobotsSpared = false;
  readonly #sim: Simulation;
  readonly #scenario: JobScenario;
  /** The time at which the latest fault has ended, or will end. */
  #calmFromMs = 0;
  readonly #redisPid: number;
  /** The robots that have won, by run ID. A coordinator that is started again may begin a new run. */
  readonly #winners = new Map<string | undefined, Set<string>>();
  /** Each `robot on host` that has written the file. */
  readonly #writers = new Set<string>();
  /** The run ID of each `host/robot/generation` that was seen. */
  readonly #runIds = new Map<string, string | undefined>();
  /** The highest generation of each robot process. */
  readonly #generations = new Map<string, number>();
  /** Each `robot event` that a host has logged since it joined the run. */
  readonly #robotEvents = new Map<string, string[]>();
  #hasHostLeftAfterWrite = false;
  /** The robot processes at the previous check, if the job had recovered by then. */
  #settled: string | undefined;
  readonly #files = new Map<string, MachineReport["files"]>();
  /** Whether the coordinator's disk has the report and the outcome of a run. */
  #isRunRecorded = false;
  #result: RunResult | undefined;
  /** The lines for the user that the latest coordinator has printed. */
  #messages: string[] = [];

  /** Redis must have started. */
  constructor(sim: Simulation, scenario: JobScenario) {
    this.#redisPid = sim.processes(REDIS)[0]!.pid;
    this.#sim = sim;
    this.#scenario = scenario;
  }

  /** The time since the last fault has ended. It is negative during a fault. */
  get calmMs(): number {
    return this.#sim.nowMs() - this.#calmFromMs;
  }

  /** Whether Redis has restarted with settings under which that can lose data. */
  get mayHaveLostData(): boolean {
    const pid = this.#sim.processes(REDIS)[0]?.pid;
    return pid !== this.#redisPid && !isRedisDurable(this.#scenario);
  }

  /**
   * Whether Redis has lost a win after hosts had read it and left, but before the coordinator had. As
   * docs/robots/redis.md says, the run may then be unable to finish, and the coordinator must say why.
   */
  get isWinLost(): boolean {
    if (!this.#hasHostLeftAfterWrite || !this.mayHaveLostData || this.exitCode === 0) return false;
    const message = this.#messages.at(-1) ?? "";
    if (this.exitCode !== undefined) return /no winner within|lost its outcome/.test(message);
    const obstacle = this.#messages.findLast((line) => /no host |the run can continue/.test(line));
    return this.calmMs > RECOVERY_MS && obstacle?.includes("waiting for 'hearsay host") === true;
  }

  /** Records a fault that starts now. */
  disturb(forMs: number): void {
    this.#calmFromMs = Math.max(this.#calmFromMs, this.#sim.nowMs() + forMs);
  }

  robots(): RobotProcess[] {
    return [COORDINATOR, ...this.#scenario.hosts].flatMap((host) =>
      this.#sim.processes(host).flatMap(({ pid, env }) => {
        const settings = env[SETTINGS_VARIABLE];
        return settings === undefined ? [] : { ...(JSON.parse(settings) as ChildSettings), pid };
      }),
    );
  }

  /** Checks a line of a machine's output, and returns its event, if it has one. */
  onOutput(host: string, line: string): string | undefined {
    if (!line.startsWith("{")) {
      assert.doesNotMatch(line, /^\s+at |unexpected error/, `${host} has crashed: ${line}`);
      if (host === COORDINATOR) this.#messages.push(line);
      return / seed \w+, /.test(line) ? "distributing" : undefined;
    }
    const entry = JSON.parse(line) as LogEntry;
    const { event, robot } = entry;
    assert.ok(event !== "robot-stderr", `${robot} has crashed: ${line}`);
    if (event === undefined) this.#result = entry as unknown as RunResult;
    else if (event === "robot-spawned") this.#onSpawn(entry);
    else if (event === "winner") this.#onWin(host, entry);
    else if (event === "written") this.#writers.add(`${entry.winner} on ${host}`);
    else if (event === "host-started") this.#onHostStart(host);
    else if (event.startsWith("robot-")) this.#robotEvents.get(host)?.push(`${robot} ${event}`);
    else if (event === "host-ended" || line.includes("the run has ended"))
      this.#hasHostLeftAfterWrite ||= this.#writers.size > 0;
    else if ("files" in entry) this.#onReport(host, entry as unknown as MachineReport);
    return event;
  }

  /** Checks that the robots run exactly once, evenly spread, and undisturbed, once faults are over. */
  checkSupervision(): void {
    const isRunning = this.#winners.size === 0 && this.exitCode === undefined;
    if (this.calmMs < RECOVERY_MS || !isRunning) return void (this.#settled = undefined);
    const robots = this.robots();
    const placement = robots
      .map(({ robot, host, pid }) => `${robot} on ${host} (${pid})`)
      .join(", ");
    const { groupCount, hosts } = this.#scenario;
    const names = new Set(robots.map(({ robot }) => robot));
    assert.ok(
      names.size === groupCount && robots.length === groupCount,
      `${groupCount} robot processes must run after the faults, but there are: ${placement}`,
    );
    assert.ok(
      placement === (this.#settled ??= placement),
      `a healthy robot was restarted: ${this.#settled} became ${placement}`,
    );
    const loads = hosts
      .filter((name) => !this.#isFailing(name))
      .map((name) => robots.filter(({ host }) => host === name).length);
    assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, `the load is uneven: ${placement}`);
  }

  /** Checks the coordinator's exit code and summary against what has really happened. */
  checkOutcome(): void {
    const winners = [...this.#winners.values()].at(-1) ?? new Set();
    const message = this.#messages.at(-1) ?? "";
    const isDoubleWin = winners.size > 1 && message.includes("claimed to be the winner");
    assert.ok(
      this.exitCode === (isDoubleWin ? 1 : 0),
      `the coordinator exits with ${this.exitCode}: ${message}`,
    );
    assert.ok(this.#result !== undefined, "the coordinator prints no summary");
    assert.ok(this.#isRunRecorded, "run.json or report.html is missing or incomplete");
    for (const [field, isTrue] of Object.entries(this.#judge(this.#result, winners, isDoubleWin)))
      assert.ok(isTrue, `${field} is untrue in the summary ${JSON.stringify(this.#result)}`);
  }

  /** Returns whether each field of the summary is true. Redis can lose events, so counts have a range. */
  #judge(
    result: RunResult,
    winners: ReadonlySet<string>,
    isDoubleWin: boolean,
  ): Partial<Record<keyof RunResult, boolean>> {
    const { groupCount, robotsPerProcess, isCoordinatorReplaced } = this.#scenario;
    const countShown = (pattern: RegExp): number =>
      new Set(this.#messages.flatMap((line) => pattern.exec(line)?.[0] ?? [])).size;
    // A start that fails before there is a process uses up a generation too, and counts.
    const restartsMax = this.#generations.values().reduce((sum, last) => sum + last - 1, 0);
    const writers = [...this.#files.keys()].filter((host) =>
      this.#writers.has(`${result.winner} on ${host}`),
    );
    // Only the event of the write names the host. After a double win, it may be that of the other robot.
    const hosts = result.host === null ? writers : [result.host];
    return {
      winner: winners.has(result.winner!),
      claims:
        isBetween(Math.max(1, countShown(/\S+ is the winner/)), result.claims, winners.size) &&
        isDoubleWin === result.claims > 1,
      host:
        result.host === null
          ? countShown(/ wrote /) === 0
          : isDoubleWin || writers.includes(result.host),
      file: hosts.some((host) => String(result.file) in this.#files.get(host)!),
      copy: String(result.copy) in this.#files.get(COORDINATOR)!,
      sha256: result.sha256 === SECRET_SHA256,
      bytes: result.bytes === SECRET.length,
      robots: result.robots === groupCount * robotsPerProcess,
      robotsComplete: isBetween(0, result.robotsComplete, result.robotsStarted),
      robotsStarted: isBetween(0, result.robotsStarted, result.robots),
      restarts: isBetween(countShown(/\S+ was restarted/), result.restarts, restartsMax),
      // A replacement takes the start time from Redis, whose clock may have jumped.
      elapsedMs: isCoordinatorReplaced || isBetween(1, result.elapsedMs, this.#sim.nowMs()),
    };
  }

  /** Whether a host may leave robots to the others: one has died there twice, and it has said so. */
  #isFailing(host: string): boolean {
    const events = this.#robotEvents.get(host) ?? [];
    return events.some((warning) => {
      const robot = /^(\S+) robot-(cannot-start|keeps-crashing)$/.exec(warning)?.[1];
      return events.filter((event) => event === `${robot} robot-ended`).length >= 2;
    });
  }

  #onHostStart(host: string): void {
    this.joinedHosts.add(host);
    this.#robotEvents.set(host, []);
  }

  #onSpawn({ robot, generation }: LogEntry): void {
    for (const each of this.robots())
      this.#runIds.set(`${each.host}/${each.robot}/${each.generation}`, each.runId);
    this.#generations.set(robot, Math.max(generation, this.#generations.get(robot) ?? 0));
    assert.ok(
      !this.areRobotsSpared || this.#winners.size > 0,
      `the healthy robot ${robot} was restarted`,
    );
  }

  #onWin(host: string, { robot, generation, winner }: LogEntry): void {
    const runId = this.#runIds.get(`${host}/${robot}/${generation}`);
    const winners = (this.#winners.get(runId) ?? new Set()).add(winner);
    this.#winners.set(runId, winners);
    assert.ok(winners.size === 1 || this.mayHaveLostData, `${[...winners].join(" and ")} both won`);
  }

  #onReport(host: string, { event, code, wasStopped, files, recordedRuns }: MachineReport): void {
    if (host === COORDINATOR) this.#isRunRecorded = recordedRuns.length > 0;
    this.#files.set(host, files);
    for (const [path, content] of Object.entries(files))
      assert.ok(content === SECRET, `${path} on ${host} holds "${content}"`);
    this.joinedHosts.delete(host);
    if (host === COORDINATOR && this.exitCode === undefined && (event === "booted" || wasStopped))
      this.#messages = [];
    if (event === "booted") return;
    if (host !== COORDINATOR) assert.ok(!code, `the host ${host} exits with ${code}`);
    else if (!wasStopped) this.exitCode = code!;
  }
}

function isBetween(min: number, value: number, max: number): boolean {
  return min <= value && value <= max;
}
