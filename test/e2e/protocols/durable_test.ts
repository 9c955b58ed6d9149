/** Tests that real robots never reveal a state that they then lose, whatever happens to them or to Redis. */
import { expect, onTestFinished, test } from "vitest";

import { sendControl } from "../../../coordinator/host/control.ts";
import { HELD_MESSAGES_MAX } from "../../../lib/faults/faulty_transport.ts";
import { robotId } from "../../../lib/ids.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import { COMMAND_TIMEOUT_MS } from "../../../redis/connect.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { eventually } from "../../support/eventually.ts";
import { openRedis, redisUrl, startRedis } from "../../support/redis.ts";
import { startRedisProxy } from "../../support/redis_proxy.ts";
import { startCluster } from "../../support/redis_topologies.ts";
import { LONG, runs } from "../../support/runs.ts";
import { finish, protocolWith, setUp } from "./fixture.ts";

/** Robots count, and announce each number. The run is done once r1 has had `lives`, and been heard. */
const COUNTER = `export default {
  parameters: { lives: 2, rounds: 3000 },
  start(robot) {
    let { count, life } = robot.restore() ?? { count: 0, life: 0 };
    const heard = new Set();
    const latest = {};
    let problem = false;
    life += 1;
    (function next() {
      robot.persist({ count: ++count, life });
      for (const peer of robot.neighbors) robot.send(peer, "count", { data: { count, life } });
      robot.after(10, next);
    })();
    return {
      onMessage({ from, data }) {
        const key = from + " " + data.count;
        if (heard.has(key)) problem ||= "heard twice: " + key;
        if (data.life === latest[from]?.life && data.count < latest[from].count) problem ||= "reordered: " + key;
        heard.add(key);
        latest[from] = data;
      },
      report: () => ({ count, life, problem, latest }),
    };
  },
  observe(_, { lives }) {
    const counts = new Map();
    return (reports) => {
      let violation = false;
      for (const [id, { count, problem }] of reports) {
        violation ||= problem || (count < counts.get(id) && "r" + id + " has counted back");
        counts.set(id, count);
      }
      return { violation, done: reports.get(1)?.life >= lives && reports.get(2)?.latest[1]?.life >= lives };
    };
  },
};`;

const HOLDS = { ending: { kind: "measured" }, violations: [] };

async function setUpCounter(url: string) {
  const parts = await setUp({ "p.js": COUNTER });
  const store = new RunStore(await openRedis(url), parts.name);
  const stored = async (): Promise<{ count: number; life: number }> =>
    JSON.parse((await store.redis.hget(store.keys.persisted, "r1")) ?? '{"count":0,"life":0}');
  const countsOn = async (life = 1): Promise<void> => {
    await eventually(async () => (await stored()).life === life);
    const { count } = await stored();
    await eventually(async () => (await stored()).count > count + 30);
  };
  const kill = () => sendControl(store, { command: "kill", robot: robotId("r1") });
  return { ...parts, store, stored, countsOn, kill };
}

test("messages and reports wait for a write that a kill then undoes", async () => {
  let refusals: number | undefined;
  const proxy = await startRedisProxy(redisUrl(), (command) => {
    const isWrite = command.some((word) => word.endsWith(":persisted")) && command.includes("r1");
    if (refusals === undefined || !isWrite) return undefined;
    refusals += 1;
    return "LOADING Redis is loading the dataset in memory";
  });
  const { run, store, countsOn } = await setUpCounter(redisUrl());
  const running = run(`--protocol p.js --robots 2 --redis ${proxy.url}`);
  await countsOn();
  refusals = 0;
  await eventually(() => refusals! > 5);
  process.kill((await store.roster.get(robotId("r1")))!.pid, "SIGKILL");
  refusals = undefined;
  expect(await finish(running, 3)).toMatchObject(HOLDS);
});

test.each([
  ["one server", 1],
  ["one server", 3],
  ["Redis Cluster", 1],
])("the state survives kills on %s, with %i robots per process", async (server, size) => {
  const url = server === "Redis Cluster" ? (await startCluster()).url : redisUrl();
  const { run, store, stored, countsOn, kill } = await setUpCounter(url);
  const running = run(
    `--protocol p.js:lives=4 --robots 3 --robots-per-process ${size} --redis ${url}`,
  );
  for (const life of [1, 2, 3]) await countsOn(life).then(kill);
  expect(await finish(running)).toMatchObject({ ...HOLDS, restarts: 3 });
  expect(await stored()).toMatchObject({ life: 4 });
  expect(await store.redis.pttl(store.keys.persisted)).toBeGreaterThan(0);
});

test("writes go on after an outage in which they have timed out", async () => {
  const { url, pid } = await startRedis();
  const { run, countsOn, kill } = await setUpCounter(url);
  const running = run(`--protocol p.js --robots 2 --redis ${url}`);
  await countsOn();
  process.kill(pid, "SIGSTOP");
  await sleep(COMMAND_TIMEOUT_MS + 500).finally(() => process.kill(pid, "SIGCONT"));
  await countsOn().then(kill);
  expect(await finish(running, 3)).toMatchObject({ ...HOLDS, restarts: 1 });
});

