import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  parseReplay as parse,
  replayText,
  writeReplay,
} from "../../../lib/simulation/replay_file.ts";
import { SCENARIO_REPLAY } from "../../../cli/sim/replay_format.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { swarmScenario } from "../../../lab/simulator/swarm.ts";
import { VERSION } from "../../../lib/platform/version.ts";
import { tempDirectory } from "../../support/hearsay.ts";

const VIOLATION = { checker: "fake", atMs: 1.5, robot: 2, what: "bad" };
const TRACE = "0123456789abcdef";

const SCENARIOS = [
  DEFAULT_SCENARIO,
  { ...DEFAULT_SCENARIO, skippedTicks: [{ robot: 0, tick: 3 }] },
  ...Array.from({ length: 50 }, (_, i) => swarmScenario(DEFAULT_SCENARIO, String(i))),
];

function textOf(scenario: RobotScenario): string {
  return replayText(SCENARIO_REPLAY, { scenario, violation: VIOLATION, trace: TRACE });
}

function parseReplay(text: string) {
  return parse(text, SCENARIO_REPLAY);
}

/**
 * Returns the text of a replay file in which the field at `path` is set to `value`. If `value` is
 * undefined, the field is removed.
 */
function withField(path: string, value: unknown): string {
  const content = JSON.parse(textOf(SCENARIOS[1]!)) as Record<string, unknown>;
  const keys = path.split(".");
  const last = keys.pop()!;
  const target = keys.reduce((each, key) => each[key] as Record<string, unknown>, content);
  if (value === undefined) delete target[last];
  else target[last] = value;
  return JSON.stringify(content);
}

test("round-trips a failing scenario through a replay file", () => {
  for (const scenario of SCENARIOS) {
    expect(parseReplay(textOf(scenario))).toMatchObject({
      ok: true,
      replay: { scenario, violation: VIOLATION, trace: TRACE, hearsay: VERSION },
    });
  }
});

test("writes each skipped tick on its own line", () => {
  expect(textOf(SCENARIOS[1]!)).toContain('\n      {"robot":0,"tick":3}\n');
});

test("writeReplay creates at most one missing parent directory", async () => {
  const directory = tempDirectory();
  const path = join(directory, "runs", "sim.json");
  await writeReplay(path, "text");
  expect(readFileSync(path, "utf8")).toBe("text");
  await expect(writeReplay(join(directory, "a", "b", "sim.json"), "text")).rejects.toThrow(
    /^cannot write the replay file .*ENOENT/,
  );
});

test.for([
  ["version", 3, "version must be 2, got 3"],
  ["trace", "xyz", 'trace must be 16 hexadecimal digits, got "xyz"'],
  ["violation", undefined, "violation must be an object, got undefined"],
  ["more", 1, 'the file must not have the field "more"'],
  ["scenario.robots", 0, "scenario.robots must be an integer from 1 to 10000000, got 0"],
  ["scenario.copies", 11, "scenario.copies must be at most the number of robots, got 11"],
  ["scenario.protocol", undefined, "scenario.protocol must be an object, got undefined"],
  ["scenario", 7, "scenario must be an object, got 7"],
  ["scenario.system", "x", 'scenario.system must be secret or program, got "x"'],
  ["scenario.system", "program", 'scenario must not have the field "robots"'],
  ["scenario.seed", 7, "scenario.seed must be a string, got 7"],
  ["scenario.latencyMs", 0, /^scenario.latencyMs must be a number from 0.001 to \d+, got 0$/],
  ["scenario.synchronous", "no", 'scenario.synchronous must be true or false, got "no"'],
  ["scenario.skippedTicks.0.robot", -1, /^scenario.skippedTicks\[0\].robot must be an integer/],
  ["scenario.plan", 7, "scenario.plan must be an object with rules, got 7"],
  [
    "scenario.plan.rules",
    [{ kind: "boom" }],
    /^scenario.plan.rules\[0\].kind must be one of loss, /,
  ],
] as const)("returns a one-line error if the %s field is invalid", ([path, value, problem]) => {
  const parsed = parseReplay(withField(path, value));
  expect(parsed).toEqual({
    ok: false,
    problem: typeof problem === "string" ? problem : expect.stringMatching(problem),
  });
  expect(JSON.stringify(parsed)).not.toContain("\\n");
});

test.for([
  ["", /^invalid JSON: /],
  ["[1]", /^the file must be an object, got \[1\]$/],
  ["null", /^the file must be an object, got null$/],
] as const)('rejects "%s", which is not a JSON object', ([text, problem]) => {
  expect(parseReplay(text)).toEqual({ ok: false, problem: expect.stringMatching(problem) });
});
