/**
 * Tests that a measured run names whatever has damaged it, and nothing that the user asked for.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";

import type { Damage } from "../../lib/gossip/result.ts";
import { robotId } from "../../lib/ids.ts";
import { signalProcess } from "../../lib/platform/signal_process.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { eventually } from "../support/eventually.ts";
import { hearsay, resultOf, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, openRedis, startRedis } from "../support/redis.ts";
import { REQUIRES_LINUX } from "../support/requirements.ts";
import { byTier } from "../support/runs.ts";

const r2 = robotId("r2");

/** Returns the options of a stream, or of an observed run, that lasts for about `seconds`. */
const stream = (seconds: number): string =>
  `--protocol flood --publish-every 100ms --words ${seconds * 10 - 10} --warm-up 0 --cool-down 1s`;
const observed = (seconds: number): string => `--protocol swim:rounds=${seconds * 10}`;

/** The run lasts until r2 has restarted, because a busy machine grants it few ticks per second. */
const LEAK = `const kept = [];
export default {
  parameters: { rounds: 3000 },
  start(robot) {
    const hasRestarted = robot.restore() !== undefined;
    robot.persist(true);
    return {
      onTick() {
        if (robot.id === 2 && !hasRestarted) for (let i = 0; i < 10; i++) kept.push(new Array(100_000).fill(i));
      },
      report: () => hasRestarted,
    };
  },
  observe: () => (reports) => ({ done: reports.get(2) === true }),
};`;

type Scene = Awaited<ReturnType<typeof start>>;

/** Starts a run of four robots on a Redis of its own, and waits until they gossip. */
async function start(options: string) {
  const server = await startRedis();
  const redis = await openRedis(server.url);
  const run = freshRun();
  const cwd = tempDirectory();
  const pause = { kind: "pause", robots: ["r2"], everyMs: 2500, forMs: 2200 };
  writeFileSync(join(cwd, "pause.json"), JSON.stringify({ rules: [pause] }));
  writeFileSync(join(cwd, "leak.js"), LEAK);
  const env = { HEARSAY_REDIS: server.url, NODE_OPTIONS: "--max-old-space-size=128" };
  const args = ["run", "--run", run, "--robots", "4", "--json", "--host-name", "a"];
  const running = startHearsay([...args, ...options.split(" ")], { cwd, env });
  const hostArgs = ["host", run, "--hosted", "2", "--wait", "1m", "--host-name", "b"];
  const host = options.includes("--hosted") ? startHearsay(hostArgs, { cwd, env }) : undefined;
  await eventually(async () => {
    if (running.process.exitCode !== null) throw new Error(running.stderr());
    const entries = await redis.xrange(new RunStore(redis, run).keys.events, "-", "+");
    return entries.some(([, [, kind]]) => kind === "ticked");
  });
  const store = new RunStore(redis, run);
  const { keys } = store;
  const roster = await store.roster.all();
  const pid = (roster.get(r2) ?? roster.get(robotId("r1-r2")))!.pid;
  return { server, redis, run, keys, running, host: host!, pid, env };
}

async function suspend(pid: number, forMs: number): Promise<void> {
  onTestFinished(() => void signalProcess(pid, "SIGCONT"));
  process.kill(pid, "SIGSTOP");
  await sleep(forMs);
  signalProcess(pid, "SIGCONT");
}

async function fillRedis({ redis }: Scene): Promise<void> {
  await redis.config("SET", "maxmemory", 1);
  await sleep(1000);
  await redis.config("SET", "maxmemory", 0);
}

async function pauseTicks({ redis }: Scene): Promise<void> {
  const [queue] = await redis.keys("*tick*:meta");
  await redis.hset(queue!, "paused", 1);
  await sleep(2500);
  await redis.hdel(queue!, "paused");
}

async function overwriteInbox({ redis, keys }: Scene): Promise<void> {
  await redis.set(keys.inbox(r2), "text");
  await sleep(1500);
  await redis.del(keys.inbox(r2));
}

async function deleteInbox({ redis, keys }: Scene): Promise<void> {
  await eventually(async () => (await redis.del(keys.inbox(r2))) === 1);
}

type Row = [
  name: string,
  options: string,
  act: (scene: Scene) => unknown,
  kind?: Damage["kind"],
  what?: RegExp,
];

const GROUPED = " --robots-per-process 2";
const TWO_HOSTS = " --hosted 2";

const GATE: Row[] = [
  [
    "a killed robot",
    stream(3),
    ({ pid }) => process.kill(pid, "SIGKILL"),
    "death",
    /r2 was killed by SIGKILL/,
  ],
  [
    "a frozen Redis",
    observed(3),
    ({ server }) => suspend(server.pid, 2000),
    "outage",
    /Redis did not answer for \d+ s/,
  ],
  ["hearsay kill", stream(3), ({ run, env }) => hearsay(["kill", run, "r2"], { env })],
];

