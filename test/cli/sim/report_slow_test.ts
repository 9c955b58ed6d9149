import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";

import { enterTempDirectory, fake, scriptFlags, sim } from "./fixture.ts";

test.for([
  { part: "measurements", options: "--protocol flood" },
  { part: "deliveries", options: "--protocol flood --publish-every 100ms" },
  { part: "observation", options: "--protocol push-sum" },
])("a sweep without a finished run has only $part, which is null", async ({ part, options }) => {
  enterTempDirectory();
  const args = [...`${options} --jobs 1 --json`.split(" "), ...scriptFlags({ throwAt: 1 })];
  const { measurements, deliveries, observation } = JSON.parse((await sim(args, fake)).stdout);
  expect({ measurements, deliveries, observation }).toEqual({ [part]: null });
});

test.for([
  ["--protocol show.js", 1],
  ["--report run.html", 2],
  ["--report run.html --protocol rumor", 2],
  ["--report run.html --protocol plain.js", 2],
  ["--report run.html --protocol show.js", 2],
  // Only the first run keeps the robots of a cluster of this size in tables.
  ["--report run.html --protocol show.js --robots 1000", 2],
] as const)("sim %s simulates %i times", async ([options, count]) => {
  enterTempDirectory();
  const code = `export default {
    parameters: { rounds: 2 },
    observe: () => (reports) => ({ up: reports.size }),
    start: (robot) => ({
      onTick: () => robot.send(robot.randomNeighbors(1)[0], "ping"),
      report: () => 1,
      show: undefined,
    }),
  };`;
  writeFileSync("plain.js", code);
  writeFileSync("show.js", code.replace("undefined", "() => ({ value: robot.id })"));
  const simulator = new URL("counting_simulator.ts", import.meta.url);
  expect(await sim(options.split(" "), { simulator })).toMatchObject({ code: 0 });
  expect(readFileSync("runs.log", "utf8")).toBe("run\n".repeat(count));
});

test("a plain summary has at most nine lines, and its next steps work", async () => {
  enterTempDirectory();
  let args: string[] = [];
  const summaries: string[][] = [];
  for (let step = 0; step < 4; step++) {
    const { code, stdout } = await sim(args);
    const lines = stdout.trimEnd().split("\n");
    expect(code).toBe(0);
    expect(lines.length).toBeLessThanOrEqual(9);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    summaries.push(lines);
    args = /^next .*hearsay(?: --)? sim (.*)/.exec(lines.at(-1)!)![1]!.split(" ");
  }
  const [plain, reported, sweep, firstSeed] = summaries;
  expect(reported!.at(-2)).toBe("report      run.html");
  expect(readFileSync("run.html", "utf8")).toContain(`>${plain![0]}</h1>`);
  expect(sweep![0]).toMatch(/^All 10 robots reconstructed the secret after .* on average$/);
  expect(firstSeed).toEqual(reported);
});

test("the next step repeats a range of durations", async () => {
  const { stdout } = await sim("--crash 0.1 --crash-at 0..50ms".split(" "));
  expect(stdout).toMatch(/^next .* --crash-at 0(ms)?\.\.50ms --report run\.html$/m);
});
