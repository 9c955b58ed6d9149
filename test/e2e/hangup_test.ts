/** Tests that a hangup stops a run in a terminal, but not one under nohup. */
import { expect, onTestFinished, test } from "vitest";

import { RunStore } from "../../robots/redis/run_store.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { NOHUP, onSharedRedis, resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { processesWith, robotProcessesOf } from "../support/processes.ts";
import { startInTerminal } from "../support/pseudo_terminal.ts";
import { freshRun, openRedis, redisUrl } from "../support/redis.ts";
import { REQUIRES_LINUX, requiresTerminal } from "../support/requirements.ts";

test("a run, a host and their robots survive a hangup under nohup", REQUIRES_LINUX, async () => {
  const run = freshRun();
  const options = { launcher: NOHUP };
  const location = onSharedRedis(run, tempDirectory());
  const host = startHearsay(["host", "--wait", "5m", ...location.slice(1)], options);
  const flags = ["--robots", "2", "--hosted", "1", "--json", ...BLOCK_CLAIMS];
  const coordinator = startHearsay(["run", ...location, ...flags], options);
  await eventually(() => coordinator.stderr().includes("2 of 2 robots know"));
  for (const { pid } of [host, coordinator]) process.kill(-pid, "SIGHUP");
  await unblockClaims(redisUrl(), run);
  const done = await coordinator.finished;
  expect(resultOf(done)).toMatchObject({ ending: { kind: "won" }, restarts: 0, down: [] });
  expect((await host.finished).stderr).not.toContain("robot-handed-over");
});

test("an observer and a private Redis survive a hangup under nohup", REQUIRES_LINUX, async () => {
  const flags = "--protocol cyclon:rounds=30 --robots 3 --robots-per-process 3 --json".split(" ");
  const running = startHearsay(["run", ...flags], { launcher: NOHUP, cwd: tempDirectory() });
  await eventually(() => /round \d+ of 30/.test(running.stderr()));
  process.kill(-running.pid, "SIGHUP");
  const result = resultOf(await running.finished);
  expect(result).toMatchObject({ ending: { kind: "measured" }, restarts: 0, attempts: 1 });
});

test.each(['exec "$@"', 'exec "$@" >/dev/null 2>&1'])(
  "closing the terminal of `%s` stops the run and its robots",
  requiresTerminal(),
  async (script) => {
    const run = freshRun();
    const flags = [...onSharedRedis(run, tempDirectory()), "--robots", "1", ...BLOCK_CLAIMS];
    const command = [
      "sh",
      "-c",
      script,
      "sh",
      process.execPath,
      "bin/hearsay.mjs",
      "run",
      ...flags,
    ];
    const terminal = startInTerminal(command, { columns: 80, rows: 24 });
    const processes = (): number[] => [...processesWith(`--run ${run} `), ...robotProcessesOf(run)];
    onTestFinished(() => processes().forEach((pid) => process.kill(pid, "SIGKILL")));
    const store = new RunStore(await openRedis(), run);
    await eventually(async () => (await store.describe())?.startup !== undefined);
    terminal.kill();
    await eventually(() => processes().length === 0);
    expect((await store.describe())?.state).toBe("stopped");
  },
);
