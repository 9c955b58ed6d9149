/**
 * Tests a run's results directory.
 *
 * @module
 */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import type { RunName } from "../../../robots/redis/keys.ts";
import { resultDirectory } from "../../../robots/redis/result_directory.ts";
import {
  newestRun,
  recordedRun,
  RunDirectory,
} from "../../../coordinator/results/run_directory.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";

const RUN = "x" as RunName;

async function events(directory: RunDirectory): Promise<unknown[]> {
  const lines = (await readFile(join(directory.path, "events.jsonl"), "utf8")).split("\n");
  expect(lines.pop(), "the file ends with a newline").toBe("");
  return lines.map((line) => JSON.parse(line) as unknown);
}

/** Asserts that `act` rejects with a one-line UserError and returns its message. */
async function errorMessage(act: Promise<unknown>): Promise<string> {
  const error = await act.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(UserError);
  const { message, exitCode } = error as UserError;
  expect(exitCode).toBe(message.startsWith("cannot write") ? 2 : 1);
  expect(message).not.toContain("\n");
  return message;
}

test("creates the directory and its parents", async () => {
  const dir = join(tempDirectory(), "deep", "runs");
  const directory = new RunDirectory(dir, RUN);
  await directory.create();
  await directory.close();
  expect(directory.path).toBe(join(dir, "x"));
  expect(await readdir(directory.path)).toEqual(["events.jsonl"]);
});

test("close() removes partial files left by crashed robots", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  for (const name of [".secret.txt.r3.77.tmp", "secret.txt"]) {
    await writeFile(join(directory.path, name), "half");
  }
  await directory.close();
  expect((await readdir(directory.path)).sort()).toEqual(["events.jsonl", "secret.txt"]);
});

test("writes one line per event and flushes the log on close", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  const many = 20_000;
  const reason = `a\nb${"x".repeat(200)}`;
  for (let i = 1; i <= many; i++) directory.log({ kind: "delayed", robot: "r1", count: i, reason });
  await directory.close();
  const logged = await events(directory);
  expect(logged).toHaveLength(many);
  expect(logged[many - 1]).toEqual({ kind: "delayed", robot: "r1", count: many, reason });
});

test("encodes Buffers and Uint8Arrays as base64", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  const violation = { knownValue: Buffer.from("one"), givenValue: Uint8Array.from([0, 255]) };
  directory.log({ kind: "invariant-violated", robot: "r1", violation });
  await directory.close();
  expect(await events(directory)).toEqual([
    {
      kind: "invariant-violated",
      robot: "r1",
      violation: { knownValue: "b25l", givenValue: "AP8=" },
    },
  ]);
});

test("ignores calls to log() and close() once the directory is closed", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  await directory.close();
  directory.log({ kind: "sent", robot: "r1" });
  await directory.close();
  expect(await events(directory)).toEqual([]);
});

// Windows may not remove a directory with an open file.
test("close() resolves even if the event log cannot be written", REQUIRES_POSIX, async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  const creating = directory.create();
  await creating;
  // The log file is opened asynchronously, so removing the directory now makes the open fail.
  await rm(directory.path, { recursive: true });
  directory.log({ kind: "sent", robot: "r1" });
  await expect(directory.close()).resolves.toBeUndefined();
});

test("rejects an existing run directory without modifying it", async () => {
  const dir = tempDirectory();
  await mkdir(join(dir, RUN));
  await writeFile(join(dir, RUN, "secret.txt"), "precious");
  expect(await errorMessage(new RunDirectory(dir, RUN).create())).toMatch(
    /^cannot start: the run name is in use \(.*[/\\]x already exists\)/,
  );
  expect(await readFile(join(dir, RUN, "secret.txt"), "utf8")).toBe("precious");
});

