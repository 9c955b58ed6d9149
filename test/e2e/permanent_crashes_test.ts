/** Tests real robots that crash for good, alone and in groups, and the commands that meet them. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

import { executePageCommand } from "../../coordinator/nemesis/page_commands.ts";
import { DEFAULT_SECRET } from "../../coordinator/options.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { blockWinnerKey } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { redisUrl } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";
import { winnerOf } from "../support/winner.ts";
import { finish, printed, setUp } from "./protocols/fixture.ts";
import { makeRun } from "../cli/fixture.ts";

const FORWARD = join(import.meta.dirname, "../../docs/examples/forward.mjs");

const onRun = (line: string) => hearsayInProcess([...line.split(" "), "--redis", redisUrl()]);

const crashOf = (robots: string[], afterMs = 0): string =>
  JSON.stringify({ rules: [{ kind: "crash-stop", robots, afterMs }] });

test("with --crash 0.3, the simulator's victims exit for good, and a survivor writes the file", async () => {
  const { name, run, start, store } = await setUp();
  const unblock = await blockWinnerKey(name);
  const running = run("--crash 0.3 --sources 5 --wait-for-all");
  const crashed = async () =>
    [...(await store.roster.all())].filter(([, { state }]) => state === "crashed");
  await eventually(async () => (await crashed()).length === 3);
  const victims = (await crashed()).map(([robot]) => robot).sort();
  for (const [, { pid }] of await crashed()) expect(() => process.kill(pid, 0)).toThrow("ESRCH");

  expect(await onRun(`kill ${name} ${victims[0]}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("it has crashed for good"),
  });
  await expect(executePageCommand(store, { kind: "revive", robot: victims[0] })).rejects.toThrow(
    "it has crashed for good",
  );
  expect((await onRun(`faults ${name} set ${crashOf(["r1"])} --add`)).code).toBe(2);
  for (const action of ["heal", "clear"])
    expect((await onRun(`faults ${name} ${action}`)).stdout).toContain(
      "kill 30% of robots for good",
    );

  await unblock();
  const result = await finish(running);
  expect(readFileSync(result.copy!, "utf8")).toBe(DEFAULT_SECRET);
  expect(result).toMatchObject({
    robotsStarted: 10,
    robotsComplete: 7,
    restarts: 0,
    down: [],
    measurements: { survivors: 7, residue: 0, delivered: 1 },
  });
  expect(result.stderr).not.toMatch(/is down|never fired|cannot finish/);

  const report = readFileSync(join(dirname(result.copy!), "report.html"), "utf8");
  expect(report).toMatch(/ run [^<]*--crash 0.3[^<]*--sources 5/);
  const [, command] = /id="sim-command".* (sim [^<]*)/.exec(report)!;
  for (const option of ["--crash 0.3", "--sources 5"]) expect(command).toContain(option);
  const { stdout } = await start(`${command} --trace --json`).finished;
  const simulated = stdout
    .split("\n")
    .filter((line) => line.includes('"crash-stopped"'))
    .map((line) => JSON.parse(line).robot as string);
  expect(simulated.sort()).toEqual(victims);
});

test(
  "a restarted group leaves its victims dead, and a group without survivors ends",
  LONG,
  async () => {
    const { name, run, store } = await setUp();
    const unblock = await blockWinnerKey(name);
    const running = run(
      `--robots 12 --robots-per-process 4 --wait-for-all --faults ${crashOf(["r1-r6"], 300)}`,
    );
    await printed(running, "crashed for good");
    await eventually(async () =>
      (await store.roster.all()).values().some(({ state }) => state === "crashed"),
    );
    expect((await onRun(`kill ${name} r5`)).code).toBe(1);
    expect((await onRun(`kill ${name} r5-r8`)).code).toBe(0);
    await unblock();
    const result = await finish(running);
    expect(winnerOf(result)).not.toMatch(/^r[1-6]$/);
    expect(result).toMatchObject({ restarts: 1, measurements: { survivors: 6, delivered: 1 } });
  },
);

test("status asks for no host for a robot that has crashed, even without a coordinator", async () => {
  const { run } = await makeRun({ config: { crashPlan: JSON.parse(crashOf(["r1"])) } });
  expect(JSON.parse((await onRun(`status ${run} --json`)).stdout)).toMatchObject({
    survivors: 1,
    unattended: ["r2"],
    processes: [{ state: "crashed" }, { state: "waiting" }],
  });
});

test.for([
  [0, 0.98],
  [0.25, 0.94],
  [0.5, 0.797],
] as const)(
  "forwarding to four of 2,000 robots with --crash %d reaches %d of the survivors",
  LONG,
  async ([crash, expected]) => {
    const { run } = await setUp();
    // The reach of one word varies by about 0.02, so average twelve that start at different robots.
    const { measurements } = await finish(
      run(
        `--robots 2000 --robots-per-process 1000 --protocol ${FORWARD}:fanout=4 --words 12 --sources 48 --crash ${crash} --wait-for-all`,
      ),
    );
    const { survivors, delivered, end } = measurements!;
    expect(survivors).toBe(2000 * (1 - crash));
    expect(Math.abs(delivered! - expected)).toBeLessThan(0.03);
    expect(end.traffic).toBeCloseTo(4 * 12 * delivered!, 2);
  },
);
