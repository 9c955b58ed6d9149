/** Tests that the robots of a run that starts paused send nothing until it is unpaused. */
import { expect, test } from "vitest";

import type { HearsayEvent } from "../../lib/events.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { makeRun, openStore } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { onSharedRedis, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { byTier, LONG } from "../support/runs.ts";

for (const [rows, tier] of byTier(["bullmq"] as const, ["timer"] as const))
  test.for(rows)(
    "with %s ticks, robots stay paused, and then report the words they know",
    tier,
    async (ticks) => {
      const { run, store } = await makeRun({ config: { startsPaused: true, ticks } });
      const location = [run, "--runs-dir", tempDirectory(), "--redis", redisUrl()];
      const robots = [1, 2].map(() => startHearsay(["robot", ...location]));
      const reader = new EventReader((await openStore(run)).redis, store.keys);
      const events: HearsayEvent[] = [];
      const read = async (kind: string): Promise<HearsayEvent[]> => {
        events.push(...(await reader.read(50)));
        return events.filter((event) => event.kind === kind);
      };
      const bitsOf = (robot: string): number | undefined =>
        events.findLast(({ knownWords }) => knownWords?.robot === robot)?.knownWords?.bitset?.[0];

      await eventually(async () => (await read("started")).length === 2);
      // Ten gossip periods are enough for robots that ignore the pause to send something.
      await sleep(500);
      expect(await read("sent")).toEqual([]);
      expect([bitsOf("r1"), bitsOf("r2")]).toEqual([0b01010101, 0b10101010]);

      await store.unpause();
      await eventually(async () => (await read("stopped")).length === 2);
      await store.redis.hset(store.keys.run, "reported", 1);
      await Promise.all(robots.map(({ finished }) => finished));
      expect(await read("written")).toHaveLength(1);
      expect([bitsOf("r1"), bitsOf("r2")]).toEqual([0xff, 0xff]);
    },
  );

test("the timeout of a run with --control counts from the start command", LONG, async () => {
  const location = onSharedRedis(freshRun(), tempDirectory());
  const run = startHearsay(["run", ...location, "--robots=1", "--control", "--timeout=500ms"]);
  await eventually(() => run.stdout().includes("press Start at"));
  await sleep(1500);
  expect(run.stdout()).not.toContain("the run failed");
  await fetch(`${/live at (\S+)/.exec(run.stdout())![1]}commands`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ kind: "start" }),
  });
  expect((await run.finished).stderr).toContain("no winner within 500 ms");
});
