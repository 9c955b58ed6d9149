/** Tests the expiry of a finished run's keys. */
import { expect, test } from "vitest";

import { expireRunKeys } from "../../../robots/redis/run_keyspace.ts";
import { RunStore } from "../../../robots/redis/run_store.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";
import { freshRun, openRedis } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

test("does not renew the keys of a newer run with the same name", async () => {
  const redis = await openRedis();
  const older = new RunStore(redis, freshRun());
  await older.create(RUN_CONFIG);
  await redis.del(older.keys.run);
  const newer = new RunStore(redis, older.run);
  await newer.create(RUN_CONFIG);

  await redis.pexpire(newer.keys.run, BOUNDED_MS);
  await expireRunKeys(older);
  expect(await redis.pttl(newer.keys.run)).toBeLessThanOrEqual(BOUNDED_MS);
  await expireRunKeys(newer);
  expect(await redis.pttl(newer.keys.run)).toBeGreaterThan(BOUNDED_MS);
});
