/**
 * What a run leaves on disk.
 *
 * @module
 */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunName } from "../../../robots/redis/keys.ts";
import { resultDirectory } from "../../../robots/redis/result_folder.ts";
import { checkOutput, recordedRun, RunDirectory } from "../../../coordinator/run/output_folder.ts";
import { UserError } from "../../../robots/platform/user_error.ts";
import { tempDirectory } from "../../support/hearsay.ts";

const RUN = "x" as RunName;

async function events(directory: RunDirectory): Promise<unknown[]> {
  const lines = (await readFile(join(directory.path, "events.jsonl"), "utf8")).split("\n");
  expect(lines.pop(), "the last line ends").toBe("");
  return lines.map((line) => JSON.parse(line) as unknown);
}

/** What `act` rejects with; must be meant for people. */
async function complaint(act: Promise<unknown>): Promise<string> {
  const error = await act.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(UserError);
  const { message, exitCode } = error as UserError;
  expect(exitCode).toBe(1);
  expect(message).not.toContain("\n");
  return message;
}

test("makes the folder, with its parents", async () => {
  const dir = join(tempDirectory(), "deep", "runs");
  const directory = new RunDirectory(dir, RUN);
  await directory.create();
  await directory.close();
  expect(directory.path).toBe(join(dir, "x"));
  expect(await readdir(directory.path)).toEqual(["events.jsonl"]);
});

test("what a robot that died has left half-written goes with the run's end", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  for (const name of [".secret.txt.r3.77.tmp", "secret.txt"]) {
    await writeFile(join(directory.path, name), "half");
  }
  await directory.close();
  expect((await readdir(directory.path)).sort()).toEqual(["events.jsonl", "secret.txt"]);
});

test("every event becomes one line, in order, also the last before it is closed", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  const many = 20_000;
  const reason = `a\nb${"x".repeat(200)}`;
  for (let i = 1; i <= many; i++) directory.log({ kind: "sent", robot: "r1", count: i, reason });
  await directory.close();
  const logged = await events(directory);
  expect(logged).toHaveLength(many);
  expect(logged[many - 1]).toEqual({ kind: "sent", robot: "r1", count: many, reason });
});

test("writes bytes as base64, from buffers and plain arrays", async () => {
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

test("what is logged after it is closed is dropped, and closing again is no error", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  await directory.create();
  await directory.close();
  directory.log({ kind: "sent", robot: "r1" });
  await directory.close();
  expect(await events(directory)).toEqual([]);
});

test("closing settles also when the events cannot be written", async () => {
  const directory = new RunDirectory(tempDirectory(), RUN);
  const creating = directory.create();
  await creating;
  // The file is opened in the background: without its folder that fails.
  await rm(directory.path, { recursive: true });
  directory.log({ kind: "sent", robot: "r1" });
  await expect(directory.close()).resolves.toBeUndefined();
});

test("refuses the folder of an earlier run, and leaves it as it is", async () => {
  const dir = tempDirectory();
  await mkdir(join(dir, RUN));
  await writeFile(join(dir, RUN, "secret.txt"), "precious");
  expect(await complaint(new RunDirectory(dir, RUN).create())).toMatch(
    /^cannot start because the run name is in use: .*\/x is there from an earlier run/,
  );
  expect(await readFile(join(dir, RUN, "secret.txt"), "utf8")).toBe("precious");
});

test("says why it cannot make the folder", async () => {
  const file = join(tempDirectory(), "file");
  await writeFile(file, "");
  expect(await complaint(new RunDirectory(join(file, "runs"), RUN).create())).toBe(
    `cannot write ${file}/runs/x: a part of its path is not a folder`,
  );
});

test("a run that never began leaves nothing", async () => {
  const dir = tempDirectory();
  const directory = new RunDirectory(dir, RUN);
  await directory.create();
  directory.log({ kind: "sent", robot: "r1" });
  await directory.discard();
  expect(await readdir(dir)).toEqual([]);
});

test("results go where Redis says, but never out of the folder for results", () => {
  expect(resultDirectory("/data", RUN, "x-2")).toBe("/data/x-2");
  for (const directory of ["..", "../y", "/etc", "a/b", "", undefined]) {
    expect(resultDirectory("/data", RUN, directory)).toBe("/data/x");
  }
});

test("the newest run of a name tells where its Redis is", async () => {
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

test("run.json tells other commands which Redis the run uses", async () => {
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

test("an output file may be new or there already, but no folder and nowhere", async () => {
  const dir = tempDirectory();
  await checkOutput(join(dir, "new.txt"));
  await writeFile(join(dir, "old.txt"), "old");
  await checkOutput(join(dir, "old.txt"));
  expect(await readFile(join(dir, "old.txt"), "utf8")).toBe("old");
  expect(await readdir(dir)).toEqual(["old.txt"]);
  expect(await complaint(checkOutput(dir))).toBe(`cannot write ${dir}: it is a folder`);
  expect(await complaint(checkOutput(join(dir, "no", "x")))).toBe(
    `cannot write ${dir}/no/x: its folder does not exist`,
  );
  expect(await complaint(checkOutput(join(dir, "old.txt", "x")))).toMatch(
    /^cannot write .*\/old\.txt\/x: /,
  );
});
