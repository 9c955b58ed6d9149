/** Tests which pairs of waves count as a die-out. */
import { expect, test } from "vitest";

import { DieOutDetector } from "../../../coordinator/progress/die_out.ts";
import { robotName } from "../../../lib/ids.ts";
import type { IdleState } from "../../../robots/redis/idle_waves.ts";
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

async function setUp() {
  const store = new RunStore(await openRedis(), freshRun());
  await store.create(CONFIG);
  const detector = new DieOutDetector(store, CONFIG);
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
