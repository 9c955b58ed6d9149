/** Tests in virtual time when random kills happen and how they reach their victims. */
import { expect, test, vi } from "vitest";

import type { HearsayEvent } from "../../../lib/events.ts";
import { ControlReader } from "../../../coordinator/host/control.ts";
import type { Host } from "../../../coordinator/host/host.ts";
import { Nemeses, type NemesesOptions } from "../../../coordinator/nemesis/nemesis.ts";
import { makeRun, r1 } from "../../cli/fixture.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { advance, useVirtualTime } from "../../support/virtual_time.ts";

const KILL = { command: "kill", robot: r1, reason: "kill a robot every 100 ms" };

async function setUp(options: Partial<NemesesOptions> = {}) {
  const { store } = await makeRun({ robots: 1 });
  await store.roster.set(r1, { host: "h", pid: 1, generation: 1, state: "running" });
  const control = new ControlReader(store.redis, store.keys);
  await control.read();
  useVirtualTime();
  const startedAtMs = performance.now();
  const nemeses = new Nemeses({
    store,
    config: RUN_CONFIG,
    host: undefined,
    killEveryMs: 100,
    slots: [r1],
    elapsedMs: () => Math.round(performance.now() - startedAtMs),
    onShareDeleted() {},
    onError: (error) => expect.unreachable(String(error)),
    ...options,
  });
  nemeses.start();
  return {
    store,
    nemeses,
    nextCommands: () => advance(store.redis, 100).then(() => control.read()),
  };
}

test("kills through Redis, except while too many are down or after the result is written", async () => {
  const { nemeses, nextCommands } = await setUp();
  for (const kind of ["started", "died", "ticked", "written"] as const) {
    nemeses.onEvent({ kind, robot: r1 } as HearsayEvent);
    expect(await nextCommands(), kind).toEqual(kind === "died" || kind === "written" ? [] : [KILL]);
  }
});

test("kills a local robot directly, and cancels both timers on stop()", async () => {
  const execute = vi.fn<Host["execute"]>(() => true);
  const { nemeses, nextCommands } = await setUp({
    host: { execute } as unknown as Host,
  });
  expect([await nextCommands(), execute.mock.calls]).toEqual([[], [[KILL]]]);
  const timers = vi.getTimerCount();
  await nemeses.stop();
  expect(vi.getTimerCount()).toBe(timers - 2);
});

test("kills the robots of other hosts too, unless they are already down", async () => {
  const host = { robots: [], execute: () => false } as unknown as Host;
  const { store, nextCommands } = await setUp({ host });
  expect(await nextCommands()).toEqual([KILL]);
  await store.roster.set(r1, { host: "h", pid: 1, generation: 1, state: "restarting" });
  expect(await nextCommands()).toEqual([]);
});

test.each([
  ["without an interval", { killEveryMs: undefined }],
  ["before time zero", { elapsedMs: () => 0 }],
])("kills no robot %s", async (_, options) => {
  const { nextCommands } = await setUp(options);
  expect(await nextCommands()).toEqual([]);
});
