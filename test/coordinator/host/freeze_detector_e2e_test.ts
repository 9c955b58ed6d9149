import { spawn } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";

import { activityOf } from "../../../coordinator/host/freeze_detector.ts";
import { REQUIRES_LINUX } from "../../support/requirements.ts";

test("sees that a sleeping process waits for a busy thread", REQUIRES_LINUX, async () => {
  const code = `new worker_threads.Worker("for (;;);", { eval: true })`;
  const child = spawn(process.execPath, ["--eval", code]);
  onTestFinished(() => void child.kill("SIGKILL"));
  const helpers = { state: "R", cpuMs: expect.toSatisfy((ms: number) => ms > 300) };
  await expect
    .poll(() => activityOf(child.pid!), { timeout: 30_000 })
    .toMatchObject({ state: "S", helpers });
});
