/** Tests `experiment --queue` and `worker` as real processes, against the rows of local experiments. */
import {
  appendFileSync,
  cpSync,
  existsSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { PACKAGE_ROOT } from "../../../lib/platform/paths.ts";
import type { RedisClient } from "../../../redis/client.ts";
import { slowLink } from "../../../tools/slow_link.ts";
import { eventually } from "../../support/eventually.ts";
import {
  type HearsayOptions,
  NOHUP,
  type Running,
  skewedClock,
  startHearsay,
  tempDirectory,
} from "../../support/hearsay.ts";
import { openRedis, startRedis } from "../../support/redis.ts";
import { startRedisProxy } from "../../support/redis_proxy.ts";
import { TOPOLOGIES } from "../../support/redis_topologies.ts";
import { REQUIRES_LINUX, REQUIRES_POSIX } from "../../support/requirements.ts";
import { byTier, LONG } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";
import { argumentsFor, experiment, PUSH_PROTOCOL, readCsv } from "./support.ts";

const PREFIX = "{hearsay:lab:queue}";

/**
 * Its runs stand still while the working directory has a file named `hold`, and add a character to
 * the file `held` when they do. With `kills`, a run ends its process as soon as it may continue.
 * With `waits`, it does not end before a run with `kills` has had a second to start beside it.
 */
const SCRIPTED_PROTOCOL = `
const node = (() => {}).constructor("return process")();
const fs = node.getBuiltinModule("node:fs");
const pause = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
let isHeld = false;
export default {
  parameters: { role: "plain", rounds: 60 },
  start: (robot, _, draw = robot.random()) => ({ report: () => draw }),
  observe: (_, { role }) => (reports, round) => {
    for (let i = 0; i < 100 && fs.existsSync("hold"); i++) {
      if (!isHeld) fs.appendFileSync("held", "x");
      isHeld = true;
      pause(50);
    }
    if (role === "kills") node.kill(node.pid, "SIGKILL");
    if (role === "waits" && round === 1) pause(1000);
    return { draw: reports.get(1) };
  },
};`;

const SILENT_PEERS = join(PACKAGE_ROOT, "docs/examples/silent_peers.mjs");

const SCRIPTED = "--robots 2 --protocol scripted.mjs";

type Started = Running & { readonly cwd: string };

function directoryWith(files: Record<string, string> = {}): string {
  const cwd = tempDirectory();
  const all = { "scripted.mjs": SCRIPTED_PROTOCOL, "push.mjs": PUSH_PROTOCOL, ...files };
  for (const [name, text] of Object.entries(all)) writeFileSync(join(cwd, name), text);
  return cwd;
}

function startWorker(url: string, flags = "", options: HearsayOptions = {}): Started {
  const { cwd = directoryWith() } = options;
  const args = `worker --redis ${url} --jobs 1 --protocol scripted.mjs ${flags}`.trim().split(" ");
  return { ...startHearsay(args, { ...options, cwd }), cwd };
}

/** Starts a worker, and waits until it is in the middle of a run that does not advance. */
async function startHeldWorker(url: string, flags = ""): Promise<Started> {
  const worker = startWorker(url, flags, { cwd: directoryWith({ hold: "" }) });
  await eventually(() => existsSync(join(worker.cwd, "held")));
  return worker;
}

function release({ cwd }: Started): void {
  rmSync(join(cwd, "hold"));
}

function startQueued(url: string, flags: string, cwd = directoryWith()): Started {
  return { ...startHearsay(argumentsFor(`${flags} --queue --redis ${url}`), { cwd }), cwd };
}

function printed(command: Running, text: string): Promise<void> {
  return eventually(() => command.stderr().includes(text));
}

function countRows({ cwd }: Started): number {
  return readFileSync(join(cwd, "out.jsonl"), "utf8").split("\n").length - 2;
}

async function expectLocalResult(queued: Started, flags: string): Promise<void> {
  const { code, stdout, stderr } = await queued.finished;
  expect(stdout, stderr).not.toBe("");
  const files = ["out.csv", "out.curves.csv"].filter((file) => existsSync(join(queued.cwd, file)));
  const readFiles = (): string[] => files.map((file) => readCsv(queued.cwd, file).csv);
  const queuedFiles = readFiles();
  const local = await experiment(`${flags} --again`, queued.cwd);
  expect(queuedFiles).toEqual(readFiles());
  expect({ code, stdout }).toEqual({ code: local.code, stdout: local.stdout });
}

/** Saves the wait for the locks of killed and frozen workers to expire. */
async function expireLocks(redis: RedisClient): Promise<void> {
  await redis.del(await redis.keys(`${PREFIX}:*:lock`));
}

/** Waits for the jobs of the only experiment, and returns the prefix of its keys. */
async function queuePrefix(redis: RedisClient): Promise<string> {
  await eventually(async () => (await redis.keys(`${PREFIX}:*:wait`)).length > 0);
  const [id] = await redis.hkeys(`${PREFIX}:experiments`);
  return `${PREFIX}:${id}`;
}

test("experiments of every kind share a worker, and get the results of local ones", async () => {
  const guide = readFileSync(join(PACKAGE_ROOT, "docs/robots/redis.md"), "utf8");
  const rules = /^ACL SETUSER (hearsay .*)$/m.exec(guide)![1]!.split(" ");
  const { port } = await startRedis({ extraArgs: ["--user", ...rules, ">hunter2"] });
  const url = `redis://hearsay:hunter2@127.0.0.1:${port}`;
  const inputs = {
    // As JSON, this list takes several pieces.
    "edges.txt": Array.from(
      { length: 40_000 },
      (_, i) => `${i % 400} ${400 + Math.floor(i / 400)}`,
    ).join("\n"),
    "plan.json": '{"rules":[{"kind":"crash","everyMs":200,"downMs":50}]}',
    "silent.mjs": readFileSync(SILENT_PEERS, "utf8"),
  };
  const cwd = directoryWith({ "copy.mjs": PUSH_PROTOCOL.replaceAll("\n", "\r\n") });
  startWorker(url, `--jobs 2 --protocol copy.mjs --protocol ${SILENT_PEERS}`, {
    cwd,
    env: skewedClock(3_600_000),
  });
  const experiments = [
    "--protocol anti-entropy,push.mjs:fails=false,true --faults none,plan.json --coverage 0.9",
    "--protocol flood,anti-entropy --topology edges.txt --words 1 --deadline 100ms",
    // The rows of these long curves take several pieces too.
    `${SCRIPTED}:rounds=3000`,
    `${SCRIPTED}:rounds=3 --words 2`,
    "--protocol gossipsub,silent.mjs --publish-every 200ms --words 5",
    "--protocol push-sum,swim --crash 0,0.2 --loss 0.1",
    "--protocol plumtree --publish-every 50ms --loss 0,1 --bandwidth 50kbit --latency 20ms",
  ].map((options) => {
    const flags = `${options} --seeds 2`;
    return [startQueued(url, flags, directoryWith(inputs)), flags] as const;
  });
  for (const [queued, flags] of experiments) await expectLocalResult(queued, flags);
});

// Even the smaller experiment has more runs than the queue holds for its four workers.
for (const [rows, tier] of byTier([300], [1000]))
  test.each(rows)(
    "%i runs survive a killed, a frozen and a late worker, and the loss of Redis",
    { ...REQUIRES_POSIX, ...tier },
    async (seeds) => {
      const server = await startRedis();
      const { url, port } = server;
      const redis = await openRedis(url);
      const flags = `${SCRIPTED} --seeds ${seeds}`;
      const queued = startQueued(url, flags);
      await printed(queued, "there is no worker");
      const workers = [startHeldWorker(url), startHeldWorker(url), startHeldWorker(url)] as const;
      const [killed, frozen, slow] = await Promise.all(workers);
      killed.process.kill("SIGKILL");
      frozen.process.kill("SIGSTOP");
      await expireLocks(redis);
      // The slow worker has lost its lock too. It starts over, and holds up the end of the experiment.
      await eventually(() => readFileSync(join(slow.cwd, "held"), "utf8") === "xx");
      const late = startWorker(url, "--host-name late");
      await printed(queued, "a worker on late has joined with 1 thread");
      await eventually(() => countRows(queued) === seeds - 1);

      await server.stop();
      await printed(queued, "Redis is not responding");
      for (const worker of [frozen, slow]) release(worker);
      frozen.process.kill("SIGCONT");
      await startRedis({ port });
      await queued.finished;
      expect(queued.stderr()).toContain("Redis has lost data");
      expect(countRows(queued)).toBe(seeds);
      await expectLocalResult(queued, flags);
      for (const worker of [frozen, slow, late]) expect(worker.process.exitCode).toBeNull();
    },
  );

test("error replies while workers hold runs cost no row", async () => {
  let refusals = 0;
  const server = await startRedis();
  const { url } = await startRedisProxy(server.url, () =>
    refusals-- > 0 ? "no upstream host" : undefined,
  );
  const flags = `${SCRIPTED} --seeds 4`;
  const queued = startQueued(url, flags);
  const worker = await startHeldWorker(url);
  refusals = 30;
  release(worker);
  await eventually(() => refusals < 0);
  await expireLocks(await openRedis(server.url));
  await expectLocalResult(queued, flags);
  expect(worker.process.exitCode).toBeNull();
});

test(
  "lasting error replies end an experiment with one line, and not its worker",
  LONG,
  async () => {
    let reply: string | undefined;
    const { url } = await startRedisProxy((await startRedis()).url, () => reply);
    const queued = startQueued(url, `${SCRIPTED} --seeds 4`);
    const worker = await startHeldWorker(url);
    reply = "ERR quota exceeded";
    release(worker);
    const { code, stderr } = await queued.finished;
    expect(code).toBe(1);
    expect(stderr.trim().split("\n").at(-1)).toMatch(
      /^hearsay: .*the server replied "ERR quota exceeded"; the journal/,
    );
    expect(worker.stderr()).toContain("ERR quota exceeded");
    expect(worker.process.exitCode).toBeNull();
  },
);

test(
  "Ctrl-C returns a worker's run, and removes all of an experiment's runs",
  REQUIRES_POSIX,
  async () => {
    const { url } = await startRedis();
    const redis = await openRedis(url);
    const flags = `${SCRIPTED} --seeds 3`;
    const queued = startQueued(url, flags);
    const prefix = await queuePrefix(redis);
    const first = await startHeldWorker(url, "--host-name first");
    await printed(queued, "a worker on first has joined");
    for (const key of await redis.keys("*")) expect(await redis.pttl(key), key).not.toBe(-1);
    expect(await redis.hget(`${prefix}:settings`, "0")).not.toContain("Atomics");
    first.process.kill("SIGINT");
    expect(await first.finished).toMatchObject({ code: 0, stdout: "" });
    expect(await redis.llen(`${prefix}:wait`)).toBe(3);
    await printed(queued, "a worker on first has left");

    const second = await startHeldWorker(url);
    queued.process.kill("SIGINT");
    expect((await queued.finished).code).toBe(130);
    expect(countRows(queued)).toBe(0);
    await printed(second, '"experiment-left","runs":0');
    // A worker's last check for stalled jobs may create these two keys again. Both expire.
    await redis.del(`${prefix}:meta`, `${prefix}:stalled-check`);
    expect(await redis.keys(`${prefix}:*`)).toEqual([]);
    release(second);
    await expectLocalResult(startQueued(url, flags, queued.cwd), flags);
  },
);

test("a worker stays within --jobs, and returns a run that an idle worker can start", async () => {
  const { url } = await startRedis();
  const redis = await openRedis(url);
  const held = startQueued(url, `${SCRIPTED} --seeds 1`);
  const worker = await startHeldWorker(url, "--log-level debug");
  // An unusable file does not concern the second experiment.
  writeFileSync(join(worker.cwd, "scripted.mjs"), "export default (");
  const other = startQueued(url, "--seeds 1");
  await printed(other, "has joined");
  await eventually(async () => (await redis.keys(`${PREFIX}:*:lock`)).length === 2);
  startWorker(url);
  expect((await other.finished).code).toBe(0);
  expect(worker.stderr().match(/run-started/g)).toHaveLength(1);
  expect(countRows(held)).toBe(0);
  release(worker);
  expect((await held.finished).code).toBe(0);
});

test(
  "a run that kills its workers fails, and the run beside it does not",
  REQUIRES_POSIX,
  async () => {
    const { url } = await startRedis();
    const redis = await openRedis(url);
    const queued = startQueued(url, `${SCRIPTED}:role=kills,waits --seeds 1`);
    for (let i = 0; i < 3; i++) {
      await startWorker(url, "--jobs 2").finished;
      await expireLocks(redis);
    }
    startWorker(url, "--jobs 2");
    expect((await queued.finished).code).toBe(1);
    expect(readCsv(queued.cwd).rows).toMatchObject([
      { status: "failed", note: expect.stringContaining("died or stopped responding 3 times") },
      { status: "measured" },
    ]);
  },
);

test(
  "a worker with other code contributes no row, and both sides say why",
  REQUIRES_POSIX,
  async () => {
    const { url } = await startRedis();
    const clone = tempDirectory();
    for (const name of "bin cli coordinator lab lib proto redis results robots ui package.json".split(
      " ",
    ))
      cpSync(join(PACKAGE_ROOT, name), join(clone, name), { recursive: true });
    symlinkSync(join(PACKAGE_ROOT, "node_modules"), join(clone, "node_modules"));
    const editClone = (): void => appendFileSync(join(clone, "lab/simulator/world.ts"), "\n");
    editClone();
    const main = `import("${clone}/cli/main.ts").then((cli) => cli.main(process.argv.slice(3)))`;
    const otherVersion = startWorker(url, "", {
      launcher: [process.execPath, "--eval", main, "--"],
    });
    const otherFile = startWorker(url, "", {
      cwd: directoryWith({ "scripted.mjs": PUSH_PROTOCOL }),
    });
    const queued = startQueued(url, SCRIPTED);
    for (const side of [queued, otherVersion])
      await printed(side, "use the same release or commit");
    for (const side of [queued, otherFile])
      await printed(side, "uses the protocol file scripted.mjs");
    expect(countRows(queued)).toBe(0);
    writeFileSync(join(otherFile.cwd, "scripted.mjs"), SCRIPTED_PROTOCOL);
    await expectLocalResult(queued, SCRIPTED);
    expect(otherVersion.stderr()).not.toContain("experiment-joined");

    editClone();
    startQueued(url, SCRIPTED);
    expect((await otherVersion.finished).code).toBe(1);
    expect(otherVersion.stderr()).toContain("hearsay has changed since this worker started");
  },
);

test("a worker takes part only once an imported file matches too", async () => {
  const { url } = await startRedis();
  const files = { "scripted.mjs": 'export { default } from "./push.mjs";' };
  const cwd = directoryWith({ ...files, "push.mjs": `${PUSH_PROTOCOL}// Edited.` });
  startWorker(url, "", { cwd });
  const flags = "--protocol scripted.mjs --seeds 2";
  const queued = startQueued(url, flags, directoryWith(files));
  await printed(queued, "copy that file and its imports to the worker");
  expect(countRows(queued)).toBe(0);
  writeFileSync(join(cwd, "push.mjs"), PUSH_PROTOCOL);
  await expectLocalResult(queued, flags);
});

test("a worker refuses forged settings and jobs, and runs that exceed its memory", async () => {
  const { url } = await startRedis();
  const redis = await openRedis(url);
  const queued = startQueued(url, "--protocol rumor --robots 77 --seeds 2");
  const prefix = await queuePrefix(redis);
  await redis.hset(`${prefix}:run-0-1`, "data", '{"kind":"one","scenario":{"file":"push.mjs"}}');
  const settings = (await redis.hget(`${prefix}:settings`, "0"))!;
  const [announcement] = await redis.hvals(`${PREFIX}:experiments`);
  const worker = startWorker(url);
  await queued.finished;
  expect(readCsv(queued.cwd).rows.map(({ status }) => status === "failed")).toEqual([true, false]);

  const forgeries = [
    ['"secret"', '"program"', "invalid field system"],
    [",77,", ",-1,", "invalid field robots"],
    ['"rumor"', '"push.mjs"', "does not have the protocol push.mjs"],
    ['"rumor"', '"rumor","code":"1"', "invalid field protocol.code"],
    ['"k":', '"k":-', "k must be"],
    ['"promisesConvergence":false', '"promisesConvergence":true', "do not match the protocol"],
  ] as const;
  await redis.hset(`${PREFIX}:experiments`, "junk", "99999999999999 {");
  for (const [index, [text, replacement]] of forgeries.entries()) {
    const id = String(index).repeat(16);
    await redis.hset(`${PREFIX}:${id}:settings`, 0, settings.replace(text, replacement));
    // The extra digit postpones the entry's expiry.
    await redis.hset(
      `${PREFIX}:experiments`,
      id,
      `9${announcement!.replace(/(?<="id":")\w+/, id)}`,
    );
  }
  const huge = startQueued(url, "--robots 1000000 --words 60000 --copies 1");
  for (const [, , reason] of forgeries) await printed(worker, reason);
  await printed(huge, "cannot take part: cannot simulate 1,000,000 robots");
});

test("repeats a job that Redis has lost, and ends with one error if Redis is full", async () => {
  const { url } = await startRedis();
  const redis = await openRedis(url);
  const queued = startQueued(url, "--seeds 3");
  const waiting = `${await queuePrefix(redis)}:wait`;
  await redis.rpop(waiting);
  await eventually(async () => (await redis.exists(waiting)) === 0);
  const prefix = await queuePrefix(redis);
  await eventually(async () => (await redis.llen(`${prefix}:wait`)) === 3);
  await redis.config("SET", "maxmemory", 1);
  expect((await queued.finished).code).toBe(1);
  expect(queued.stderr()).toContain("cannot use Redis: out of memory");
});

for (const [states, tier] of byTier(["waiting"], ["active", "finished"]))
  test.each(states)(
    "repeats a job whose data Redis has evicted while it was %s",
    { ...REQUIRES_POSIX, ...tier },
    async (state) => {
      const { url } = await startRedis();
      const redis = await openRedis(url);
      const flags = `${SCRIPTED} --seeds 2`;
      const queued = startQueued(url, flags);
      const prefix = await queuePrefix(redis);
      const worker = await startHeldWorker(url);
      if (state === "finished") {
        queued.process.kill("SIGSTOP");
        release(worker);
        await eventually(async () => (await redis.zcard(`${prefix}:completed`)) > 0);
      }
      expect(await redis.del(`${prefix}:run-0-${state === "waiting" ? 2 : 1}`)).toBe(1);
      if (state === "active") await expireLocks(redis);
      if (state === "finished") queued.process.kill("SIGCONT");
      else release(worker);
      await expectLocalResult(queued, flags);
      expect(queued.stderr()).toContain("Redis has lost data");
    },
  );

test("a worker and an experiment survive a hangup under nohup", REQUIRES_LINUX, async () => {
  const { url } = await startRedis();
  const flags = `${SCRIPTED} --seeds 2`;
  const cwd = directoryWith({ hold: "" });
  const options = { cwd, launcher: NOHUP };
  const worker = startWorker(url, "", options);
  const queued = startHearsay(argumentsFor(`${flags} --queue --redis ${url}`), options);
  await eventually(() => existsSync(join(cwd, "held")));
  for (const { pid } of [worker, queued]) process.kill(-pid, "SIGHUP");
  release(worker);
  await Promise.race([queued.finished, worker.finished]);
  expect(worker.process.exitCode).toBeNull();
  await expectLocalResult({ ...queued, cwd }, flags);
});

test.each(["Cluster", "Sentinel"] as const)(
  "1,000 runs survive a killed worker and a failover of %s",
  LONG,
  async (topology) => {
    const deployment = await TOPOLOGIES[topology]();
    const flags = `${SCRIPTED} --seeds 1000`;
    const queued = startQueued(deployment.url, flags);
    const killed = await startHeldWorker(deployment.url);
    startWorker(deployment.url);
    await eventually(() => countRows(queued) > 100);
    await deployment.failover("killed", PREFIX);
    killed.process.kill("SIGKILL");
    await expectLocalResult(queued, flags);
  },
);

test("workers leave a suspended experiment, and return when it continues", LONG, async () => {
  const { url } = await startRedis();
  const queued = startQueued(url, SCRIPTED);
  const worker = await startHeldWorker(url);
  queued.process.kill("SIGSTOP");
  release(worker);
  await printed(worker, "experiment-left");
  queued.process.kill("SIGCONT");
  await expectLocalResult(queued, SCRIPTED);
});

test("large rows cross a slow link without losing a lock or a worker", LONG, async () => {
  const { url } = await startRedis();
  using link = await slowLink(url, 1);
  const worker = startWorker(link.url, "--jobs 16");
  const flags = `${SCRIPTED}:rounds=3000 --seeds 16`;
  await expectLocalResult(startQueued(link.url, flags), flags);
  expect(worker.stderr().match(/experiment-joined|run-stalled/g)).toEqual(["experiment-joined"]);
});

test("a worker waits for an unreachable Redis, but not for one that rejects it", async () => {
  const { url, port, stop } = await startRedis();
  await stop();
  const worker = startWorker(url);
  await printed(worker, "connection refused");
  await startRedis({ port, password: "unknown" });
  expect((await worker.finished).code).toBe(1);
  expect(worker.stderr()).toContain("a password is required");
});

test.each([
  ["experiment --queue --jobs 2", 2, "cannot use --jobs with --queue"],
  ["experiment --queue --real --download-redis", 2, "cannot use --download-redis with --queue"],
  ["experiment --redis redis://127.0.0.1:1", 2, "without --real or --queue"],
  ["experiment --queue --redis redis://127.0.0.1:1", 1, "connection refused"],
  ["worker --protocol rumor", 2, "Expected only files"],
  ["worker --protocol push.mjs:fanout=2", 2, "Expected only files"],
  ["worker --protocol push.mjs,absent.ts", 2, "cannot read the protocol file absent.ts"],
  ["worker --redis http://x", 2, "Redis URL"],
])("refuses %s", async (line, code, message) => {
  const result = await hearsayInProcess(line.split(" "), { cwd: directoryWith() });
  expect(result).toMatchObject({ code, stderr: expect.stringContaining(message) });
});
