/** Tests that a run replaces frozen robots, spares healthy ones, and explains what holds it up. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { sendControl } from "../../coordinator/host/control.ts";
import { FROZEN_MS } from "../../coordinator/host/freeze_detector.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { signalProcess } from "../../lib/platform/signal_process.ts";
import { command, openStore, r1, r2, r3 } from "../cli/fixture.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl, startRedis } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";

/** Returns an environment in which robot processes first run `code`, with `robot` and `generation`. */
function inRobots(code: string): Record<string, string> {
  const file = join(tempDirectory(), "preload.cjs");
  const settings = 'JSON.parse(process.env.HEARSAY_ROBOT_SETTINGS ?? "{}")';
  writeFileSync(file, `const { robot, generation } = ${settings};\nif (robot) { ${code} }`);
  return { NODE_OPTIONS: `--require ${JSON.stringify(file)}` };
}

async function startRun(args: readonly string[], env = {}, url = redisUrl()) {
  const run = freshRun();
  const shared = ["--redis", url, "--runs-dir", tempDirectory()];
  const coordinator = startHearsay(["run", "--run", run, "--json", ...shared, ...args], { env });
  const store = await openStore(run, url);
  return {
    run,
    store,
    coordinator,
    printed: (text: string) => eventually(() => coordinator.stderr().includes(text)),
    startHost: (name: string, hostEnv = {}) =>
      startHearsay(["host", run, "--wait", "5m", "--host-name", name, ...shared], { env: hostEnv }),
    finish: async () => {
      await unblockClaims(url, run);
      const done = await coordinator.finished;
      expect(done.code, done.stderr).toBe(0);
      return resultOf(done);
    },
  };
}

function freeze(pid: number): void {
  process.kill(pid, "SIGSTOP");
  onTestFinished(() => void signalProcess(pid, "SIGCONT"));
}

test("restarts robots that freeze while starting or running, but no paused or healthy one", async () => {
  const env = inRobots(`if (robot === "r4" && generation === 1)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300_000);`);
  const { store, printed, finish } = await startRun(["--robots", "4", ...BLOCK_CLAIMS], env);
  for (const robot of [r1, r2, r3]) await printed(`${robot} knows every word`);
  await sendControl(store, { command: "pause", robot: r2, forMs: 600_000 });
  // The paused robot must be silent for longer than the frozen one.
  await sleep(2000);
  freeze((await store.roster.get(r1))!.pid);
  for (const robot of ["r1", "r4"]) await printed(`${robot} was restarted`);
  await printed("warning: r1: its process was frozen");
  const queue = store.keys.startQueue;
  await eventually(async () => {
    const ids = await store.redis.zrange(`${queue}:completed`, "0", "-1");
    const jobs = await Promise.all(ids.map((id) => store.redis.hget(`${queue}:${id}`, "data")));
    return jobs.includes(JSON.stringify({ robot: r1, reason: "frozen" }));
  });
  expect((await finish()).restarts).toBe(2);
});

test("restarts a winner in an endless loop, with timer ticks", LONG, async () => {
  const faults = JSON.stringify({ rules: [{ kind: "write-error", rate: 1 }] });
  const { store, printed, finish } = await startRun(
    ["--robots", "1", "--ticks", "timer", "--faults", faults],
    inRobots(
      'process.on("SIGUSR2", () => { for (const end = Date.now() + 300_000; Date.now() < end; ); });',
    ),
  );
  await printed("r1 is the winner");
  process.kill((await store.roster.get(r1))!.pid, "SIGUSR2");
  expect(await finish()).toMatchObject({ restarts: 1, claims: 1 });
});

