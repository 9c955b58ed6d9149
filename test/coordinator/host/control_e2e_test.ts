/**
 * Tests delivery and validation of control commands.
 *
 * @module
 */
import { expect, test } from "vitest";
import { ControlReader, sendControl } from "../../../coordinator/host/control.ts";
import { robotId } from "../../../lib/ids.ts";
import { DELAY_MS_MAX } from "../../../lib/faults/plan.ts";
import { makeRun } from "../../cli/fixture.ts";
import { AttemptOverError } from "../../../robots/redis/attempt.ts";

async function fixture() {
  const { store } = await makeRun();
  const { redis, keys } = store;
  const kill = (robot: string) => sendControl(store, { command: "kill", robot: robotId(robot) });
  return { store, redis, keys, kill, reader: new ControlReader(redis, keys) };
}

test("returns only the commands sent since the previous read, in order", async () => {
  const { kill, reader } = await fixture();
  await kill("early");
  expect(await reader.read()).toEqual([]);
  for (const robot of ["r1", "r2", "r1"]) await kill(robot);
  expect(await reader.read()).toEqual(
    ["r1", "r2", "r1"].map((robot) => ({ command: "kill", robot })),
  );
  expect(await reader.read()).toEqual([]);
});

test("returns the first command added to an empty stream", async () => {
  const { kill, reader } = await fixture();
  expect(await reader.read()).toEqual([]);
  await kill("r1");
  expect(await reader.read()).toHaveLength(1);
});

test("every reader gets every command", async () => {
  const { redis, keys, kill, reader } = await fixture();
  const other = new ControlReader(redis, keys);
  await Promise.all([reader.read(), other.read()]);
  await kill("r1");
  for (const each of [reader, other])
    expect(await each.read()).toEqual([{ command: "kill", robot: "r1" }]);
});

test("ignores malformed entries in the control stream", async () => {
  const { redis, keys, kill, reader } = await fixture();
  await reader.read();
  await redis.xadd(keys.control, "*", "command", "dance", "robot", "r1");
  await redis.xadd(keys.control, "*", "robot", "r1");
  await redis.xadd(keys.control, "*", "command", "kill", "robot", "no name");
  await redis.xadd(keys.control, "*", "x", "y");
  await kill("r2");
  expect(await reader.read()).toEqual([{ command: "kill", robot: "r2" }]);
});

test("round-trips the optional fields and sanitizes out-of-range durations", async () => {
  const { store, redis, keys, reader } = await fixture();
  await reader.read();
  const robot = robotId("r1");
  const pause = { command: "pause", robot, forMs: 0.5, reason: "stop r1" } as const;
  const forget = { command: "kill", robot, forMs: 100, forget: true } as const;
  for (const command of [pause, forget]) await sendControl(store, command);
  await sendControl(store, { command: "resume", robot });
  for (const forMs of ["1e99", "-5", "soon"]) {
    await redis.xadd(keys.control, "*", "command", "pause", "robot", "r1", "forMs", forMs);
  }
  expect(await reader.read()).toEqual([
    pause,
    forget,
    { command: "resume", robot },
    { command: "pause", robot, forMs: DELAY_MS_MAX },
    { command: "pause", robot },
    { command: "pause", robot },
  ]);
});

test("sends no command to a later attempt", async () => {
  const { redis, keys, kill } = await fixture();
  await redis.hset(keys.run, "id", "next");
  await expect(kill("r1")).rejects.toThrow(AttemptOverError);
  expect(await redis.exists(keys.control)).toBe(0);
});

test("a command sent while read() is in progress is delivered exactly once", async () => {
  const { kill, reader } = await fixture();
  await reader.read();
  await kill("r1");
  const [first] = await Promise.all([reader.read(), kill("r2")]);
  expect([...first, ...(await reader.read())].map(({ robot }) => robot)).toEqual(["r1", "r2"]);
});
