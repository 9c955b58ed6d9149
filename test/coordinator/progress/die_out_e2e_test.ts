/** Tests which pairs of waves count as a die-out. */
import { expect, test } from "vitest";

import { DieOutDetector } from "../../../coordinator/progress/die_out.ts";
import { robotName } from "../../../lib/ids.ts";
import type { IdleState } from "../../../robots/redis/idle_waves.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { freshRun, openRedis } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

const CONFIG = { ...RUN_CONFIG, robots: 3, secret: { ...RUN_CONFIG.secret, wordCount: 2 } };
const IDLE: IdleState = {
  isIdle: true,
  generation: 1,
  activity: 1,
  robotsComplete: 0,
  knownSum: 1,
  canWin: false,
};

/** Returns the answer of a process that keeps gossiping on a split graph. */
function active(checksum: number): Partial<IdleState> {
  return { isIdle: false, agreement: { components: 2, checksum } };
}

async function setUp(settings: Partial<RunConfig> = {}) {
  const config = { ...CONFIG, ...settings };
  const store = new RunStore(await openRedis(), freshRun());
  await store.create(config);
  await store.open();
  await store.start(-60_000);
  const detector = new DieOutDetector(store, config);
  const wave = async (...states: Partial<IdleState>[]) => {
    for (const [i, state] of states.entries())
      await store.idle.answer(robotName(i), await store.idle.current(), { ...IDLE, ...state });
    return detector.check();
  };
  return { store, wave };
}

test("needs two waves in which every process answers, and none has been active or restarted", async () => {
  const { wave } = await setUp();
  expect(await wave({}, {}, {})).toBeUndefined();
  expect(await wave({}, {})).toBeUndefined();
  expect(await wave({}, {}, { activity: 2 })).toBeUndefined();
  expect(await wave({ generation: 2 }, {}, { activity: 2 })).toBeUndefined();
  expect(await wave({ generation: 2 }, {}, { activity: 2 })).toEqual({
    robotsComplete: 0,
    knownFraction: 0.5,
  });
});

test("keeps its verdict when a robot claims the win, and passes it to the next coordinator", async () => {
  const { store, wave } = await setUp();
  const complete = { robotsComplete: 1, knownSum: 2, canWin: true };
  await wave(complete, complete, {});
  expect(await wave(complete, { ...complete, canWin: false }, {})).toBeUndefined();
  const next = new DieOutDetector(store, CONFIG);
  await next.resume();
  expect(next.verdict?.dieOut).toEqual({ robotsComplete: 2, knownFraction: 5 / 6 });
});

test("under endless kills, ignores restarts but not a message that a dead process has read", async () => {
  const protocol = { name: "flood", parameters: {}, promisesConvergence: false };
  const { store, wave } = await setUp({ protocol, killEveryMs: 20 });
  await wave({}, {}, {});
  const inbox = store.keys.inbox(robotName(0));
  await store.redis.xdel(inbox, (await store.redis.xadd(inbox, "*", "body", ""))!);
  expect(await wave({ generation: 2 }, {}, {})).toBeUndefined();
  expect(await wave({ generation: 3 }, {})).toBeUndefined();
  await store.roster.set(robotName(2), { host: "h", pid: 1, generation: 1, state: "restarting" });
  expect(await wave()).toEqual({ robotsComplete: 0, knownFraction: 1 / 3 });
});

test("ends on a split graph once the checksums cancel and the crashed process is gone", async () => {
  const { store, wave } = await setUp({
    crashPlan: { rules: [{ kind: "crash-stop", robots: ["r3"] }] },
  });
  for (let i = 0; i < 2; i++) expect(await wave(active(5), active(6))).toBeUndefined();
  const lease = store.keys.lease(robotName(2));
  await store.redis.set(lease, "host");
  expect(await wave(active(5), active(5))).toBeUndefined();
  await store.redis.del(lease);
  expect(await wave()).toEqual({ robotsComplete: 0, knownFraction: 0.5, components: 2 });
});