// Windows reports ENOENT instead of ENOTDIR.
test("reports why the directory cannot be created", REQUIRES_POSIX, async () => {
  const file = join(tempDirectory(), "file");
  await writeFile(file, "");
  expect(await errorMessage(new RunDirectory(join(file, "runs"), RUN).create())).toBe(
    `cannot write ${file}/runs/x: a path component is not a directory`,
  );
});

test("discard() removes the directory", async () => {
  const dir = tempDirectory();
  const directory = new RunDirectory(dir, RUN);
  await directory.create();
  directory.log({ kind: "sent", robot: "r1" });
  await directory.discard();
  expect(await readdir(dir)).toEqual([]);
});

test("resultDirectory() falls back to the run name if the directory name is missing or unsafe", () => {
  expect(resultDirectory("/data", RUN, "x-2")).toBe(resolve("/data/x-2"));
  for (const directory of ["..", "../y", "/etc", "a/b", "", undefined]) {
    expect(resultDirectory("/data", RUN, directory)).toBe(resolve("/data/x"));
  }
});

test("recordedRun() returns the newest run with the given name", async () => {
  const dir = tempDirectory();
  for (const [name, run, port] of [
    ["x", "x", 1],
    ["x-20261218T041733.123", "x", 2],
    ["x-other", "x-other", 3],
  ] as const) {
    const directory = new RunDirectory(dir, RUN, name);
    await directory.create();
    await directory.record({ run, redis: `redis://127.0.0.1:${port}` });
    await directory.close();
  }
  expect(await recordedRun(dir, RUN)).toMatchObject({
    redis: "redis://127.0.0.1:2",
    hasEnded: false,
  });
});

test("recordedRun() reads the Redis URL from run.json and ignores invalid records", async () => {
  const dir = tempDirectory();
  const directory = new RunDirectory(dir, RUN);
  await directory.create();
  await directory.record({ run: "x", redis: "redis://127.0.0.1:7" });
  expect(await recordedRun(dir, RUN)).toMatchObject({
    redis: "redis://127.0.0.1:7",
    hasEnded: false,
  });
  await directory.record({ run: "x", redis: "redis://127.0.0.1:7", result: {} });
  expect(await recordedRun(dir, RUN)).toMatchObject({ directory: directory.path, hasEnded: true });
  await directory.record({ run: "x" });
  expect(await recordedRun(dir, RUN)).toBeUndefined();
  await directory.record({ run: "x", redis: 7 });
  expect(await recordedRun(dir, RUN)).toBeUndefined();
  await writeFile(join(directory.path, "run.json"), "{ half");
  expect(await recordedRun(dir, RUN)).toBeUndefined();
  expect(await recordedRun(dir, "y" as RunName)).toBeUndefined();
  await directory.close();
});

test("discard() keeps a directory that belongs to an earlier run", async () => {
  const dir = tempDirectory();
  await mkdir(join(dir, RUN));
  await new RunDirectory(dir, RUN).discard();
  expect(await readdir(dir)).toEqual([RUN]);
});

test("newestRun() returns the valid run that started last", async () => {
  const dir = tempDirectory();
  for (const [run, startedAt] of Object.entries({ a: "1", b: "3", c: "2", "no name": "4" })) {
    const record = { run, startedAt, redis: "redis://a", redisDirectory: "/private" };
    await mkdir(join(dir, run));
    await writeFile(join(dir, run, "run.json"), JSON.stringify(record));
  }
  expect(await newestRun(dir)).toMatchObject({ run: "b", redisDirectory: "/private" });
});

test("omits a kind of event that has filled its share, says so once, and keeps the other kinds", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  const sent = { kind: "sent", robot: "r".repeat(999_000) } as const;
  for (let atMs = 1; atMs <= 20; atMs++) directory.log({ ...sent, atMs });
  directory.log({ kind: "winner", robot: "r1" });
  await directory.close();
  expect((await events(directory)).slice(10)).toEqual([
    { kind: "omitted", omittedKind: "sent", atMs: 11 },
    { kind: "winner", robot: "r1" },
  ]);
});