test("more messages than can wait for a write are an outage, not a message storm", async () => {
  let refusals = 0;
  const proxy = await startRedisProxy(redisUrl(), (command) => {
    const isWrite = command.some((word) => word.endsWith(":persisted")) && command.includes("r1");
    return isWrite && ++refusals <= 20 ? "LOADING Redis is loading the dataset" : undefined;
  });
  const { run } = await setUp({
    "p.js": `export default {
      parameters: { rounds: 3000 },
      start(robot) {
        let heard = 0;
        if (robot.id === 1) {
          robot.persist(1);
          const burst = () => { for (let i = 0; i < 512; i++) robot.send(2, "m"); };
          for (let i = 0; i < ${(2 * HELD_MESSAGES_MAX) / 512}; i++) robot.after(1000, burst);
        }
        return { onMessage: () => void (heard += 1), report: () => heard };
      },
      observe: () => (reports) => ({ done: reports.get(2) === ${HELD_MESSAGES_MAX} }),
    };`,
  });
  const options = `--robots 2 --inbox-max 10000 --redis ${proxy.url}`;
  expect(await finish(run(`--protocol p.js ${options}`), 3)).toMatchObject({
    ...HOLDS,
    messages: { unreachable: HELD_MESSAGES_MAX },
  });
});

test("another host continues from the state, although the old process is still alive", async () => {
  const { run, start, name, store, countsOn } = await setUpCounter(redisUrl());
  const running = run("--protocol p.js --robots 2 --hosted 0");
  const hosts = ["a", "b"].map((host) =>
    start(`host ${name} --protocol p.js --hosted 2 --wait 5m --host-name ${host}`),
  );
  await countsOn();
  const { pid } = hosts[(await store.roster.get(robotId("r1")))!.host === "a" ? 0 : 1]!;
  process.kill(pid, "SIGSTOP");
  onTestFinished(() => void process.kill(pid, "SIGCONT"));
  expect(await finish(running, 3)).toMatchObject(HOLDS);
});

test.each([1, 2])(
  "without words, crash-amnesia erases the state of every robot (%i per process)",
  async (size) => {
    const { run } = await setUp({
      "p.js": `export default {
        parameters: { rounds: 3000 },
        start(robot) {
          const [startMs, isFresh] = [robot.nowMs, robot.restore() === undefined];
          (function write() { robot.persist(robot.nowMs); robot.after(1, write); })();
          return { report: () => ({ startMs, isFresh }) };
        },
        observe() {
          const restarted = new Set();
          return (reports) => {
            for (const [id, { startMs }] of reports) if (startMs > 0) restarted.add(id);
            const remembers = [...reports.values()].some(({ isFresh }) => !isFresh);
            return { done: restarted.size === 2, violation: remembers && "a robot remembers" };
          };
        },
      };`,
    });
    const rules = ["r1", "r2"].map((robot) => ({
      kind: "crash-amnesia",
      robots: [robot],
      everyMs: 2000,
      downMs: 0,
    }));
    const options = `--robots 2 --robots-per-process ${size} --faults ${JSON.stringify({ rules })}`;
    expect(await finish(run(`--protocol p.js ${options}`))).toMatchObject(HOLDS);
  },
);

test(
  "Raft elects no two leaders through kills of the leader and a pause of Redis",
  LONG,
  async () => {
    const kills = runs(12, 100);
    const { url } = await startRedis();
    const { run, store } = await setUpCounter(url);
    const running = run(
      `--protocol raft:kills=${kills}:downMs=500:rounds=6000 --robots 5 --redis ${url}`,
    );
    await eventually(async () => (await store.roster.lastGeneration(robotId("r5"))) > 1);
    await store.redis.call("CLIENT", "PAUSE", COMMAND_TIMEOUT_MS + 1000, "ALL");
    const { restarts, observation, caveats, ...result } = await finish(running, 3);
    expect([result, caveats[0]]).toMatchObject([HOLDS, { code: "outage" }]);
    expect(caveats.map(({ code }) => code)).not.toContain("death");
    expect(observation!.faults!.filter((each) => each.happenedAtMs).length).toBeGreaterThanOrEqual(
      kills,
    );
    expect(restarts).toBeGreaterThanOrEqual(kills - 1);
  },
);

test("the state is erased with a hidden secret", async () => {
  const { run, store } = await setUp({
    "p.js": protocolWith(
      `(function write() { robot.persist(robot.nowMs); robot.after(1, write); })();
      return { onTick: () => robot.send(robot.neighbors[0], "all", { words: robot.known }) };`,
      true,
    ),
    "secret.txt": "attack at dawn",
  });
  const running = run("--protocol p.js --robots 2 --secret-file secret.txt --quiet-period 1s");
  await eventually(async () => (await store.redis.hlen(store.keys.persisted)) === 2);
  await finish(running);
  expect(await store.redis.exists(store.keys.persisted)).toBe(0);
});
