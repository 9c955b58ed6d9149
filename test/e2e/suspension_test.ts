/** Tests that a process does not mistake its own pause for an outage of Redis. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import { signalProcess } from "../../lib/platform/signal_process.ts";
import { openStore, r1 } from "../cli/fixture.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { robotProcessesOf } from "../support/processes.ts";
import { freshRun, startRedis } from "../support/redis.ts";
import { startCluster, startSentinel } from "../support/redis_topologies.ts";
import { LONG } from "../support/runs.ts";

const DEPLOYMENTS = {
  "one server": () => startRedis().then(({ url, pid }) => ({ url, pids: [pid] })),
  Sentinel: startSentinel,
  Cluster: startCluster,
};

/** Long enough for every robot to send a message, and much shorter than any timeout. */
const STALL_MS = 300;

for (const [name, deploy] of Object.entries(DEPLOYMENTS)) {
  for (const target of ["one robot", "everything"]) {
    for (const seconds of [3, 7, 30]) {
      const isInGate = name === "one server" && target === "one robot" && seconds === 3;
      const isFrozen = target === "one robot" && seconds === 30;
      const outcome = isFrozen ? "restarts it" : "loses no message";
      const options = isInGate ? {} : LONG;
      test(`with ${name}, a ${seconds} s pause of ${target} ${outcome}`, options, async () => {
        const { messages, restarts, attempts } = await runWithPause(
          await deploy(),
          target === "everything",
          seconds * 1000,
        );
        expect({ restarts, attempts }).toEqual({ restarts: isFrozen ? 1 : 0, attempts: 1 });
        expect(messages).toMatchObject(isFrozen ? {} : { lost: 0, rejected: 0 });
      });
    }
  }
}

/** Pauses r1, or all processes including Redis, while the robots wait for replies. */
async function runWithPause(
  { url, pids: servers }: { url: string; pids: readonly number[] },
  pausesEverything: boolean,
  pauseMs: number,
) {
  const run = freshRun();
  const job = ["--robots", "3", "--gossip-interval", "50ms", "--ticks", "timer", ...BLOCK_CLAIMS];
  const location = ["--run", run, "--runs-dir", tempDirectory(), "--redis", url];
  const coordinator = startHearsay(["run", ...location, ...job, "--json"]);
  await eventually(() => coordinator.stderr().includes("3 of 3 robots know every word"));
  const store = await openStore(run, url);
  const paused = pausesEverything
    ? [coordinator.pid, ...robotProcessesOf(run)]
    : [(await store.roster.get(r1))!.pid];
  onTestFinished(() => signalAll(paused, "SIGCONT"));

  signalAll(servers, "SIGSTOP");
  await sleep(STALL_MS);
  signalAll(paused, "SIGSTOP");
  if (!pausesEverything) signalAll(servers, "SIGCONT");
  await sleep(pauseMs);
  signalAll(paused, "SIGCONT");
  await sleep(STALL_MS);
  signalAll(servers, "SIGCONT");

  await unblockClaims(url, run);
  const done = await coordinator.finished;
  expect(done.code, done.stderr).toBe(0);
  return resultOf(done);
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) signalProcess(pid, signal);
}
