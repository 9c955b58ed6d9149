/**
 * Tests pausing and resuming processes.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { pauseUntilClosed } from "../../../coordinator/host/pause.ts";
import { eventually } from "../../support/eventually.ts";

const linux = process.platform === "linux";
const PAUSE = join(import.meta.dirname, "../../../coordinator/host/pause.ts");

function start(code: string) {
  const child = spawn(process.execPath, ["--input-type=module", "-e", code], { stdio: "ignore" });
  onTestFinished(() => void child.kill("SIGKILL"));
  return { child, pid: child.pid! };
}

/** Returns a process's state letter from /proc, or "" if it has exited. */
async function stateOf(pid: number): Promise<string> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  return /\) (.) /.exec(stat)?.[1] ?? "";
}

const isStopped = async (pid: number): Promise<boolean> => (await stateOf(pid)) === "T";

test.runIf(linux)("pauses a process until the returned function is called", async () => {
  const { pid } = start("setInterval(() => {}, 1000);");
  const resume = pauseUntilClosed(pid);
  await eventually(() => isStopped(pid));
  resume();
  resume();
  await eventually(async () => !(await isStopped(pid)));
  expect(await stateOf(pid)).not.toBe("");
});

test.runIf(linux)(
  "does not leave a process stopped when the pause is canceled immediately",
  async () => {
    const { pid } = start("setInterval(() => {}, 1000);");
    pauseUntilClosed(pid)();
    // Pause and resume the process again, to be sure that the first pause has had time to take
    // effect.
    const resume = pauseUntilClosed(pid);
    await eventually(() => isStopped(pid));
    resume();
    await eventually(async () => !(await isStopped(pid)));
    expect(await stateOf(pid)).not.toBe("");
  },
);

test.runIf(linux)("resumes a process if the process that paused it is killed", async () => {
  const victim = start("setInterval(() => {}, 1000);");
  const pausingProcess = start(
    `import { pauseUntilClosed } from ${JSON.stringify(PAUSE)};
     pauseUntilClosed(${victim.pid});
     setInterval(() => {}, 1000);`,
  );
  await eventually(() => isStopped(victim.pid));
  pausingProcess.child.kill("SIGKILL");
  await eventually(async () => !(await isStopped(victim.pid)));
  expect(await stateOf(victim.pid)).not.toBe("");
});
