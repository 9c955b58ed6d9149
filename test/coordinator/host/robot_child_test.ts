import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";

import { describeExit, RobotChild, summarizeError } from "../../../coordinator/host/robot_child.ts";
import type { ChildSettings } from "../../../robots/process/host_protocol.ts";
import { fakeProcesses } from "../fakes.ts";

/** Starts a fake process in virtual time. */
function setUp() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  // Without a real process, the time to detect a freeze depends on the machine's load.
  vi.spyOn(os, "loadavg").mockReturnValue([0]);
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const processes = fakeProcesses();
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  const reports: string[] = [];
  const report = (text = "joined"): void => void reports.push(text);
  const settings = { robot: "r1", generation: 2, redisUrl: "redis://a" } as ChildSettings;
  const child = new RobotChild(settings, {
    onSuspended: () => {},
    logFd: 2,
    onJoined: report,
    onStartError: report,
    onStderr: report,
  });
  const signals = () => kill.mock.calls.map(([, signal]) => signal);
  return { child, fake: processes[0]!, reports, signals };
}

test("reports repeated errors of a process only until it has joined", () => {
  const { child, fake, reports } = setUp();
  for (const error of [undefined, "first", undefined, "second"])
    fake.report({ kind: "heartbeat", error });
  expect(child).toMatchObject({ robot: "r1", generation: 2, pid: fake.pid, hasJoined: false });
  fake.report({ kind: "joined" });
  fake.report({ kind: "heartbeat", error: "third" });
  expect([reports, child.hasJoined]).toEqual([["second", "joined"], true]);
});

test.for([
  ["SIGABRT", undefined, "from stderr"],
  ["SIGKILL", undefined, undefined],
  [null, "reported", "reported"],
] as const)("explains an exit by %s after the error %s", async ([signal, reported, error]) => {
  const { child, fake, reports } = setUp();
  for (const text of ["from ", "stderr"]) fake.stderr.emit("data", text);
  if (reported) fake.report({ kind: "failed", error: reported });
  child.pause(5000);
  vi.advanceTimersByTime(700);
  fake.exit(null, signal);
  expect(await child.exited).toEqual({
    code: null,
    signal,
    uptimeMs: 700,
    wasFrozen: false,
    wasInjected: false,
    wasSpinning: false,
    error,
  });
  child.stop();
  expect([reports, fake.commands]).toEqual([["from ", "stderr"], []]);
});

test("ends its timers when a process exits, even if the output stays open", () => {
  const { child, fake } = setUp();
  child.pause(5000);
  fake.emit("exit");
  // Test files share a process, so an `await` could let another one add a timer to the count.
  vi.advanceTimersByTime(600);
  expect(vi.getTimerCount()).toBe(0);
});

test("reports a failure to spawn as an exit", async () => {
  const { child, fake } = setUp();
  fake.emit("error", new Error("ENOENT"));
  expect(await child.exited).toMatchObject({ error: "ENOENT" });
});

test("skips ticks while one is pending or the process is paused", async () => {
  const { child, fake, signals } = setUp();
  child.tick();
  child.tick();
  child.pause(1000);
  child.pause(100);
  await vi.advanceTimersByTimeAsync(999);
  child.tick();
  expect([fake.commands.length, signals()]).toEqual([1, ["SIGSTOP"]]);
  await vi.advanceTimersByTimeAsync(1);
  child.tick();
  expect([fake.commands.length, signals()]).toEqual([2, ["SIGSTOP", "SIGCONT"]]);
});

test("resumes a process in order to stop it, even if the pause has yet to begin", async () => {
  const { child, fake, signals } = setUp();
  child.pause(1000);
  child.stop();
  expect(fake.commands).toEqual([{ command: "stop" }]);
  expect(signals()).toEqual(["SIGCONT"]);
  await vi.advanceTimersByTimeAsync(1);
  expect(signals()).toEqual(["SIGCONT"]);
});

test("kills a process that is silent without being paused", async () => {
  const { child, fake } = setUp();
  child.pause(60_000);
  vi.advanceTimersByTime(75_000);
  fake.report({ kind: "heartbeat" });
  vi.advanceTimersByTime(15_000);
  expect(child.isKilled).toBe(false);
  vi.advanceTimersByTime(10_000);
  expect(child.isKilled).toBe(true);
  expect(await child.exited).toMatchObject({ signal: "SIGKILL", wasFrozen: true });
});

test.for([
  [
    "a.js:1\n  throw e;\n  ^\n\nError: no\n    at a.js:1 {\n  code: 1\n}\n\nNode.js v22.0.0\n",
    "no",
  ],
  ["RangeError: deep\r\n    at a.js:1\r\n", "RangeError: deep"],
  ["FATAL ERROR: out of memory\n----- Native stack trace -----\n", "FATAL ERROR: out of memory"],
  ["^\nthrown text\n(Use `node --trace-uncaught ...`)\n\nNode.js v22.0.0\n", "thrown text"],
  ["x".repeat(1000), "x".repeat(300)],
  ["", ""],
] as const)("finds the error in a process's output (%#)", ([text, expected]) => {
  expect(summarizeError(text)).toBe(expected);
});

test.for([
  [{ code: 3 }, "exit code 3"],
  [{ code: 3, error: "no" }, "no"],
  [{ signal: "SIGKILL" }, "killed by SIGKILL"],
  [{ signal: "SIGKILL", wasFrozen: true }, "frozen"],
] as const)("describes the exit %j", ([exit, expected]) => {
  const defaults = {
    code: null,
    signal: null,
    uptimeMs: 0,
    wasFrozen: false,
    wasInjected: false,
    error: undefined,
  };
  expect(describeExit({ ...defaults, ...exit })).toBe(expected);
});
