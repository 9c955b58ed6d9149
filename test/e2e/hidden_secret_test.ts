/** Tests that nothing which a run leaves behind lets others recover a hidden secret. */
import { hash } from "node:crypto";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { checkRequirements } from "../../coordinator/lifecycle/redis_requirements.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { secretDigestOf } from "../../robots/redis/secret_digest.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { hearsay, resultOf, tempDirectory } from "../support/hearsay.ts";
import { startNode } from "../support/redis_node.ts";

const SECRET = "doorcode 4711";

/** Makes a server look published. No machine has this address, and the dash makes it optional. */
const PUBLISHED = ["bind 127.0.0.1 -192.0.2.1", "protected-mode no"];

test("no output, file or remaining key has a hidden secret or a digest of it", async () => {
  const { port, redis } = await startNode("standalone", {}, ["rdbcompression no"]);
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "input"), SECRET);
  const env = { HEARSAY_REDIS: `redis://127.0.0.1:${port}` };
  const line = "run --run demo --robots 3 --secret-file input --keep-results --json";
  const run = await hearsay([...line.split(" "), "--log-level", "debug"], { cwd, env });
  expect(resultOf(run)).toMatchObject({ status: "passed", sha256: null, bytes: SECRET.length });
  expect((await hearsay(["export", "demo"], { cwd, env })).stdout).toContain(SECRET);

  const texts = new Map([["run", run.stdout + run.stderr]]);
  for (const command of ["status", "status --json", "inspect", "inspect --json", "export"]) {
    const { code, stdout, stderr } = await hearsay([...command.split(" "), "demo"], { cwd, env });
    expect(code, stderr).toBe(0);
    texts.set(command, stdout + stderr);
  }
  expect(texts.get("export")).toContain("an earlier export has erased secret.txt");
  for (const file of globSync("runs/demo/*", { cwd }))
    texts.set(file, readFileSync(join(cwd, file), "utf8"));
  for (const key of await redis.keys("*")) texts.set(key, String(await redis.dumpBuffer(key)));
  const { config } = JSON.parse(texts.get(join("runs/demo/run.json"))!);
  const clues = ["doorcode", hash("sha256", SECRET), secretDigestOf(config, Buffer.from(SECRET))];
  const leaks = [...texts].filter(([, text]) => clues.some((c) => text.includes(c.slice(0, 12))));
  expect(leaks.map(([place]) => place)).toEqual([join("runs/demo/secret.txt")]);
}, 60_000);

test.for(["run --secret x", "experiment --secret x --real --seeds 1"])(
  "%s refuses a published Redis without a password",
  async (line) => {
    const { port, redis } = await startNode("standalone", {}, PUBLISHED);
    const args = [...line.split(" "), "--redis", `redis://127.0.0.1:${port}`];
    const { code, stderr } = await hearsayInProcess(args, { cwd: tempDirectory() });
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^.*without a password.*\n$/)]);
    expect(await redis.dbsize()).toBe(0);
  },
);

test.for([
  ["a published server that ignores the password", PUBLISHED, "default:x@", true, false],
  [
    "a published server that has another user",
    [...PUBLISHED, "user me on >x ~* +@all"],
    "me:x@",
    true,
    false,
  ],
  ["a published server that requires the password", PUBLISHED, ":x@", true, true],
  ["a published server, if the secret is shown", PUBLISHED, "", false, true],
  ["a server on loopback", ["protected-mode no"], "", true, true],
] as const)("checks %s", async ([, settings, credentials, isSecretHidden, isAccepted]) => {
  const password = credentials === ":x@" ? { password: "x" } : {};
  const { port } = await startNode("standalone", password, settings);
  const url = `redis://${credentials}127.0.0.1:${port}`;
  const result = await checkRequirements(url, { run: "demo" as RunName, isSecretHidden }).then(
    () => "accepted",
    String,
  );
  expect(result).toContain(isAccepted ? "accepted" : "without a password");
});
