/** Tests in virtual time how a process limits the cost of rejected messages. */
import { expect, test, vi } from "vitest";
import { makeProcess } from "./fixture.ts";

test.each([
  ["r1", 60],
  ["r1-r2", 40],
])("%s counts 60 rejected messages in two seconds, and stores %i", async (group, stored) => {
  const { network, store, count } = await makeProcess(group);
  for (let i = 0; i < 60; i++) {
    if (i === 30) vi.advanceTimersByTime(1000);
    await network.quarantine.add(Uint8Array.of(1), "corrupted", "1-0");
  }
  expect([count("quarantined"), await store.redis.xlen(store.keys.quarantine)]).toEqual([
    60,
    stored,
  ]);
});

test("warns once while the quarantine stream cannot be written", async () => {
  const { network, store, context } = await makeProcess("r1");
  const warn = vi.spyOn(context.logger, "warn");
  await store.redis.set(store.keys.quarantine, "not a stream");
  for (let i = 0; i < 3; i++) await network.quarantine.add(Uint8Array.of(1), "corrupted", "1-0");
  expect(warn).toHaveBeenCalledOnce();
});