test.for(["Redis", "the host", "the machine"] as const)(
  "restarts no robot after a long pause of %s",
  LONG,
  async (subject) => {
    const server = await startRedis();
    const { store, coordinator, printed, finish } = await startRun(
      ["--robots", "1", ...BLOCK_CLAIMS],
      {},
      server.url,
    );
    await printed("r1 knows every word");
    const all = [coordinator.pid, server.pid, (await store.roster.get(r1))!.pid];
    const pids = { Redis: [server.pid], "the host": [coordinator.pid], "the machine": all }[
      subject
    ];
    for (const pid of pids) freeze(pid);
    await sleep(1.5 * FROZEN_MS);
    if (subject === "Redis") await printed("waiting for Redis");
    for (const pid of pids) process.kill(pid, "SIGCONT");
    expect((await finish()).restarts).toBe(0);
  },
);

test("reports why robots cannot start on a remote host, and moves them to another", async () => {
  const { printed, startHost, finish } = await startRun([
    "--robots",
    "2",
    "--hosted",
    "0",
    "--copies",
    "1",
  ]);
  startHost("broken", inRobots('require("missing-module");'));
  await printed("r1: cannot start on host broken: Cannot find module 'missing-module'");
  startHost("intact");
  expect((await finish()).host).toBe("intact");
});

test("moves a winner that keeps dying", async () => {
  const { printed, startHost, finish } = await startRun(["--robots", "1", "--hosted", "0"]);
  const diesAtWrite = inRobots(`const files = require("node:fs/promises");
    files.rename = () => process.kill(process.pid, "SIGKILL");
    require("node:module").syncBuiltinESMExports();`);
  const broken = startHost("broken", diesAtWrite);
  await printed("r1: keeps crashing on host broken");
  startHost("intact");
  expect(await finish()).toMatchObject({ host: "intact", claims: 1 });
  expect((await broken.finished).code).toBe(0);
});

test("does not blame a host for the crashes of a fault plan", async () => {
  const faults = JSON.stringify({ rules: [{ kind: "crash-at-write", times: 3 }] });
  const { coordinator } = await startRun(["--robots", "1", "--faults", faults]);
  const done = await coordinator.finished;
  expect(resultOf(done)).toMatchObject({ restarts: 3, claims: 1 });
  expect(done.stderr).not.toContain("keeps crashing");
});

test("fails with the error of a robot that never starts", LONG, async () => {
  const { coordinator } = await startRun(
    ["--robots", "1"],
    inRobots('throw new TypeError("oops");'),
  );
  expect((await coordinator.finished).stderr).toMatch(
    /the run failed: r1 has used up its restarts; .*cannot start on host .*: TypeError: oops/,
  );
});

test("names a mistyped variable, a quiet period beyond the timeout and a dead coordinator", async () => {
  const env = { HEARSAY_LOS: "0.9", HEARSAY_QUIET_PERIOD: "10m", HEARSAY_TIMEOUT: "5m" };
  const { run, coordinator, printed } = await startRun(["--robots", "1"], env);
  await printed("waiting for 10 min of quiet");
  expect(coordinator.stderr()).toContain("HEARSAY_LOS (did you mean HEARSAY_LOSS?)");
  expect(coordinator.stderr()).toContain("no robot can win: --quiet-period 10m is not shorter");
  const shows = (text: RegExp) =>
    eventually(async () => text.test((await command("status", run)).stdout));
  await shows(new RegExp(`^coordinator .*/${coordinator.pid}/`, "m"));
  coordinator.process.kill("SIGKILL");
  await shows(/^coordinator absent/m);
});

test("says that it is waiting for Redis, even if only warnings are logged", LONG, async () => {
  const env = { HEARSAY_REDIS: "redis://127.0.0.1:1", HEARSAY_LOG_LEVEL: "warn" };
  const host = startHearsay(["host", "demo", "--repeat"], { env });
  const run = startHearsay(["run", "--again", "--json"], { env });
  await eventually(() => host.stderr().includes("host-waiting"));
  expect(host.stderr()).toContain("cannot reach Redis");
  await eventually(() => run.stderr().includes("retrying: cannot reach Redis"));
});
