/** Tests the built-in Raft against reference values, and under the swarm. */
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { simulate } from "../../../lab/simulator/simulate.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { LONG } from "../../support/runs.ts";

const DISK = { latency: "0.5ms" };
const WIRE = { latency: "7.5ms" };
const WIDE = { latency: "30ms", faults: '{"rules":[{"kind":"delay","delayMs":0,"jitterMs":10}]}' };
const FRESH = "min=300:max=600:unequalLogs=false:kills=0";

/** The mean, median and p95 in 200,000 trials of a script that shares no code with hearsay. */
const REFERENCE: [parameters: string, settings: SettingValues, ...figures: number[]][] = [
  ["max=175", WIRE, 227, 167, 489],
  ["max=155", WIRE, 1698, 1346, 4131],
  ["max=200", WIRE, 183, 162, 346],
  ["max=300", WIRE, 196, 187, 285],
  ["diskMs=14:max=155", DISK, 144, 134, 277],
  ["diskMs=14:max=175", DISK, 141, 139, 177],
  ["diskMs=14:max=200", DISK, 147, 147, 189],
  ["diskMs=14:max=300", DISK, 179, 175, 255],
  [FRESH, { ...WIDE, crash: 0.2 }, 468, 423, 819],
  [FRESH, { ...WIDE, crash: 0.4 }, 620, 465, 1301],
];

function expectAgreement(...[parameters, settings, ...figures]: (typeof REFERENCE)[number]): void {
  const { base } = planSimulation({
    protocol: `raft:${parameters}`,
    robots: 5,
    ...settings,
  }).series;
  const times = Float64Array.from({ length: 5000 }, (_, seed) => {
    const outcome = simulate({ ...base, seed: String(seed) }, { checked: false, untilCoverage: 1 });
    const { values } = outcome.result!.observation!;
    return values[parameters === FRESH ? "first_leader_ms" : "downtime_ms"]!;
  }).sort();
  const ours = [times.reduce((a, b) => a + b) / times.length, times[2500]!, times[4750]!];
  for (const [i, tolerance] of [0.03, 0.05, 0.05].entries())
    expect(Math.abs(ours[i]! / figures[i]! - 1), ours.join(", ")).toBeLessThan(tolerance);
}

const swarm = (protocol: string, seeds: string, ...more: string[]) =>
  hearsayInProcess([
    "sim",
    "--protocol",
    protocol,
    "--robots",
    "5",
    "--swarm",
    "--seeds",
    seeds,
    "--jobs",
    "1",
    ...more,
  ]);

describe("Raft's election", () => {
  test("agrees with the reference for timeouts of 150 to 175 ms", () => {
    expectAgreement(...REFERENCE[0]!);
  });

  test.each(REFERENCE.slice(1))("agrees with the reference for %s and %j", LONG, expectAgreement);

  test.each([
    ["--robots 2", "A leader was elected, but too few robots are left to replace it"],
    ["--robots 4 --crash 0.5", "Too few robots are left to elect a leader"],
  ])("says why there is no downtime with %s", async (options, answer) => {
    const { stdout } = await hearsayInProcess(["sim", "--protocol", "raft", ...options.split(" ")]);
    expect(stdout.split("\n")[0]).toBe(answer);
  });

  test("elects no two leaders in a term in 2,000 swarm seeds", async () => {
    const { code, stdout } = await swarm("raft", "2000");
    expect(stdout).toMatch(/^violations +none$/m);
    expect(code).toBe(0);
  });

  test("shows a forgotten vote within 60 lines if votes are not durable", async () => {
    const path = join(tempDirectory(), "failure.json");
    const found = await swarm("raft:durableVotes=false", "2000", "--save-failure", path);
    expect(found.stdout).toMatch(/have both won term/);
    const { stdout } = await hearsayInProcess(["sim", "--replay", path]);
    expect(stdout.trim().split("\n").length).toBeLessThanOrEqual(60);
    // One robot votes, restarts with only its term, and votes in that term again.
    expect(stdout).toMatch(
      /(r\d) sends r\d "vote", data (\{"term":\d+\})[^]*\1 starts generation \d; it has persisted \2[^]*\1 sends r\d "vote", data \2/,
    );
  });
});
