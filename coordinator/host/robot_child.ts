/**
 * A host's handle to a robot child process.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import type { EventOf } from "../../lib/events.ts";
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { countSuspensions } from "../../lib/platform/signal_process.ts";
import { activityOf, FreezeDetector } from "./freeze_detector.ts";
import { pauseUntilClosed } from "./pause.ts";
import {
  type ChildCommand,
  type ChildMessage,
  type ChildSettings,
  type ControlCommand,
  EXIT_PANIC,
  EXIT_TERMINATED,
  HEARTBEAT_MS,
  SETTINGS_VARIABLE,
} from "../../robots/process/host_protocol.ts";
import { robotProgram } from "./robot_program.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import { parseRedisUrl } from "../../redis/url.ts";
import type { ProtocolSource } from "../../robots/protocols/compile.ts";

/** How much of the end of stderr is kept. Node's report of a crash takes a few kilobytes. */
export const STDERR_CHARS_MAX = 16_384;

/** Maximum length of an error in messages. The log has the whole text. */
const ERROR_CHARS_MAX = 300;

/** How long to wait for the last output after an exit. A descendant could keep the pipe open. */
const OUTPUT_TIMEOUT_MS = 500;

export interface RobotChildOptions {
  /** File descriptor for the robot's logs. */
  readonly logFd: number;
  readonly protocolSource?: ProtocolSource | undefined;
  /** Called when the process has loaded the run and started its robots. */
  readonly onJoined: () => void;
  /** Called repeatedly while an error keeps a live process from starting its robots. */
  readonly onStartError: (error: string) => void;
  readonly onStderr: (text: string) => void;
  /** Called every second while something other than a fault keeps the process stopped. */
  readonly onSuspended: (durationMs: number) => void;
}

/** Exit status of a robot process. */
export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly uptimeMs: number;
  /** Whether the process was killed because it had stopped sending heartbeats. */
  readonly wasFrozen: boolean;
  /** Whether it was frozen because it kept computing while it ran a user's protocol. */
  readonly wasSpinning?: boolean;
  /** Whether the process killed itself because the fault plan said so. */
  readonly wasInjected: boolean;
  /** The error that ended the process, if it is known. */
  readonly error: string | undefined;
}

export class RobotChild {
  readonly robot: RobotId;
  readonly generation: number;
  readonly pid: number;
  /** Resolves when the process exits; never rejects. */
  readonly exited: Promise<ChildExit>;
  readonly #process: ChildProcess;
  readonly #options: RobotChildOptions;
  readonly #freeze: FreezeDetector;
  readonly #suspensions: () => number;
  #hasJoined = false;
  #wasFrozen = false;
  #wasSpinning = false;
  #wasInjected = false;
  #startErrors = 0;
  #error: string | undefined;
  #stderr = "";
  #tickPending = false;
  #pause: { readonly timer: NodeJS.Timeout; readonly end: () => void } | undefined;

