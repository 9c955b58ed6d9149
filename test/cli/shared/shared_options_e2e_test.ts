import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { expect, onTestFinished, test, vi } from "vitest";

import { redisOfRun } from "../../../cli/shared/find_redis.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { shortenInterval } from "../../coordinator/fakes.ts";
import { redisUrl } from "../../support/redis.ts";

const open = () => redisOfRun("demo" as RunName, { redis: redisUrl(), dir: "nfs" });

test("warns of a results directory that hangs, and skips it until it responds", async () => {
  const disk = Promise.withResolvers<[]>();
  const read = vi.spyOn(fs, "readdir").mockReturnValue(disk.promise);
  syncBuiltinESMExports();
  onTestFinished(() => {
    read.mockRestore();
    syncBuiltinESMExports();
  });
  shortenInterval(1000);
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);

  await open();
  await open();
  expect(read).toHaveBeenCalledOnce();
  expect(write).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("cannot read nfs"));

  disk.resolve([]);
  await sleep(0);
  await open();
  expect(read).toHaveBeenCalledTimes(2);
});