const SLOW: Row[] = [
  [
    "a Redis that is frozen for 6 s",
    stream(8),
    ({ server }) => suspend(server.pid, 6000),
    "outage",
    /Redis did not confirm \d+ messages/,
  ],
  [
    "a Redis that is frozen until after the end",
    stream(2),
    ({ server }) => suspend(server.pid, 4000),
    "outage",
    /Redis did not answer/,
  ],
  [
    "CLIENT PAUSE",
    stream(4),
    ({ redis }) => redis.call("CLIENT", "PAUSE", 2000),
    "outage",
    /Redis did not answer/,
  ],
  [
    "CLIENT PAUSE WRITE",
    observed(4),
    ({ redis }) => redis.client("PAUSE", 2000, "WRITE"),
    "outage",
    /Redis did not answer/,
  ],
  [
    "CLIENT KILL",
    observed(3),
    ({ redis }) => redis.call("CLIENT", "KILL", "TYPE", "normal"),
    "outage",
    /connection to Redis was lost/,
  ],
  ["maxmemory", stream(4), fillRedis, "outage", /Redis refused commands: out of memory/],
  ["SIGTERM", observed(3), ({ pid }) => process.kill(pid), "death", /r2 was killed by SIGTERM/],
  [
    "a killed group",
    observed(3) + GROUPED,
    ({ pid }) => process.kill(pid, "SIGKILL"),
    "death",
    /r1-r2 was killed by SIGKILL/,
  ],
  [
    "a kill besides planned ones",
    `${observed(5)} --kill-every 3s`,
    ({ pid }) => process.kill(pid),
    "death",
    /^r2 was killed by SIGTERM/,
  ],
  ["a leak", "--protocol leak.js", () => {}, "death", /r2 ran out of memory/],
  [
    "a suspended robot",
    stream(5),
    ({ pid }) => suspend(pid, 3000),
    "stall",
    /r2 was suspended for \d s/,
  ],
  [
    "a robot that stays suspended",
    observed(14),
    ({ pid }) => suspend(pid, 13_000),
    "death",
    /r2 froze and was killed/,
  ],
  [
    "a suspended coordinator",
    observed(5),
    ({ running }) => suspend(running.pid, 3000),
    "stall",
    /host a was suspended for \d s/,
  ],
  [
    "a suspended host",
    observed(9) + TWO_HOSTS,
    ({ host }) => suspend(host.pid, 7000),
    "stall",
    /host b was suspended for \d s/,
  ],
  [
    "a killed host",
    stream(7) + TWO_HOSTS,
    ({ host }) => host.process.kill("SIGKILL"),
    "death",
    /the host of r\d, r\d was lost/,
  ],
  [
    "a stopped host",
    observed(4) + TWO_HOSTS,
    ({ host }) => host.process.kill(),
    "death",
    /the host of r\d, r\d was stopped/,
  ],
  ["a paused tick queue", observed(5), pauseTicks, "stall", /the tick queue of host a was paused/],
  ["a deleted inbox", stream(3), deleteInbox, "interference", /the inbox of r2 was deleted/],
  [
    "an overwritten inbox",
    stream(4),
    overwriteInbox,
    "interference",
    /the inbox of r2 was overwritten/,
  ],
  [
    "garbage in an inbox",
    observed(3),
    ({ redis, keys }) => redis.xadd(keys.inbox(r2), "*", "a", "b"),
    "interference",
    /the inbox of r2 had foreign entries/,
  ],
  [
    "a host that stays suspended",
    observed(3) + TWO_HOSTS,
    ({ host }) => suspend(host.pid, 7000),
    "stall",
    /host b was suspended/,
  ],
  [
    "a deleted tick queue",
    observed(4),
    async ({ redis }) => redis.del(await redis.keys("*tick*")),
    "interference",
    /the tick queue of host a was deleted/,
  ],
  ["--kill-every", `${stream(4)} --kill-every 700ms`, () => {}],
  ["--kill-every in groups", `${observed(4)} --kill-every 700ms${GROUPED}`, () => {}],
  ["--crash and --corrupt", `${stream(3)} --crash 0.25 --corrupt 0.2`, () => {}],
  ["a planned pause", `${observed(5)} --faults pause.json`, () => {}],
];

for (const [rows, tier] of byTier(GATE, SLOW)) {
  const options = { ...tier, ...REQUIRES_LINUX };
  test.each(rows)("judges a run with %s", options, async (_, args, act, kind, what) => {
    const scene = await start(args);
    await act(scene);
    const finished = await scene.running.finished;
    const { status, caveats, messages } = resultOf(finished);
    if (kind === undefined) return expect(status, JSON.stringify(caveats)).toBe("passed");
    expect([finished.code, status]).toEqual([3, "inconclusive"]);
    expect(caveats).toContainEqual(
      expect.objectContaining({ code: kind, fact: expect.stringMatching(what!) }),
    );
    if (kind === "outage") expect(messages.lost).toBe(0);
  });
}
