/** Tests a robot process through its protocol with the host: commands, messages and exit codes. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";

import {
  type ChildMessage,
  type ChildSettings,
  EXIT_FAILED,
  EXIT_PANIC,
  EXIT_STOPPED,
  EXIT_SUPERSEDED,
  EXIT_TERMINATED,
  SETTINGS_VARIABLE,
} from "../../robots/process/host_protocol.ts";
import { eventOf } from "../../robots/redis/event_stream.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { newestEntries } from "../../robots/redis/scan_stream.ts";
import { addToInbox, makeRun, message, r1, r2 } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { redisUrl } from "../support/redis.ts";
import { FORGED_WORDS } from "./process/fixture.ts";

function spawnRobot({ run, redis, keys }: RunStore) {
  const settings: ChildSettings = {
    redisUrl: redisUrl(),
    run,
    robot: r1,
    generation: 1,
    host: "here",
    dir: "",
    logLevel: "error",
  };
  const env = { ...process.env, [SETTINGS_VARIABLE]: JSON.stringify(settings) };
  const child = fork(new URL("../../robots/main.ts", import.meta.url), {
    env,
    execArgv: [],
    silent: true,
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const messages: ChildMessage[] = [];
  child.on("message", (each: ChildMessage) => messages.push(each));
  return {
    child,
    messages,
    exitCode: once(child, "exit").then(([code]: unknown[]) => code),
    joined: () => eventually(() => messages.some(({ kind }) => kind === "joined")),
    reported: async () =>
      (await newestEntries(redis, keys.events, 100)).map((entry) => eventOf(entry)!.kind),
  };
}

test("ignores SIGINT, ticks on command, and reports its stop after SIGTERM", async () => {
  const { child, joined, reported, exitCode } = spawnRobot((await makeRun()).store);
  await joined();
  child.kill("SIGINT");
  child.send({ command: "tick" });
  await eventually(async () => child.signalCode !== null || (await reported()).includes("ticked"));
  child.kill("SIGTERM");
  expect(await exitCode).toBe(EXIT_TERMINATED);
  expect(await reported()).toContain("stopped");
});

test("reports an error until it can load, then runs the queued commands except ticks", async () => {
  const { store } = await makeRun();
  await store.redis.set(store.keys.shares, "not a hash");
  const { child, messages, joined, reported, exitCode } = spawnRobot(store);
  await eventually(() => JSON.stringify(messages).includes("WRONGTYPE"));
  child.send({ command: "tick" });
  child.send({ command: "kill", robot: r1, forMs: 600_000, forget: true });
  await store.redis.del(store.keys.shares);
  await joined();
  await eventually(() => JSON.stringify(messages.at(-1)) === '{"kind":"heartbeat"}');
  child.send({ command: "stop" });
  expect(await exitCode).toBe(EXIT_STOPPED);
  const kinds = (await reported()).filter((kind) => kind !== "measured");
  expect(kinds).toEqual(["started", "died", "stopped"]);
});

test("exits with code 70 because of a forged word", async () => {
  const { store } = await makeRun();
  const { joined, exitCode } = spawnRobot(store);
  await joined();
  await addToInbox(store, r1, [message(r2, FORGED_WORDS)]);
  expect(await exitCode).toBe(EXIT_PANIC);
});

test.each<[number, string, (store: RunStore) => Promise<unknown>]>([
  [
    EXIT_SUPERSEDED,
    "a newer generation",
    (store) => store.redis.hset(store.keys.generations, r1, 2),
  ],
  [EXIT_STOPPED, "a lost attempt", (store) => store.redis.del(store.keys.run)],
])("exits with code %i because of %s", async (code, _, prepare) => {
  const { store } = await makeRun();
  await prepare(store);
  expect(await spawnRobot(store).exitCode).toBe(code);
});

test("logs why it failed and tells its host", async () => {
  const { store } = await makeRun();
  await store.redis.set(store.keys.roster, "not a hash");
  const { child, messages, exitCode } = spawnRobot(store);
  const [log] = await Promise.all([text(child.stdout!), once(child, "disconnect")]);
  expect(log).toMatch(/robot-failed.*WRONGTYPE/);
  expect(messages).toContainEqual({ kind: "failed", error: expect.stringContaining("WRONGTYPE") });
  expect(await exitCode).toBe(EXIT_FAILED);
});

test.each(["before", "after"])("exits if its host disappears %s it has joined", async (moment) => {
  const { child, joined, exitCode } = spawnRobot((await makeRun()).store);
  if (moment === "after") await joined();
  child.disconnect();
  expect(await exitCode).toBe(EXIT_FAILED);
});
