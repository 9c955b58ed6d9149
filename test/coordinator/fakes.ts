/**
 * Stand-ins for time, logs and child processes, so that tests of supervision need not wait.
 *
 * @module
 */
import childProcess from "node:child_process";
import { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { PassThrough } from "node:stream";
import { onTestFinished, vi } from "vitest";

import { type Logger, makeLogger } from "../../lib/platform/logger.ts";
import {
  type ChildCommand,
  type ChildMessage,
  type ChildSettings,
  SETTINGS_VARIABLE,
} from "../../robots/process/host_protocol.ts";

/** No system assigns a process ID this high, so a signal cannot hit a real process. */
const FIRST_PID = 2 ** 30;

/** Stops `monotonicNowMs`, but no timer or timeout. Returns a function that advances it. */
export function stopClock(): (byMs: number) => void {
  let nowMs = performance.timeOrigin + performance.now();
  vi.spyOn(performance, "timeOrigin", "get").mockImplementation(() => nowMs - performance.now());
  return (byMs) => void (nowMs += byMs);
}

/** Makes the intervals of `periodMs` that start from now on fire every few milliseconds. */
export function shortenInterval(periodMs: number): void {
  replaceIntervals([periodMs, 5]);
}

/** Changes the periods of the intervals that start from now on. Each pair maps an old period to a new one. */
export function replaceIntervals(...pairs: [number, number][]) {
  const periodsMs = new Map(pairs);
  const original = setInterval;
  const { mock } = vi
    .spyOn(globalThis, "setInterval")
    .mockImplementation((action, ms) => original(action, periodsMs.get(ms!) ?? ms));
  return {
    set: (oldMs: number, newMs: number) => void periodsMs.set(oldMs, newMs),
    /** Runs the newest interval that asked for `periodMs`. */
    fireLatest: (periodMs: number) => mock.calls.findLast(([, ms]) => ms === periodMs)![0](),
  };
}

/** Returns a logger, and a function that lists its entries for an event. */
export function recordLogs(): { logger: Logger; logged: (event: string) => object[] } {
  const entries: { event: string }[] = [];
  const write = (line: string): void => void entries.push(JSON.parse(line));
  return {
    logger: makeLogger("info", {}, { write }),
    logged: (event) => entries.filter((entry) => entry.event === event),
  };
}

/** A child process that the test controls. */
export class FakeProcess extends EventEmitter {
  readonly pid: number;
  readonly options: childProcess.SpawnOptions;
  readonly stdin = new PassThrough();
  readonly stderr = new PassThrough();
  readonly commands: ChildCommand[] = [];
  exitCode: number | null = null;
  signalCode: string | null = null;
  connected = true;
  killed = false;
  ignoresStop = false;

  constructor(pid: number, options: childProcess.SpawnOptions) {
    super();
    this.pid = pid;
    this.options = options;
  }

  get settings(): ChildSettings {
    return JSON.parse(this.options.env![SETTINGS_VARIABLE]!);
  }

  /** Sends a message to the parent. */
  report(message: ChildMessage): void {
    this.emit("message", message);
  }

  exit(code: number | null, signal: string | null = null): void {
    if (!this.connected) return;
    [this.exitCode, this.signalCode, this.connected] = [code, signal, false];
    this.emit("close");
  }

  send(command: ChildCommand, sent: () => void): void {
    this.commands.push(command);
    queueMicrotask(sent);
    if (command.command === "stop" && !this.ignoresStop) setImmediate(() => this.exit(0));
  }

  kill(signal: string): void {
    this.killed ||= this.connected;
    setImmediate(() => this.exit(null, signal));
  }

  unref(): void {}
}

/** Replaces `spawn` for the current test. The result lists the robot processes in start order. */
export function fakeProcesses(): FakeProcess[] {
  const robots: FakeProcess[] = [];
  const spawn = vi.spyOn(childProcess, "spawn").mockImplementation((program, _, options) => {
    const child = new FakeProcess(FIRST_PID + robots.length, options);
    if (program === process.execPath) robots.push(child);
    queueMicrotask(() => child.emit("spawn"));
    return child as unknown as childProcess.ChildProcess;
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spawn.mockRestore();
    syncBuiltinESMExports();
  });
  return robots;
}
