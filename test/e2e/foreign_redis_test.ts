/**
 * Goal: a Redis that others run either carries a run or says in one line why not; no run waits for
 * its limit because of that.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { connect, whenReady } from "../../robots/redis/connect.ts";
import { runKeys } from "../../robots/redis/keys.ts";
import { checkNeeds, neededCommands } from "../../coordinator/run/redis_server/needs.ts";
import type { PrivateServer } from "../../coordinator/run/redis_server/private_server.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, hearsay, type Running, startHearsay } from "../support/hearsay.ts";
import { freshRun, startRedis } from "../support/redis.ts";

const TEST_MS_MAX = 120_000;

/** Long after every refusal should have ended the run. */
const LIMIT_MS = 90_000;

/** Redis's own command line, as far as `command` goes. */
async function tell({ url }: PrivateServer, ...command: [string, ...string[]]): Promise<unknown> {
  const redis = connect(url);
  try {
    await whenReady(redis, 10_000);
    return await redis.call(...command);
  } finally {
    redis.disconnect();
  }
}

const args = (url: string, ...more: string[]): string[] => {
  const place = ["--run", freshRun(), "--dir", tempDirectory(), "--redis", url];
  return ["run", ...place, "--no-live", "--robots", "3", "--timeout-ms", `${LIMIT_MS}`, ...more];
};

/** A run whose robots know everything and wait, with how it goes on. */
async function waitingRun(url: string): Promise<Running> {
  const running = startHearsay(args(url, "--quiet-ms", `${LIMIT_MS}`));
  await eventually(() => running.stdout().includes("3 of 3 robots know every word"));
  return running;
}

test(
  "a run needs the connections and the permissions that are asked for, and no more",
  { timeout: TEST_MS_MAX },
  async () => {
    // Four for the run, eight for its host, two for each robot.
    const extraArgs = ["--maxclients", "18", "--maxmemory", "1gb"];
    const server = await startRedis({
      extraArgs: [...extraArgs, "--maxmemory-policy", "allkeys-lru"],
    });
    const commands = neededCommands(runKeys(freshRun())).map(([name]) => `+${name}`);
    const rules = ["on", ">hunter2", "~hearsay:*", "~{hearsay:*", "+hello", "+info"];
    const transaction = ["+multi", "+exec", "+discard"];
    await tell(server, "ACL", "SETUSER", "eve", ...rules, ...transaction, ...commands);
    const url = server.url.replace("//", "//eve:hunter2@");

    const refused = await hearsay(args(url, "--robots", "4"));
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(
      /^hearsay: cannot use Redis at \S+: 20 connections are needed, and it allows 18 \(maxclients\).*\n$/,
    );

    const { code, stdout, stderr } = await hearsay(args(url));
    expect(code, stderr).toBe(0);
    expect(`${stdout}${stderr}`.match(/allkeys-lru/g)).toHaveLength(1);
    const denied = JSON.stringify(await tell(server, "ACL", "LOG"));
    // Whoever connects says its name, and does without.
    expect(denied.replaceAll("client|setname", "")).not.toMatch(/"object","[^"]/);
  },
);

test("the user of docs/redis.md may do all that is needed", async () => {
  const page = readFileSync(join(import.meta.dirname, "../../docs/redis.md"), "utf8");
  const [, rules = ""] = /^ACL SETUSER hearsay (.*)$/m.exec(page) ?? [];
  const server = await startRedis();
  const words = rules.replaceAll("'", "").split(" ");
  await tell(server, "ACL", "SETUSER", "hearsay", ...words, ">hunter2");
  const url = server.url.replace("//", "//hearsay:hunter2@");
  await expect(checkNeeds(url, { run: freshRun() })).resolves.toBeUndefined();
});

test.each<[string, [string, ...string[]], RegExp]>([
  [
    "its memory is full",
    ["CONFIG", "SET", "maxmemory", "1"],
    /bytes that it may keep \(maxmemory\)/,
  ],
  ["its user is gone", ["ACL", "DELUSER", "eve"], /it refuses this user or password/],
])("a run ends soon when %s from now on", { timeout: TEST_MS_MAX }, async (_, command, reason) => {
  const server = await startRedis();
  await tell(server, "ACL", "SETUSER", "eve", "on", ">hunter2", "~*", "+@all");
  const running = await waitingRun(server.url.replace("//", "//eve:hunter2@"));
  const beforeMs = performance.now();
  await tell(server, ...command);
  const { code, stderr } = await running.finished;
  expect(performance.now() - beforeMs).toBeLessThan(LIMIT_MS / 2);
  expect(code).toBe(1);
  expect(stderr.trim().split("\n").at(-1)).toMatch(reason);
});
