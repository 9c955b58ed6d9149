/** Tests that a run reports the robots that actually take part. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";

import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import {
  hearsay,
  onSharedRedis,
  resultOf,
  startHearsay,
  tempDirectory,
} from "../support/hearsay.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";

function startRemoteRobot(run: string): void {
  const host = ["--host-name", "yonder", "--runs-dir", tempDirectory()];
  startHearsay(["robot", run, "--repeat", "--redis", redisUrl(), ...host]);
}

test(
  "--wait-for-all reports a missing robot and holds the winner until it is complete",
  LONG,
  async () => {
    const run = freshRun();
    // Both robots start with every word, so the first would otherwise win on its own.
    const args = [
      "--robots",
      "2",
      "--copies",
      "2",
      "--hosted",
      "0",
      "--quiet-period",
      "0",
      "--wait-for-all",
      "--json",
    ];
    const running = startHearsay(["run", ...onSharedRedis(run, tempDirectory()), ...args]);
    startRemoteRobot(run);
    const waiting = "1 of 2 robots know every word; waiting for 1 of 2 robots to start";
    await eventually(() => running.stderr().includes(waiting));
    // Without the option, r1 would win within this time.
    await sleep(1000);
    startRemoteRobot(run);
    expect(resultOf(await running.finished)).toMatchObject({
      robots: 2,
      robotsStarted: 2,
      robotsComplete: 2,
      host: "yonder",
    });
  },
);

test("the summary counts a robot that joined later and names the host that has the file", async () => {
  const run = freshRun();
  const args = ["--robots", "1", "--hosted", "0", "--quiet-period", "0", ...BLOCK_CLAIMS];
  // The robots are remote although they share the coordinator's host name.
  args.push("--host-name", "yonder");
  const running = startHearsay(["run", ...onSharedRedis(run, tempDirectory()), ...args]);
  startRemoteRobot(run);
  startRemoteRobot(run);
  await eventually(() => running.stdout().includes("2 of 2 robots know every word"));
  await unblockClaims(redisUrl(), run);
  const { stdout } = await running.finished;
  expect(stdout).toContain("secret.txt on host yonder");
  expect(stdout).toMatch(/robots +2 started/);
});

test("the results name the hosts that were waiting, and a late host says that it ran nothing", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  const startHost = (...args: string[]) =>
    startHearsay(["host", run, "--redis", redisUrl(), "--runs-dir", dir, ...args]);
  const hosts = ["mars", "venus"].map((name) =>
    startHost("--host-name", name, "--hosted", "1", "--wait", "5m"),
  );
  await eventually(() => hosts.every(({ stderr }) => stderr().includes("host-waiting")));
  const args = "--robots 2 --hosted 0 --quiet-period 0 --wait-for-all".split(" ");
  const { stdout } = await hearsay(["run", ...onSharedRedis(run, dir), ...args]);
  expect(stdout).toMatch(/hosts +2 hosts.* mars \(1 robot\).* venus \(1 robot\)/);
  const read = (name: string) => readFile(join(dir, run, name), "utf8");
  expect(await read("report.html")).toContain("Hosts: mars (1 robot), venus (1 robot).");
  const { result } = JSON.parse(await read("run.json"));
  expect(result.hosts).toEqual([
    { name: "mars", robots: 1 },
    { name: "venus", robots: 1 },
  ]);
  // Neither of two robots starts with the whole secret.
  expect(result.payloadMessages).toBeGreaterThanOrEqual(2);

  for (const host of hosts) expect((await host.finished).stderr).not.toContain("ran none");
  expect((await startHost().finished).stderr).toMatch(/has ended, and this host ran none.*--wait/);
});

test("--discover expects one process per address", async () => {
  const args = ["--discover", "127.0.0.1", "--robots-per-process", "3", "--wait-for-all", "--json"];
  const finished = await hearsay(["run", ...onSharedRedis(freshRun(), tempDirectory()), ...args]);
  expect(resultOf(finished)).toMatchObject({
    robots: 3,
    robotsStarted: 3,
    robotsComplete: 3,
    hosts: [{ robots: 3 }],
  });
});

test("a secret above 64 KiB is split into chunks by default", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  const args = ["--robots", "1", "--quiet-period", "0", "--secret", "a ".repeat(40_960)];
  expect(await hearsay(["run", ...onSharedRedis(run, dir), ...args])).toMatchObject({ code: 0 });
  const { config } = JSON.parse(await readFile(join(dir, run, "run.json"), "utf8"));
  expect(config).toMatchObject({ chunkBytes: 4096, secret: { wordCount: 20 } });
});

test("messages to crashed robots are not listed as lost, and the crash counts its victims", async () => {
  const args = "--robots 4 --robots-per-process 4 --protocol flood --words 1 --crash 0.5".split(
    " ",
  );
  const directory = tempDirectory();
  const { stdout } = await hearsay(["run", ...onSharedRedis(freshRun(), directory), ...args]);
  // The source tells three robots, and the other survivor tells two.
  expect(stdout).toMatch(/messages +5 flood\W+4 were sent to crashed robots\n/);
  expect(stdout).toMatch(/faults +kill 50% of robots for good: 2 crashed\n/);
});
