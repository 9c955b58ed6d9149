/**
 * Tests pausing and resuming processes.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { pauseUntilClosed } from "../../../coordinator/host/pause.ts";
import { eventually } from "../../support/eventually.ts";
import { isAlive, isStopped } from "../../support/processes.ts";

const PAUSE = join(import.meta.dirname, "../../../coordinator/host/pause.ts");

function start(code: string) {
  const child = spawn(process.execPath, ["--input-type=module", "-e", code], { stdio: "ignore" });
  onTestFinished(() => void child.kill("SIGKILL"));
  return { child, pid: child.pid! };
}

test("pauses a process until the returned function is called", async () => {
  const { pid } = start("setInterval(() => {}, 1000);");
  const resume = pauseUntilClosed(pid);
  await eventually(() => isStopped(pid));
  resume();
  resume();
  await eventually(() => !isStopped(pid));
  expect(isAlive(pid)).toBe(true);
});

test("does not leave a process stopped when the pause is canceled immediately", async () => {
  const { pid } = start("setInterval(() => {}, 1000);");
  pauseUntilClosed(pid)();
  // Pause and resume the process again, to be sure that the first pause has had time to take
  // effect.
  const resume = pauseUntilClosed(pid);
  await eventually(() => isStopped(pid));
  resume();
  await eventually(() => !isStopped(pid));
  expect(isAlive(pid)).toBe(true);
});

test("resumes a process if the process that paused it is killed", async () => {
  const victim = start("setInterval(() => {}, 1000);");
  const pausingProcess = start(
    `import { pauseUntilClosed } from ${JSON.stringify(PAUSE)};
     pauseUntilClosed(${victim.pid});
     setInterval(() => {}, 1000);`,
  );
  await eventually(() => isStopped(victim.pid));
  pausingProcess.child.kill("SIGKILL");
  await eventually(() => !isStopped(victim.pid));
  expect(isAlive(victim.pid)).toBe(true);
});
