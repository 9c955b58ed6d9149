/** Tests that any error reply, at any stage of a run, gives a winner or one line that quotes it. */
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import {
  type Finished,
  hearsay,
  resultOf,
  startHearsay,
  tempDirectory,
} from "../support/hearsay.ts";
import { freshRun, redisUrl, startRedis } from "../support/redis.ts";
import { startNode } from "../support/redis_node.ts";
import { outage, startRedisProxy } from "../support/redis_proxy.ts";
import { LONG } from "../support/runs.ts";
import { hearsayInProcess } from "../cli/in_process.ts";

/** Replies of Envoy, Upstash and twemproxy. */
const REPLIES = [
  "upstream failure",
  "no upstream host",
  "ERR max daily request limit exceeded",
  "ERR max requests limit exceeded. Limit: 500000, Usage: 500000",
  "ERR Connection refused",
] as const;

const DELIVERY = /^eval.*:inbox:.* r\d /s;
const WIN = / state won winner /;

/** Each stage begins with the command that matches the last of its patterns. */
const STAGES = {
  "the first connection": [],
  "the check of the requirements": [/^MULTI/],
  "the reservation of the name": [/^client setname hearsay-name/],
  "the setup": [/^client setname hearsay-run/, /:shares/],
  "the start of BullMQ": [/^client setname hearsay-bullmq/],
  "the loading of the shares": [/^client setname hearsay-r1/, /:shares/],
  gossip: [DELIVERY, DELIVERY, DELIVERY],
  "the claim of the win": [/'SETNX'.*:winner/s],
  "the announcement of the win": [WIN],
  "the collection of the result": [WIN, WIN],
  "the storing of the results": [WIN, /:files/],
  "the cleanup": [WIN, /^smembers .*:queues/],
} satisfies Record<string, RegExp[]>;

type Stage = keyof typeof STAGES;

const CRASH = /^\s+at .*:\d+:\d+|unexpected error/m;

function runArgs(url: string, ...more: string[]): string[] {
  const location = ["--run", freshRun(), "--runs-dir", tempDirectory(), "--redis", url];
  return ["run", ...location, "--robots", "2", "--loss", "0", "--no-live", "--json", ...more];
}

async function runWithOutage(
  stage: Stage,
  reply: string,
  durationMs: number,
  timeout: string,
): Promise<Finished> {
  const { refuse, hasBegun } = outage(reply, durationMs, STAGES[stage]);
  const { url } = await startRedisProxy(redisUrl(), refuse);
  const options = ["--quiet-period", "200ms", "--timeout", timeout];
  if (stage === "the storing of the results") options.push("--keep-results");
  const finished = await hearsay(runArgs(url, ...options));
  expect(hasBegun(), `${stage} was not reached: ${finished.stderr}`).toBe(true);
  expect(finished.stdout + finished.stderr, stage).not.toMatch(CRASH);
  return finished;
}

async function expectWinner(stage: Stage, reply: string): Promise<void> {
  const finished = await runWithOutage(stage, reply, 500, "2m");
  expect(finished.code, `${stage}: ${finished.stderr}`).toBe(0);
  expect(resultOf(finished).status).toBe("passed");
}

async function expectWinnerOrQuote(stage: Stage, reply: string, timeout: string): Promise<void> {
  const finished = await runWithOutage(stage, reply, Infinity, timeout);
  if (finished.code === 0) return expect(resultOf(finished).status).toBe("passed");
  expect(finished.code, finished.stderr).toBe(1);
  const lines = finished.stderr.match(/^hearsay: (?!warning: |note: ).*/gm);
  expect(lines, finished.stderr).toEqual([
    expect.stringContaining(`the server replied "${reply}"`),
  ]);
}

test("a run has a winner after half a second of errors at its start, middle or end", async () => {
  const stages = ["the first connection", "the start of BullMQ", "gossip", "the cleanup"] as const;
  await Promise.all(stages.map((stage, i) => expectWinner(stage, REPLIES[i]!)));
});

test("a run that times out under lasting errors quotes the reply", async () => {
  await expectWinnerOrQuote("the loading of the shares", REPLIES[2], "6s");
});

test.for(Object.keys(STAGES) as Stage[])(
  "each unknown error gives a winner or one line, from %s on",
  LONG,
  async (stage) => {
    await Promise.all(REPLIES.map((reply) => expectWinner(stage, reply)));
    await Promise.all(REPLIES.map((reply) => expectWinnerOrQuote(stage, reply, "20s")));
  },
);

test.for([500, Infinity])(
  "a host and a page outlast errors for %f ms without a crash",
  LONG,
  async (durationMs) => {
    const stages = ["the start of BullMQ", "gossip", "the announcement of the win"] as const;
    const check = async (stage: Stage): Promise<void> => {
      const { refuse, hasBegun } = outage(REPLIES[1], durationMs, STAGES[stage]);
      const { url } = await startRedisProxy(redisUrl(), refuse);
      const run = freshRun();
      const options = ["--run", run, "--hosted", "0", "--bind", "0", "--timeout", "20s"];
      const [coordinator, host] = await Promise.all([
        hearsay(runArgs(url, ...options)),
        hearsay(["host", run, "--redis", url, "--runs-dir", tempDirectory(), "--wait", "10s"]),
      ]);
      expect(hasBegun()).toBe(true);
      for (const { code, stderr } of [coordinator, host]) {
        expect(stderr).not.toMatch(CRASH);
        if (durationMs === 500) expect(code, stderr).toBe(0);
        else expect(stderr).toContain(REPLIES[1]);
      }
    };
    await Promise.all(stages.map(check));
  },
);