  /** @throws Error for some failures to spawn. The others are reported as an exit. */
  constructor(settings: ChildSettings, options: RobotChildOptions) {
    this.#options = options;
    this.robot = settings.robot;
    this.generation = settings.generation;
    this.#freeze = new FreezeDetector(() => activityOf(this.pid), groupSize(settings.robot));
    const spawnedAtMs = monotonicNowMs();
    const { args, env } = robotProgram(groupSize(settings.robot));
    // Node parses these certificates at startup, which can take a tenth of a robot's processor time.
    const unused = parseRedisUrl(settings.redisUrl).tls ? {} : { NODE_EXTRA_CA_CERTS: undefined };
    const source = options.protocolSource;
    const json = JSON.stringify({ ...settings, ...(source && { hasProtocolFile: true }) });
    this.#process = spawn(process.execPath, args, {
      env: { ...process.env, ...env, ...unused, [SETTINGS_VARIABLE]: json },
      stdio: ["ignore", options.logFd, "pipe", "ipc"],
    });
    this.pid = this.#process.pid ?? 0;
    this.#suspensions = countSuspensions(this.pid);
    if (source) this.#send({ command: "protocol", source });
    this.#process.on("message", (message: ChildMessage) => this.#onMessage(message));
    this.#process.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_CHARS_MAX);
      options.onStderr(text);
    });
    const watchdog = setInterval(() => this.#killIfFrozen(), HEARTBEAT_MS);
    this.exited = new Promise((resolve) => {
      const end = (): void => {
        clearInterval(watchdog);
        this.resume();
        const { exitCode: code, signalCode: signal } = this.#process;
        // Earlier output, such as a warning, does not explain a kill.
        const error = summarizeError(this.#error ?? (signal === "SIGKILL" ? "" : this.#stderr));
        const uptimeMs = monotonicNowMs() - spawnedAtMs;
        resolve({
          code,
          signal,
          uptimeMs,
          wasFrozen: this.#wasFrozen,
          wasSpinning: this.#wasSpinning,
          wasInjected: this.#wasInjected,
          error: error || undefined,
        });
      };
      this.#process.once("close", end);
      this.#process.once("exit", () => setTimeout(end, OUTPUT_TIMEOUT_MS).unref());
      this.#process.on("error", (error) => {
        this.#error = error.message;
        end();
      });
    });
  }

  /** Whether the process has started its robots. */
  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  get isPaused(): boolean {
    return this.#pause !== undefined;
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

  /** Asks the process to read the state of the run at once. */
  poll(): void {
    this.#send({ command: "poll" });
  }

  /** Pauses the process (SIGSTOP) for `forMs` or until {@linkcode resume} is called. */
  pause(forMs: number): void {
    if (this.#pause !== undefined || this.pid === 0) return;
    const end = pauseUntilClosed(this.pid);
    const timer = setTimeout(() => this.resume(), forMs);
    this.#pause = { end, timer };
    // The signal is sent in the next tick, and a busy host must not count that delay as the pause.
    setImmediate(() => this.#pause?.timer === timer && timer.refresh());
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

  #onMessage(message: ChildMessage): void {
    this.#freeze.reset();
    if (message.kind === "joined") {
      this.#hasJoined = true;
      this.#options.onJoined();
    } else if (message.kind === "failed") this.#error = message.error;
    else if (message.kind === "injected-crash") this.#wasInjected = true;
    // A single error is normal while Redis restarts or fails over.
    else if (message.error !== undefined && !this.#hasJoined && ++this.#startErrors > 1)
      this.#options.onStartError(summarizeError(message.error));
  }

  #killIfFrozen(): void {
    if (this.#pause !== undefined) this.#freeze.reset();
    const suspendedMs = this.#suspensions() * HEARTBEAT_MS;
    if (suspendedMs > 0 && this.#pause === undefined) this.#options.onSuspended(suspendedMs);
    const isFrozen = this.#freeze.check();
    const runsUserCode = this.#hasJoined && this.#options.protocolSource !== undefined;
    this.#wasSpinning ||= runsUserCode && this.#freeze.isSpinning;
    if (!isFrozen && !this.#wasSpinning) return;
    this.#wasFrozen = true;
    this.kill();
  }

  #send(command: ChildCommand, sent: () => void = () => {}): void {
    if (this.#process.connected) this.#process.send(command, () => sent());
  }
}

/** Classifies the exit of a process that its host has not asked to end. */
export function deathOf(exit: ChildExit): Pick<EventOf<"died">, "cause" | "reason"> {
  const { code, error = "" } = exit;
  const signal = code === EXIT_TERMINATED ? "SIGTERM" : exit.signal;
  const reason = signal ?? `exit code ${code}`;
  if (exit.wasFrozen) return { cause: "frozen", reason };
  if (code === EXIT_PANIC) return { cause: "violation", reason };
  if (/^FATAL ERROR.*out of memory/.test(error)) return { cause: "out-of-memory", reason: error };
  return signal ? { cause: "signal", reason } : { cause: "error", reason: error || reason };
}

/** Says why a process ended, such as `killed by SIGKILL`. */
export function describeExit({ code, signal, wasFrozen, wasInjected, error }: ChildExit): string {
  if (wasFrozen) return "frozen";
  if (wasInjected) return "killed by an injected fault";
  return error ?? (signal === null ? `exit code ${code}` : `killed by ${signal}`);
}

/** Picks the line that names the error from text that may also have source code and a stack trace. */
export function summarizeError(text: string): string {
  const lines = text.split(/\r?\n/).filter((line) => /^(?!Node\.js v|\(Use `node)\S/.test(line));
  const line = lines.findLast((each) => /^(\w*Error\b|FATAL ERROR)/.test(each)) ?? lines.at(-1);
  return (line ?? "").replace(/^Error: /, "").slice(0, ERROR_CHARS_MAX);
}
