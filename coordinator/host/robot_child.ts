/**
 * A host's handle to a robot child process.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { pauseUntilClosed } from "./pause.ts";
import {
  type ChildCommand,
  type ChildSettings,
  type ControlCommand,
  SETTINGS_VARIABLE,
} from "../../robots/process/host_protocol.ts";
import { robotProgram } from "./robot_program.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import { parseRedisUrl } from "../../robots/redis/url.ts";

/** Exit status of a robot process. */
export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly uptimeMs: number;
}

export class RobotChild {
  readonly robot: RobotId;
  readonly generation: number;
  readonly pid: number;
  /** Resolves when the process exits; never rejects. */
  readonly exited: Promise<ChildExit>;
  /** Resolves once the process has loaded the run and started its robots, which may be never. */
  readonly joined: Promise<unknown>;
  readonly #process: ChildProcess;
  #tickPending = false;
  #pause: { readonly timer: NodeJS.Timeout; readonly end: () => void } | undefined;

  /** @param stderr File descriptor for the robot's logs, or `inherit` for this process's stderr. */
  constructor(settings: ChildSettings, stderr: number | "inherit") {
    this.robot = settings.robot;
    this.generation = settings.generation;
    const spawnedAtMs = monotonicNowMs();
    const { args, env } = robotProgram(groupSize(settings.robot));
    // Node parses these certificates at startup, which can take a tenth of a robot's processor time.
    const unused = parseRedisUrl(settings.redisUrl).tls ? {} : { NODE_EXTRA_CA_CERTS: undefined };
    this.#process = spawn(process.execPath, args, {
      env: { ...process.env, ...env, ...unused, [SETTINGS_VARIABLE]: JSON.stringify(settings) },
      stdio: ["ignore", "ignore", stderr, "ipc"],
    });
    this.pid = this.#process.pid ?? 0;
    this.joined = new Promise((resolve) => this.#process.once("message", resolve));
    this.exited = new Promise((resolve) => {
      const end = (code: number | null, signal: NodeJS.Signals | null): void => {
        this.resume();
        resolve({ code, signal, uptimeMs: monotonicNowMs() - spawnedAtMs });
      };
      this.#process.once("exit", end);
      this.#process.once("error", () => end(null, null));
    });
  }

  /**
   * Relays a gossip tick. Skips it if the robot is paused or the previous tick is still pending, so
   * that ticks do not pile up.
   */
  tick(): void {
    if (this.#tickPending || this.#pause !== undefined) return;
    this.#tickPending = true;
    this.#send({ command: "tick" }, () => {
      this.#tickPending = false;
    });
  }

  /** Pauses the process (SIGSTOP) for `forMs` or until {@linkcode resume} is called. */
  pause(forMs: number): void {
    if (this.#pause !== undefined || this.pid === 0) return;
    const timer = setTimeout(() => this.resume(), forMs);
    this.#pause = { timer, end: pauseUntilClosed(this.pid) };
  }

  /** Resumes the process (SIGCONT). */
  resume(): void {
    if (this.#pause === undefined) return;
    clearTimeout(this.#pause.timer);
    this.#pause.end();
    this.#pause = undefined;
  }

  /** Asks the robot to exit, resuming it first if it is paused. */
  stop(): void {
    this.resume();
    this.#send({ command: "stop" });
  }

  /** Passes on a command for one of several robots in the process. */
  forward(command: ControlCommand): void {
    this.#send(command);
  }

  /** Whether {@linkcode kill} was called. The process may not have exited yet. */
  get isKilled(): boolean {
    return this.#process.killed;
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }

  #send(command: ChildCommand, sent: () => void = () => {}): void {
    if (this.#process.connected) this.#process.send(command, () => sent());
  }
}