test("a measurement is inconclusive even if only the reads of the inboxes were refused", async () => {
  const { refuse } = outage(REPLIES[0], 500, [/./, /./, /./]);
  const { url } = await startRedisProxy(redisUrl(), (command) =>
    /^xread .*:inbox:/.test(command.join(" ")) ? refuse(command) : undefined,
  );
  const stream = "--protocol flood --publish-every 100ms --words 10 --warm-up 0 --cool-down 1s";
  const finished = await hearsay(runArgs(url, ...stream.split(" ")));
  expect(finished.code, finished.stderr).toBe(3);
  expect(resultOf(finished).caveats[0]).toMatchObject({
    code: "outage",
    fact: expect.stringContaining(`the server replied "${REPLIES[0]}"`),
  });
});

test("a run does not subscribe to maintenance notices, and outlasts one", async () => {
  const seen = outage("", 0, STAGES.gossip);
  const subscriptions: string[] = [];
  const { url, clients } = await startRedisProxy(redisUrl(), (command) => {
    if (/maint_notifications/i.test(command[1] ?? "")) subscriptions.push(command.join(" "));
    return seen.refuse(command);
  });
  const running = startHearsay(runArgs(url, "--quiet-period", "2s"));
  await eventually(seen.hasBegun);
  for (const client of clients) client.end(">4\r\n+MOVING\r\n:1\r\n:5\r\n_\r\n");
  const { code, stderr } = await running.finished;
  expect(code, stderr).toBe(0);
  expect(subscriptions).toEqual([]);
});

test("every command on a run quotes an error reply in one line", async () => {
  const run = freshRun();
  const { code } = await hearsay(runArgs(redisUrl(), "--run", run, "--quiet-period", "0"));
  expect(code).toBe(0);
  const commands = ["status", "inspect", "stop", "clean", "export", "faults", "kill r1", "watch"];
  for (const triggers of [[], [/^client setname hearsay-cli/], [/hearsay:/]]) {
    for (const [name, ...args] of commands.map((line) => line.split(" "))) {
      // The client waits five seconds for a handshake, which one command is enough to show.
      if (triggers[0]?.source.includes("setname") && name !== "status") continue;
      const { refuse } = outage("quota \u001b[2J exceeded", Infinity, triggers);
      const { url } = await startRedisProxy(redisUrl(), refuse);
      expect(await hearsayInProcess([name!, run, ...args, "--redis", url]), name).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(
          /^hearsay: cannot use Redis.*: the server replied "quota \\u\{1b\}\[2J exceeded"\n$/,
        ),
      });
    }
  }
});

test("the commands work behind a sharded endpoint that looks like a single server", async () => {
  // A cluster of one node enforces the hash slots.
  const { port, redis } = await startNode("cluster", {});
  await redis.cluster("ADDSLOTS", ...Array.from({ length: 16_384 }, (_, slot) => slot));
  await eventually(async () => (await redis.cluster("INFO")).includes("cluster_state:ok"));
  const seen = outage("", 0, STAGES.gossip);
  const { url } = await startRedisProxy(`redis://127.0.0.1:${port}`, seen.refuse, (replies) =>
    replies.replace("cluster_enabled:1", "cluster_enabled:0").replace("redis_mode", "other_mode"),
  );
  const run = freshRun();
  const running = startHearsay(
    runArgs(url, "--run", run, "--quiet-period", "1h", "--timeout", "2h", "--keep-results"),
  );
  await eventually(seen.hasBegun);
  const following = startHearsay([
    "inspect",
    run,
    "--redis",
    url,
    "--follow",
    "--count",
    "0",
    "--json",
  ]);
  for (const robot of ["r1", "r2"])
    await eventually(() =>
      new RegExp(`"stream":"inbox".*"robot":"${robot}"`).test(following.stdout()),
    );
  following.process.kill();
  expect((await following.finished).stderr).toBe("");
  for (const line of ["status", "inspect", "faults set --loss 0.1", "kill r1", "stop", "clean"]) {
    const [name, ...args] = line.split(" ");
    if (name === "clean") expect((await running.finished).stderr).not.toMatch(/CROSSSLOT/);
    const { code, stderr } = await hearsayInProcess([name!, run, ...args, "--redis", url]);
    expect(code, `${line}: ${stderr}`).toBe(0);
  }
  expect(await redis.keys("*")).toEqual([]);
});

test.for([
  ["no", "+info", "replica, where writes would be lost; use its primary, 127.0.0.1:PORT"],
  ["no", "-info", "replica, where writes would be lost; use its primary"],
  ["yes", "+info", "read-only replica; use its primary, 127.0.0.1:PORT"],
] as const)(
  "a replica is refused at startup (read-only: %s, ACL: %s)",
  async ([isReadOnly, rule, reason]) => {
    const primary = await startRedis();
    const { port, redis } = await startNode("standalone", {}, [`replica-read-only ${isReadOnly}`]);
    await redis.replicaof("127.0.0.1", primary.port);
    await redis.acl("SETUSER", "default", rule);
    const url = `redis://127.0.0.1:${port}`;
    const commands = [runArgs(url), ["worker", "--redis", url]];
    if (isReadOnly === "no") commands.push(["stop", "demo", "--redis", url]);
    for (const args of commands)
      expect(await hearsayInProcess(args)).toMatchObject({
        code: 1,
        stderr: `hearsay: cannot use Redis at ${url}: the server is a ${reason.replace("PORT", String(primary.port))}\n`,
      });
  },
);
