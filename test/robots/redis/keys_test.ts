import { describe, expect, it } from "vitest";

import { chooseHashTags, isRunName, runKeys, type RunName } from "../../../robots/redis/keys.ts";
import { hashSlot } from "../../../redis/client.ts";
import { groupNames } from "../../../robots/redis/robot_groups.ts";
import { robotId } from "../../../lib/ids.ts";

describe("isRunName", () => {
  it.each(["a", "0", "run-1.b_C", "x".repeat(64)])("accepts the run name %s", (name) => {
    expect(isRunName(name)).toBe(true);
  });

  it.each(["", "-a", ".a", "_a", "a b", "a:b", "a{b}", "a*", "a\n", "ä", "x".repeat(65)])(
    "rejects the run name %j",
    (name) => {
      expect(isRunName(name)).toBe(false);
    },
  );
});

describe("runKeys", () => {
  const keys = runKeys("demo" as RunName);
  const robot = robotId("r1");
  const names = Object.values(keys).filter((name) => typeof name === "string");
  const robotKeys = [keys.inbox(robot), keys.lease(robot)];

  it("all non-BullMQ keys start with the run name, which is the hash tag of the control keys", () => {
    for (const key of [...names.filter((name) => !name.startsWith(keys.bull)), ...robotKeys]) {
      expect(key).toMatch(/^hearsay:(\{demo\}:|demo:(inbox|lease|delivery|$))/);
    }
    expect(keys.bull).toBe("{hearsay:demo}");
  });

  it("generates distinct keys", () => {
    const all = [...names, ...robotKeys, keys.inbox(robotId("r2")), keys.lease(robotId("r2"))];
    expect(new Set(all).size).toBe(all.length);
  });

  it("uses the same Redis Cluster hash tag for all of a robot's keys", () => {
    for (const key of robotKeys) expect(/\{(.*?)\}/.exec(key)?.[1]).toBe("r1");
  });

  it.each([
    { robots: 3, robotsPerProcess: 1, shards: 3 },
    { robots: 10_000, robotsPerProcess: 5000, shards: 2 },
    { robots: 10_000, robotsPerProcess: 834, shards: 3 },
    { robots: 100, robotsPerProcess: 1, shards: 20 },
  ])("spreads groups of $robotsPerProcess and tick queues over $shards shards", (layout) => {
    const run = "demo" as RunName;
    // Resharding leaves each shard with many small ranges of slots.
    const shardOf = (key: string): string => String((hashSlot(key) >> 5) % layout.shards);
    const placement = { ...layout, hashTags: chooseHashTags(run, layout.shards, shardOf) };
    const clusterKeys = runKeys(run);
    const groups = groupNames(layout);
    const inboxes = groups.map((group) => clusterKeys.inbox(group, placement));
    const queues = groups.map((_, i) => clusterKeys.tickQueue(i + 1, placement).prefix);
    for (const spread of [inboxes, queues]) {
      const counts = [...Map.groupBy(spread, shardOf).values()].map(({ length }) => length);
      expect(counts).toEqual(Array(layout.shards).fill(groups.length / layout.shards));
    }
  });

  it.each([2, 3, 8])("uses all %i shards of a new cluster, whatever the run name", (shards) => {
    // A new cluster gives each shard one contiguous range of the 16,384 slots.
    const shardOf = (key: string): string => String(Math.floor((hashSlot(key) * shards) / 16_384));
    for (let i = 0; i < 50; i++) {
      const run = `run-${i}` as RunName;
      const placement = { robots: shards, hashTags: chooseHashTags(run, shards, shardOf) };
      const clusterKeys = runKeys(run);
      const inboxes = groupNames(placement).map((group) => clusterKeys.inbox(group, placement));
      expect(new Set(inboxes.map(shardOf)).size, run).toBe(shards);
    }
  });

  it("keeps the keys of two runs separate when their names share a prefix", () => {
    const other = runKeys("demo2" as RunName);
    expect(other.inbox(robot).startsWith(keys.prefix)).toBe(false);
  });
});
