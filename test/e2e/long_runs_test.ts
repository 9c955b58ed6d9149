/** Runs the lab's commands for a week of virtual time, far beyond 2^32 microseconds. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { simulate } from "../../lab/simulator/simulate.ts";
import { planSimulation } from "../../lab/sweep/plan.ts";
import { compileProtocol } from "../../robots/protocols/compile.ts";
import { experiment } from "../cli/experiment/support.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { tempDirectory } from "../support/hearsay.ts";

const WEEK_MS = 7 * 24 * 3_600_000;
const BEATS = "--protocol beats.mjs --robots 3 --gossip-interval 1m";

/** Each robot sends its clock to the next once a minute, which checks the time that this takes. */
function directory(): string {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "beats.mjs"),
    `export default {
      parameters: { rounds: 10080, observeEvery: 60, heardMax: 99999 },
      start(robot) {
        const state = { heard: 0, errorUs: 0 };
        return {
          onTick: () => robot.send((robot.id % 3) + 1, "beat", { data: robot.nowMs }),
          onMessage({ data }) {
            state.heard += 1;
            state.errorUs += Math.abs(Math.round(1000 * (robot.nowMs - data)) - 7001);
          },
          report: () => state,
        };
      },
      observe: (_, { heardMax }) => (reports) => {
        const state = reports.get(1) ?? {};
        return { ...state, violation: state.heard > heardMax && "heard too much" };
      },
    };`,
  );
  return cwd;
}

function sim(options: string, cwd = directory()) {
  return hearsayInProcess(["sim", ...options.split(" ")], { cwd });
}

test("three robots send once a minute for a week, and each message takes its exact latency", async () => {
  const { code, stdout, stderr } = await sim(`${BEATS} --latency 7.001ms --json`);
  expect(code, stderr).toBe(0);
  const { values, totals } = JSON.parse(stdout).observation;
  expect(values).toEqual({ heard: 10_080, errorUs: 0 });
  expect(totals).toMatchObject({ timeMs: WEEK_MS, messagesPerRobot: 10_080 });
});

test("the report of a week with a timer for each hour does no work in between", async () => {
  const cwd = directory();
  writeFileSync(
    join(cwd, "hours.mjs"),
    `export default {
      parameters: { rounds: ${WEEK_MS / 100}, observeEvery: 36000 },
      start(robot) {
        let hours = 0;
        const count = () => robot.after(3_600_000, () => { hours += 1; count(); });
        count();
        return { report: () => hours, show: () => ({ value: hours }) };
      },
      observe: () => (reports) => ({ hours: reports.get(1) }),
    };`,
  );
  const plan = planSimulation({ protocol: join(cwd, "hours.mjs"), robots: 3 });
  const protocolModule = compileProtocol(plan.protocolSource!);
  const { events, result } = simulate(plan.series.base, { protocolModule, onShown() {} });
  expect(result!.observation!.values["hours"]).toBeGreaterThanOrEqual(167);
  expect(events).toBeLessThan(40_000);
});

test("an experiment lasts for a week, and its faults do too", async () => {
  const { rows } = await experiment(`${BEATS} --loss 0,0.5 --seeds 1`, directory());
  expect(rows.map((row) => Number(row["time_ms"]))).toEqual([WEEK_MS, WEEK_MS]);
  expect(Math.abs(Number(rows[1]!["heard"]) - 5040)).toBeLessThan(200);
});

test("faults that end after a week fire until then, and the robots recover", async () => {
  const options = "--robots 3 --gossip-interval 1m --loss 1 --kill-every 10m --fault-duration 168h";
  const { code, stdout } = await sim(`${options} --json`);
  const { faultsFired, measurements } = JSON.parse(stdout);
  expect([code, faultsFired.crash]).toEqual([0, WEEK_MS / 600_000]);
  expect(measurements.all.timeMs).toBeGreaterThan(WEEK_MS);
});

test("a violation on the second day is saved and replayed", async () => {
  const cwd = directory();
  const options = `${BEATS.replace(".mjs", ".mjs:heardMax=1500")} --save-failure f.json --no-shrink`;
  expect((await sim(options, cwd)).code).toBe(1);
  expect(JSON.parse(readFileSync(join(cwd, "f.json"), "utf8")).violation.atMs).toBe(26 * 3_600_000);
  expect(await sim("--replay f.json", cwd)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("heard too much"),
  });
});

test.for([
  ["", "within 35 min 48 s"],
  [" --timeout 48h", "within 48 h"],
])("a run that is stuck ends at its time limit, given %j", async ([option, text]) => {
  expect(await sim(`--robots 3 --loss 1 --gossip-interval 1m${option}`)).toMatchObject({
    code: 3,
    stdout: expect.stringContaining(text!),
  });
});

test("a real run keeps its limit of a day", async () => {
  expect(await hearsayInProcess(["run", "--timeout", "25h"])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("from 1ms to 24h"),
  });
});
