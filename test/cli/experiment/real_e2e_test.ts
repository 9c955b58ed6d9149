/** Tests `hearsay experiment --real` with real processes and a real Redis. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { RunResult } from "../../../results/run_result.ts";
import { mean } from "../../../tools/statistics.ts";
import { hearsay, startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { waitFor } from "../../support/mesh_command.ts";
import { freshRun, redisUrl, startRedis } from "../../support/redis.ts";
import { LONG } from "../../support/runs.ts";
import { hearsayInProcess } from "../in_process.ts";
import {
  argumentsFor,
  type CsvRecord,
  OBSERVED_PROTOCOL,
  PUSH_PROTOCOL,
  readCsv,
} from "./support.ts";

async function realRows(
  options: string,
  cwd = tempDirectory(),
  exitCode = 0,
): Promise<CsvRecord[]> {
  // The variables of `hearsay run` must not make real runs differ from simulated ones.
  const env = { HEARSAY_CORRUPT: "1" };
  const { code, stderr } = await hearsay(argumentsFor(`${options} --real`), { cwd, env });
  expect(code, stderr).toBe(exitCode);
  return readCsv(cwd).rows.filter((row) => row["mode"] === "real");
}

async function statusOf(run: string, url = redisUrl()): Promise<string> {
  return (await hearsayInProcess(["status", run, "--json", "--redis", url])).stdout;
}

function resultIn(row: CsvRecord): RunResult {
  const text = readFileSync(join(row["directory"]!, "run.json"), "utf8");
  return (JSON.parse(text) as { result: RunResult }).result;
}

test("a failed run on the private Redis is one row, and the next one is measured", async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "push.ts"), PUSH_PROTOCOL);
  const rows = await realRows(
    "--robots 3 --protocol push.ts:fails=true,false --seeds 2 --real-seeds 1",
    cwd,
    1,
  );
  const { measurements, faults, seed } = resultIn(rows[1]!);
  expect(rows).toMatchObject([
    { status: "failed", note: expect.stringContaining("simple failure") },
    {
      status: "converged",
      rounds: String(measurements!.all!.rounds),
      traffic: String(measurements!.all!.traffic),
    },
  ]);
  expect([faults, seed]).toEqual([[], "1"]);
});

test("real observed runs keep their values and curves, even after a violation", async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "mine.mjs"), OBSERVED_PROTOCOL);
  const rows = await realRows(
    "--protocol mine.mjs:end=done,violation --robots 3 --robots-per-process 3 --timeout 2m --seeds 1",
    cwd,
    1,
  );
  const { draw } = readCsv(cwd).rows[0]!;
  expect(rows).toMatchObject([
    { status: "measured", draw },
    { status: "violated", draw, time_ms: "200", note: expect.stringContaining("two leaders") },
  ]);
  expect(readCsv(cwd, "out.curves.csv").rows.at(-1)).toMatchObject({
    mode: "real",
    round: "2",
    draw,
  });
});

test("real robots give the simulator's array and busiest robot, which a group cannot tell", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "mine.mjs"),
    `export default {
      parameters: { rounds: 300 },
      start(robot) {
        let sent = 0;
        let got = 0;
        return {
          onTick() {
            for (; sent < robot.id; sent++) robot.send(robot.id % 3 + 1, "ping", { sizeBytes: 900 / robot.id ** 2 });
          },
          onMessage: () => void (got += 1),
          report: () => got,
        };
      },
      observe() {
        let rounds = 0;
        // The senders need a moment to report their work.
        return (reports) => ({ got: [...reports.values()], done: [...reports.values()].join() === "3,1,2" && ++rounds > 2 });
      },
    };`,
  );
  const rows = await realRows(
    "--protocol mine.mjs --robots 3 --robots-per-process 1,3 --seeds 1",
    cwd,
  );
  expect([readCsv(cwd).rows[0], ...rows]).toMatchObject([
    { got_p50: "2", got_max: "3", busiest_robot_messages: "3", busiest_robot_bytes: "900" },
    { got_p50: "2", got_max: "3", busiest_robot_messages: "3", busiest_robot_bytes: "900" },
    { got_p50: "2", got_max: "3", busiest_robot_messages: "", busiest_robot_bytes: "" },
  ]);
  const page = readFileSync(join(cwd, "out.html"), "utf8");
  expect(page.split('"got":{"runs":1,"cumulative":[[1,1],[2,2],[3,3]]}')).toHaveLength(5);
});

test("a real flood on a ring that crashes have split has the simulated coverage and totals", async () => {
  const cwd = tempDirectory();
  await realRows(
    "--protocol flood --topology ring --robots 20 --robots-per-process 20 --crash 0.3 --sources 1 --words 2 --seeds 1",
    cwd,
  );
  const columns = ["status", "survivors", "delivered", "residue", "messages_per_robot", "traffic"];
  const [simulated, real] = readCsv(cwd).rows.map((row) => columns.map((name) => row[name]));
  expect(real).toEqual(simulated);
  expect(real!.slice(0, 2)).toEqual(["disconnected", "14"]);
});

test("two repeating hosts carry one run after another", async () => {
  const run = freshRun();
  for (const name of ["a", "b"]) {
    const args = `host ${run} --repeat --hosted 1 --host-name ${name} --redis ${redisUrl()}`;
    startHearsay(args.split(" "), { cwd: tempDirectory() });
  }
  const rows = await realRows(
    `--robots 2 --copies 1 --duplicate 0,1 --seeds 1 --run ${run} --hosted 0 --redis ${redisUrl()}`,
  );
  expect(rows).toMatchObject([{ status: "converged" }, { status: "converged" }]);
});

test("a run is inconclusive if its host dies, and fails if its fault plan has changed", async () => {
  const cwd = tempDirectory();
  const run = freshRun();
  const plan = join(cwd, "plan.json");
  writeFileSync(plan, '{"rules":[{"kind":"loss","rate":1}]}');
  const host = startHearsay(["host", run, "--repeat", "--redis", redisUrl()], {
    cwd: tempDirectory(),
  });
  const rows = realRows(
    `--robots 2 --copies 1 --faults plan.json --seeds 2 --run ${run} --hosted 0 --redis ${redisUrl()}`,
    cwd,
    1,
  );
  await waitFor(async () => expect(await statusOf(run)).toContain('"robotsStarted":2'));
  writeFileSync(plan, '{"rules":[]}');
  host.process.kill("SIGKILL");
  expect(await rows).toMatchObject([
    { status: "inconclusive", residue: "", note: expect.stringMatching(/the host of r\d is gone/) },
    { status: "failed", note: expect.stringContaining("has changed") },
  ]);
});

test("a run that times out because Redis is gone is inconclusive", LONG, async () => {
  const redis = await startRedis();
  const rows = realRows(
    `--robots 2 --copies 1 --loss 1 --seeds 1 --timeout 20s --run a --redis ${redis.url}`,
    tempDirectory(),
    3,
  );
  await waitFor(async () => expect(await statusOf("a", redis.url)).toMatch(/"startedAtMs":\d/));
  await redis.stop();
  expect(await rows).toMatchObject([
    { status: "inconclusive", note: expect.stringContaining("Redis") },
  ]);
});

test("Ctrl-C stops a real run, which leaves no row", async () => {
  const cwd = tempDirectory();
  const run = freshRun();
  const options = `--robots 2 --copies 1 --loss 1 --seeds 1 --real --run ${run} --redis ${redisUrl()}`;
  const running = startHearsay(argumentsFor(options), { cwd });
  await waitFor(async () => expect(await statusOf(run)).toContain('"state":"running"'));
  running.process.kill("SIGINT");
  expect((await running.finished).code).toBe(130);
  expect(readCsv(cwd).rows).toMatchObject([{ mode: "simulated", status: "timed-out" }]);
  expect(await statusOf(run)).toContain(
    '"kind":"stopped","reason":"the experiment was interrupted"',
  );
});

test("a run that cannot get to a winner ends at its coverage, and is marked as overloaded", async () => {
  const plan = '{"rules":[{"kind":"loss","rate":1,"to":["r9"]}]}';
  const rows = await realRows(
    `--robots 2000 --robots-per-process 2000 --words 2 --ticks timer --gossip-interval 2ms --faults ${plan} --coverage 0.9 --seeds 1`,
  );
  expect(rows).toMatchObject([{ status: "converged", residue: "" }]);
  expect(rows[0]!["overload"]).toContain("could not keep up");
  expect(rows[0]!["note"]).not.toContain("no winner");
});

test("real robots on a grid need about as many rounds as simulated ones", LONG, async () => {
  const cwd = tempDirectory();
  // On a busy machine, messages can be 60 ms late, which adds rounds unless the interval is far longer.
  await realRows(
    "--robots 400 --robots-per-process 200 --topology grid --words 1 --copies 1 --gossip-interval 1500ms --real-seeds 4",
    cwd,
  );
  const roundsOf = (mode: string): number =>
    mean(readCsv(cwd).rows.flatMap((row) => (row["mode"] === mode ? Number(row["rounds"]) : [])));
  expect(Math.abs(roundsOf("real") / roundsOf("simulated") - 1)).toBeLessThan(0.2);
});

test("a real stream has the counts of a simulated one, and no less than its latency", async () => {
  const cwd = tempDirectory();
  const stream = "--words 3 --publish-every 100ms --warm-up 1s --cool-down 4s --latency 200ms";
  const [real] = await realRows(
    `--protocol flood --robots 3 --topology line --sources r1 ${stream} --seeds 1`,
    cwd,
  );
  const [simulated] = readCsv(cwd).rows;
  for (const row of [simulated, real])
    expect(row).toMatchObject({ status: "measured", delivered: "1", duplicates_per_delivery: "0" });
  expect(simulated).toMatchObject({ p50_latency_ms: "200", p99_latency_ms: "400" });
  expect(real!["bytes_per_delivery"]).toBe(simulated!["bytes_per_delivery"]);
  expect(Number(real!["p99_latency_ms"])).toBeGreaterThan(380);
});
