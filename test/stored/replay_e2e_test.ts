/**
 * Tests that stored replay files run their scenarios, and say whether the trace is the recorded one.
 * A later simulator may give another trace, so no test requires the stored one.
 */
import { globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, test } from "vitest";

import { readReplay } from "../../cli/shared/read_replay.ts";
import { SCENARIO_REPLAY } from "../../cli/sim/replay_format.ts";
import type { ReplayFormat } from "../../lib/simulation/replay_file.ts";
import { TEST_REPLAY } from "../../workbench/maelstrom/run/case_file.ts";
import { simulate, type SimulationError } from "../../workbench/programs/mod.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { copySamples, parseLines, readText } from "./support.ts";

const OTHER_TRACE = "0123456789abcdef";

const CASE = "store/broadcast/20270108T091926.278Z-7/case.json";

/** Replaces the trace in the copy of a replay file. */
function record(path: string, trace: string): void {
  writeFileSync(path, readText(path).replace(/(?<="trace": ")\w+/, trace));
}

/** Checks that a text names both traces, and the release that may explain the difference. */
function expectDifference(text: string, trace: string): void {
  const words = text.replaceAll(/\s+/g, " ");
  for (const part of ["differs", trace, OTHER_TRACE, "0.1.0"]) expect(words).toContain(part);
}

describe.for([
  {
    kind: "robots",
    directory: "replay",
    file: "robots.json",
    command: "sim",
    format: SCENARIO_REPLAY,
    outcome: { measurements: { survivors: 4 }, violations: [{ checker: "convergence" }] },
  },
  {
    kind: "a program",
    directory: "replay",
    file: "program.json",
    command: "sim",
    format: SCENARIO_REPLAY,
    // The faults that the seed draws would start the server ten times.
    outcome: { violations: [{ what: expect.stringContaining("started 2 times") as unknown }] },
  },
  {
    kind: "a workbench test",
    directory: "workbench",
    file: CASE,
    command: "test",
    format: TEST_REPLAY,
    // The message is lost only if the recorded partition is in place.
    outcome: { "valid?": false, judgement: "compat", workload: { "attempt-count": 1, lost: [0] } },
  },
])("the replay file of $kind", ({ directory, file, command, format, outcome }) => {
  test("runs the recorded scenario, and says whether its trace differs", async () => {
    const cwd = copySamples(`0.1.0/${directory}`);
    const path = join(cwd, file);
    const replay = (...more: string[]) =>
      hearsayInProcess([command, "--replay", file, ...more], { cwd });
    const stored = JSON.parse(readText(path)) as { trace: string };
    expect(readReplay(path, format as ReplayFormat<unknown>)).toMatchObject(stored);

    const { code, stdout } = await replay("--json");
    const end = parseLines(stdout).at(-1)!;
    const trace = (end["traceHash"] ?? end["trace"]) as string;
    expect(end).toMatchObject({ ...outcome, sameTrace: trace === stored.trace });
    expect(code).toBe(1);

    record(path, trace);
    expect((await replay()).stdout).not.toContain("differs");
    record(path, OTHER_TRACE);
    expectDifference((await replay()).stdout, trace);
    expect(parseLines((await replay("--json")).stdout).at(-1)).toMatchObject({ sameTrace: false });
  });
});

test("simulate() replays its own file, and says whether its trace differs", async () => {
  const cwd = copySamples("0.1.0/replay");
  const replay = join(cwd, "simulate.json");
  const module = (await import(pathToFileURL(join(cwd, "program.mjs")).href)) as {
    default: Parameters<typeof simulate>[1];
  };
  const run = (): Promise<SimulationError> =>
    simulate({ replay }, module.default).catch((error: unknown) => error) as never;
  record(replay, OTHER_TRACE);
  const error = await run();
  expect(error).toMatchObject({ code: "ERR_SIMULATION_FAILED", seed: "8" });
  expect(error.message.replaceAll(/\s+/g, " ")).toContain("started 2 times");
  expectDifference(error.message, error.traceHash);
  record(replay, error.traceHash);
  expect((await run()).message).not.toContain("differs");
});

test("the copy that test --replay saves keeps the release that recorded its trace", async () => {
  const cwd = copySamples("0.1.0/workbench");
  await hearsayInProcess(["test", "--replay", CASE], { cwd });
  const cases = globSync("store/broadcast/2*/case.json", { cwd });
  const stored = JSON.parse(readText(cwd, CASE)) as object;
  expect(cases.map((file) => JSON.parse(readText(cwd, file)) as object)).toMatchObject([
    stored,
    stored,
  ]);
});

test("a replay file says that its edge list was shrunk", async () => {
  const cwd = copySamples("0.2.0/replay");
  expect(await hearsayInProcess(["sim", "--replay", "contracted.json"], { cwd })).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("renumbered part of line.txt (2 edges)"),
  });
});
