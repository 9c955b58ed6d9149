/**
 * Tests the seeded random kills of `--kill-every`.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DisruptionBudget, startRandomKills } from "../../../coordinator/nemesis/random_kills.ts";
import { markConnectionError } from "../../../redis/errors.ts";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import { seededRandom } from "../../../lib/random.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const ROBOTS = ["a", "b", "c"].map(robotId);

/** Returns the clock of a run whose time zero is `startupMs` ahead. */
function runClock(startupMs = 0): () => number {
  const startedAtMs = Date.now() + startupMs;
  return () => Math.max(0, Date.now() - startedAtMs);
}

/** Returns the robots killed during the given number of intervals. */
async function collectKills(seed: string, intervals: number): Promise<RobotId[]> {
  const victims: RobotId[] = [];
  const stop = startRandomKills({
    elapsedMs: runClock(),
    everyMs: 200,
    random: seededRandom(seed),
    victims: () => ROBOTS,
    kill: (robot) => void victims.push(robot),
  });
  await vi.advanceTimersByTimeAsync(200 * intervals);
  stop();
  return victims;
}

test("kills one robot at the end of each interval", async () => {
  expect(await collectKills("x", 0)).toEqual([]);
  expect(await collectKills("x", 7)).toHaveLength(7);
});

test("picks victims uniformly and is deterministic for a given seed", async () => {
  const victims = await collectKills("x", 300);
  expect(await collectKills("x", 300)).toEqual(victims);
  expect(await collectKills("y", 300)).not.toEqual(victims);
  for (const robot of ROBOTS) {
    // Each robot's kill count follows Binomial(300, 1/3), with mean 100 and standard deviation 8.2.
    // Allow five standard deviations.
    expect(Math.abs(victims.filter((it) => it === robot).length - 100)).toBeLessThan(5 * 8.2);
  }
});

test("skips a kill when the list of robots is empty or cannot be read", async () => {
  const responses: (() => readonly RobotId[] | Promise<readonly RobotId[]>)[] = [
    () => [],
    () => Promise.reject(markConnectionError(new Error("Command timed out"))),
    () => {
      throw markConnectionError(new Error("Command timed out"));
    },
    () => Promise.resolve([robotId("a")]),
  ];
  const kill = vi.fn<(robot: RobotId) => void>();
  const stop = startRandomKills({
    elapsedMs: runClock(),
    everyMs: 10,
    random: Math.random,
    victims: () => responses.shift()!(),
    kill,
  });
  await vi.advanceTimersByTimeAsync(40);
  stop();
  expect(kill.mock.calls).toEqual([["a"]]);
});

test("pauses while more than a third of the processes are down", async () => {
  const kill = vi.fn<(robot: RobotId) => void>();
  const budget = new DisruptionBudget(ROBOTS);
  const stop = startRandomKills({
    elapsedMs: runClock(),
    everyMs: 10,
    random: Math.random,
    budget,
    victims: () => ROBOTS,
    kill,
  });
  const killsAfter = async (kind: "died" | "ticked", robot: string): Promise<number> => {
    kill.mockClear();
    budget.onEvent({ kind, robot });
    await vi.advanceTimersByTimeAsync(30);
    return kill.mock.calls.length;
  };
  expect(await killsAfter("died", "a")).toBe(3);
  expect(await killsAfter("died", "b")).toBe(0);
  expect(await killsAfter("ticked", "c")).toBe(0);
  expect(await killsAfter("ticked", "a")).toBe(3);
  stop();
});

test("kills no robots after being stopped", async () => {
  const kill = vi.fn<(robot: RobotId) => void>();
  const stop = startRandomKills({
    elapsedMs: runClock(),
    everyMs: 10,
    random: Math.random,
    victims: () => ROBOTS,
    kill,
  });
  await vi.advanceTimersByTimeAsync(10);
  stop();
  stop();
  await vi.advanceTimersByTimeAsync(1000);
  expect(kill).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

test("cancels an in-progress kill when stopped", async () => {
  const kill = vi.fn<(robot: RobotId) => void>();
  const candidates = Promise.withResolvers<readonly RobotId[]>();
  const stop = startRandomKills({
    elapsedMs: runClock(),
    everyMs: 10,
    random: Math.random,
    victims: () => candidates.promise,
    kill,
  });
  await vi.advanceTimersByTimeAsync(10);
  stop();
  candidates.resolve(ROBOTS);
  await vi.advanceTimersByTimeAsync(10);
  expect(kill).not.toHaveBeenCalled();
});

test("counts the intervals from time zero", async () => {
  const elapsedMs = runClock(730);
  const times: number[] = [];
  const kill = () => void times.push(elapsedMs());
  const stop = startRandomKills({
    everyMs: 200,
    elapsedMs,
    random: Math.random,
    victims: () => ROBOTS,
    kill,
  });
  await vi.advanceTimersByTimeAsync(1200);
  stop();
  expect(times).toEqual([200, 400]);
});
