/** Tests that `--again` reuses a run name without destroying an active run. */
import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { expect, test } from "vitest";

import { COORDINATOR } from "../../robots/redis/keys.ts";
import { openStore } from "../cli/fixture.ts";
import { eventually } from "../support/eventually.ts";
import { tempDirectory, hearsay, onSharedRedis, startHearsay } from "../support/hearsay.ts";
import { freshRun } from "../support/redis.ts";
import { hearsayInProcess } from "../cli/in_process.ts";

const QUICK = ["--robots", "1", "--gossip-interval", "20ms", "--quiet-period", "0"];

test("--again replaces a finished or crashed run but not an active one", async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const shared = onSharedRedis(run, directory);
  const store = await openStore(run);
  const state = (): Promise<string | null> => store.redis.hget(store.keys.run, "state");

  const activeRun = startHearsay(["run", ...shared, ...QUICK, "--quiet-period", "1h"]);
  await eventually(async () => (await state()) === "running");
  const refused = await hearsayInProcess(["run", ...shared, ...QUICK, "--again"]);
  expect(refused).toMatchObject({ code: 1 });
  expect(refused.stderr).toMatch(
    /^hearsay: cannot start: the run name is in use \(.* is coordinated by .*\/\d+\/\w+\); .*\n$/,
  );
  expect(await state()).toBe("running");

  const exited = once(activeRun.process, "exit");
  activeRun.process.kill("SIGKILL");
  await exited;
  // The lease looks like this once the clock of Redis has been set back by an hour.
  await store.redis.pexpire(store.keys.lease(COORDINATOR), 3_600_000);
  await store.redis.xadd(store.keys.quarantine, "*", "reason", "of the first run");
  for (const left of [0, 0]) {
    expect(await hearsay(["run", ...shared, ...QUICK, "--again"])).toMatchObject({ code: 0 });
    expect(await store.redis.exists(store.keys.quarantine)).toBe(left);
  }
  const names = (await readdir(directory)).sort();
  const stamped: unknown = expect.stringMatching(`^${run}-\\d{8}T\\d{6}\\.\\d{3}$`);
  expect(names).toEqual([run, stamped, stamped]);
}, 180_000);

test("`hearsay robot --repeat` reports an invalid Redis URL and exits with code 2", async () => {
  const robot = await hearsay(["robot", "x", "--repeat", "--redis", "http://127.0.0.1"]);
  expect(robot).toMatchObject({ code: 2 });
  expect(robot.stderr).toMatch(/^hearsay: invalid Redis URL.*\n$/);
});
