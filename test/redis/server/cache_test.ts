/** Tests that an installation into the cache is atomic and cleans up. */
import { mkdirSync, readdirSync, utimesSync } from "node:fs";
import { access, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";

import { installInCache } from "../../../redis/server/cache.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { fakeProcesses } from "../../coordinator/fakes.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";

function install(cache: string): Promise<void> {
  fakeProcesses();
  return installInCache(
    join(cache, "redis"),
    (root) => mkdir(join(root, "working/new"), { recursive: true }),
    (root) => access(join(root, "working")),
  );
}

// Redis is never installed into the cache on Windows, which cannot rename over a directory.
test.for([
  ["working", "old"],
  ["broken", "new"],
] as const)("given a %s copy, keeps the %s one", REQUIRES_POSIX, async ([state, kept]) => {
  const cache = tempDirectory();
  mkdirSync(join(cache, "redis", state, "old"), { recursive: true });
  await install(cache);
  expect(readdirSync(join(cache, "redis/working"))).toEqual([kept]);
});

test("removes only its own work directories, once they are two hours old", async () => {
  const cache = tempDirectory();
  for (const [name, hours] of Object.entries({ other: 3, "redis.part-a": 3, "redis.part-b": 1 })) {
    const changedAt = new Date(Date.now() - hours * 3_600_000);
    mkdirSync(join(cache, name));
    utimesSync(join(cache, name), changedAt, changedAt);
  }
  await install(cache);
  expect(readdirSync(cache).sort()).toEqual(["other", "redis", "redis.part-b"]);
});
