/** Tests `hearsay sim --replay`. */
import { describe, expect, test } from "vitest";
import { replayText } from "../../../lib/simulation/replay_file.ts";
import { SCENARIO_REPLAY } from "../../../cli/sim/replay_format.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { writeTempFile, sim } from "./fixture.ts";

describe("--replay", () => {
  const scenario = { ...DEFAULT_SCENARIO, robots: 3, words: 4, convergenceRoundsMax: 60 };
  const violation = { checker: "fake", atMs: 2, robot: 1, what: "bad" };

  test("reports a trace mismatch and exits 0 if the violation is not reproduced", async () => {
    const path = writeTempFile(
      replayText(SCENARIO_REPLAY, { scenario, violation, trace: "0123456789abcdef" }),
    );
    const { code, stdout } = await sim(["--replay", path]);
    expect(code).toBe(0);
    expect(stdout).toMatch(
      /^trace differs from the recording: [0-9a-f]{16} instead of 0123456789abcdef \(the code has changed\)$/m,
    );
    expect(stdout).toMatch(
      /^violation not reproduced: the recording had fake at 2 ms, r2: bad\nPassed with no violation.$/m,
    );
  });

  test("recognizes a recorded violation whose message has since been reworded", async () => {
    const failing = { ...scenario, robots: 50, words: 50, convergenceRoundsMax: 1 };
    const { traceHash: trace, violations } = simulate(failing);
    const recorded = {
      scenario: failing,
      violation: { ...violations[0]!, what: "old text" },
      trace,
    };
    const { stdout } = await sim([
      "--replay",
      writeTempFile(replayText(SCENARIO_REPLAY, recorded)),
    ]);
    expect(stdout).toMatch(/^violation reproduced: /m);
  });

  test("names the robots in JSON steps as the IDs of messages do", async () => {
    const path = writeTempFile(
      replayText(SCENARIO_REPLAY, { scenario, violation, trace: "0".repeat(16) }),
    );
    const { stdout } = await sim(["--replay", path, "--json"]);
    const steps = stdout
      .split("\n")
      .slice(0, -2)
      .map((line) => JSON.parse(line) as Record<string, string>);
    const names = Array.from({ length: scenario.robots }, (_, i) => `r${i + 1}`);
    for (const key of ["robot", "peer"])
      expect(new Set(steps.flatMap((step) => step[key] ?? []))).toEqual(new Set(names));
    for (const { kind, robot, messageId } of steps)
      if (kind === "sent") expect(messageId).toMatch(new RegExp(`^${robot}-`));
  });

  test("prints JSON lines with --json", async () => {
    const { traceHash } = simulate(scenario);
    const path = writeTempFile(
      replayText(SCENARIO_REPLAY, { scenario, violation, trace: traceHash }),
    );
    const { stdout } = await sim(["--replay", path, "--json"]);
    const last = stdout.trimEnd().split("\n").at(-1)!;
    expect(JSON.parse(last)).toEqual({
      kind: "end",
      status: "passed",
      answer: expect.stringMatching(/^All 3 robots reconstructed/),
      caveats: [],
      ...simulate(scenario).result,
      traceHash,
      sameTrace: true,
      sameViolation: false,
      violations: [],
    });
  });

  test.for([
    ["{", /file.json: invalid JSON/],
    ["{}", /file.json: version must be 2/],
    [
      `{"version":2,"kind":"test"}`,
      /file.json: this file must be opened with hearsay test --replay$/m,
    ],
  ] as const)("rejects the invalid replay file %s", async ([content, problem]) => {
    const { code, stdout, stderr } = await sim(["--replay", writeTempFile(content)]);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(problem);
  });
});

test.for([
  [{ skippedTicks: [{ robot: 99, tick: 0 }] }, /unknown robot r100, expected r1 to r10$/],
  [{ plan: { rules: [{ kind: "mute", robots: ["r99"] }] } }, /unknown robot r99/],
  [{ robots: 1_000_000 }, /about 2.2 GB of memory is needed, but only 1.0 GB is available/],
] as const)(
  "rejects a replay file with invalid scenario settings: %j",
  async ([changed, problem]) => {
    const scenario = { ...DEFAULT_SCENARIO, ...changed } as RobotScenario;
    const violation = { checker: "fake", atMs: 2, robot: 1, what: "bad" };
    const path = writeTempFile(
      replayText(SCENARIO_REPLAY, { scenario, violation, trace: "0123456789abcdef" }),
    );
    const { code, stdout, stderr } = await sim(["--replay", path], { memoryBytes: 1e9 });
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr.trimEnd()).toMatch(problem);
  },
);
