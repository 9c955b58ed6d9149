/** Tests the fencing of durable state against a real Redis. */
import { expect, test, vi } from "vitest";

import { robotId } from "../../../lib/ids.ts";
import { PersistedStates } from "../../../robots/redis/persisted_states.ts";
import { membersOf } from "../../../robots/redis/robot_groups.ts";
import { makeProcess } from "../process/fixture.ts";

const r1 = robotId("r1");

const stateOf = (robot: string): string => JSON.stringify(`${robot} é`.repeat(100));

async function setUp(group = r1) {
  const { store } = await makeProcess("r1");
  const start = async (): Promise<PersistedStates> => {
    const states = new PersistedStates(store, group, await store.roster.nextGeneration(group));
    await states.load();
    return states;
  };
  const write = (states: PersistedStates, json: string) => (states.set(r1, json), states.stored);
  return { store, start, write, stored: () => store.redis.hget(store.keys.persisted, r1) };
}

test("a process cannot change what its successor has loaded", async () => {
  const { start, write, stored } = await setUp();
  const old = await start();
  expect(await write(old, "1")).toBe(true);
  expect((await start()).get(r1)).toBe("1");
  expect(await write(old, "2")).toBe(false);
  expect(await stored()).toBe("1");
});

test("a write that Redis executes again after a later one changes nothing", async () => {
  const { store, start, write, stored } = await setUp();
  const states = await start();
  const spy = vi.spyOn(store, "eval");
  await write(states, "1");
  const first = spy.mock.calls[0]!;
  await write(states, "2");
  await store.eval(...first);
  expect(await stored()).toBe("2");
});

test("an erasure refuses the killed process's writes, and spares those of its successor", async () => {
  const { store, start, write, stored } = await setUp();
  const killed = await start();
  const erase = new PersistedStates(store, r1, await store.roster.lastGeneration(r1));
  await write(killed, "1");
  await erase.erase();
  expect([await write(killed, "2"), await stored()]).toEqual([false, null]);
  await write(await start(), "3");
  await erase.erase();
  expect(await stored()).toBe("3");
});

test("the states of a large group take several commands, and are all loaded again", async () => {
  const group = robotId("r1-r3000");
  const { start } = await setUp(group);
  const states = await start();
  for (const robot of membersOf(group)) states.set(robot, stateOf(robot));
  expect(await states.stored).toBe(true);
  const next = await start();
  expect(membersOf(group).filter((robot) => next.get(robot) !== stateOf(robot))).toEqual([]);
});
