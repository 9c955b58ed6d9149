/**
 * Tests the output of `hearsay sim`, including the replay file that it saves when a simulation
 * fails.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { simCommand } from "../../../cli/sim/command.ts";
import { checkRobotSweep, type SimFlags } from "../../../cli/sim/request.ts";
import { parseReplay } from "../../../lib/simulation/replay_file.ts";
import { SCENARIO_REPLAY } from "../../../cli/sim/replay_format.ts";
import { DEFAULT_SCENARIO } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { fake, enterTempDirectory, planFile, scriptFlags, sim } from "./fixture.ts";

describe("hearsay sim with one seed", () => {
  test("prints the outcome of the simulation for the given seed", async () => {
    const { code, stdout, stderr } = await sim(["--seed", "7", "--robots", "5", "--words", "8"]);
    const outcome = simulate({
      ...DEFAULT_SCENARIO,
      seed: "7",
      robots: 5,
      words: 8,
      network: { latency: { minMs: 1, maxMs: 10 } },
      convergenceRoundsMax: 100,
    });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(stdout).toContain(`secret after ${outcome.rounds!.toFixed(2)} rounds (`);
    expect(stdout).toContain(`simulated   seed 7, 5 robots, 8 words, trace ${outcome.traceHash}\n`);
    expect(stdout).toContain(", no faults\n");
    expect(stdout).toContain("violations  none\n");
  });

  test("reports fault counts and warns about faults that never fired", async () => {
    const rules = [
      { kind: "loss", rate: 0.5 },
      { kind: "loss", rate: 0 },
    ] as const;
    const { code, stdout, stderr } = await sim(["--faults", planFile({ rules })]);
    expect(code).toBe(3);
    expect(stdout).toMatch(/faults {6}drop 50% of messages: fired \d+ times\n/);
    expect(stdout).toMatch(/drop 0% of messages: never fired\n/);
    expect(stdout).toMatch(/^Inconclusive: a requested fault never fired: drop 0% of messages\n/);
    expect(stderr).toBe("");
  });

  test("--trace prints every step as text or JSON lines without changing the trace hash", async () => {
    const args = ["--robots", "3", "--words", "4", "--loss", "0.3"];
    const { traceHash } = JSON.parse((await sim([...args, "--json"])).stdout) as {
      traceHash: string;
    };
    const { code, stdout } = await sim([...args, "--trace"]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^ +0\.000 ms {2}r1 starts generation 1 and knows /);
    expect(stdout).toMatch(/is dropped: rule 1, drop 30% of messages\n/);
    expect(stdout.endsWith(`\ntrace ${traceHash}\n`)).toBe(true);
    const lines = (await sim([...args, "--trace", "--json"])).stdout.trimEnd().split("\n");
    const steps = lines.map((line) => JSON.parse(line) as { kind: string });
    expect(steps[0]).toMatchObject({
      kind: "generation-started",
      robot: "r1",
      generation: 1,
      atMs: 0,
    });
    expect(steps.at(-1)).toMatchObject({
      kind: "end",
      ending: { kind: "won" },
      traceHash,
      violations: [],
    });
  });
});

describe("hearsay sim --seeds", () => {
  test("--json prints the same result regardless of the number of worker threads", async () => {
    const args = ["--seeds", "1..60", "--loss", "0.5", "--truncate", "0.1", "--json"];
    const results = [];
    for (const jobs of ["1", "2"]) {
      const { code, stdout, stderr } = await sim([...args, "--jobs", jobs], fake);
      expect(code).toBe(3);
      expect(stderr).toMatch(
        /^hearsay: inconclusive: a requested fault never fired: truncate 10% .*\n$/,
      );
      results.push(JSON.parse(stdout) as Record<string, unknown>);
    }
    expect(results[0]).toMatchObject({
      system: "secret",
      robots: 10,
      words: 1,
      seeds: "1..60",
      seedsDone: 60,
      complete: true,
      traceHash: expect.stringMatching(/^[0-9a-f]{16}$/) as string,
      seedsPerSec: expect.any(Number) as number,
      eventsPerSec: expect.any(Number) as number,
      events: 60 + 6 * 45,
      roundsMedian: 3,
      roundsP99: 6,
      roundsMax: 6,
      ending: null,
      endings: { won: 60 },
      messages: { sent: 180 },
      payloadMessages: 120,
      faultsFired: { loss: 60, truncate: 0 },
      neverFired: ["truncate 10% of messages"],
      quiescence: { done: 600, early: 30 },
      failures: 0,
      violations: [],
    });
    expect(results[0]).not.toHaveProperty("replay");
    expect(withoutTimes(results[1]!)).toEqual(withoutTimes(results[0]!));
  });

  test("--swarm prints a table of fault kinds above the summary", async () => {
    const { stdout, stderr, code } = await sim(["--seeds", "1..100", "--swarm"], fake);
    expect(code).toBe(0);
    expect(stdout).toMatch(
      /^simulated {3}100 of 100 seeds \(1\.\.100\), 10 robots, 64 words, trace /m,
    );
    expect(stdout).toMatch(/^.+\nfaults {6}kind +seeds +fired\n/);
    expect(stdout).toMatch(/^ {12}loss +\d+ +\d+\n/m);
    expect(stdout).toMatch(/^note +these faults never fired: [a-z, -]+$/m);
    expect(stderr).toBe("");
  });
});

describe("hearsay sim failures", () => {
  test("saves a minimized failing scenario and prints the replay command", async () => {
    const directory = enterTempDirectory();
    const failing = scriptFlags({ failing: [9, 5], failingRobots: 3 });
    const { code, stdout } = await sim(["--seeds", "1..20", ...failing], fake);
    expect(code).toBe(1);
    expect(stdout).toContain(
      "violations  in 2 runs\n            seed 5: fake at 2 ms, r2: bad\n            seed 9: fake at 2 ms, r2: bad\n",
    );
    expect(stdout).toContain(
      "smallest    3 robots, 1 word, 0 fault rules, 3 ticks skipped: fake at 2 ms, r2: bad\n",
    );
    const [, path] = /^replay: hearsay sim --replay (\S+)$/m.exec(stdout)!;
    expect(path).toBe("runs/sim-5.json");
    const parsed = parseReplay(readFileSync(join(directory, path!), "utf8"), SCENARIO_REPLAY);
    expect(parsed).toMatchObject({
      ok: true,
      replay: {
        scenario: { seed: "5", robots: 3, words: 1, copies: 1, faultsMs: 0, plan: { rules: [] } },
        violation: { checker: "fake", atMs: 2, robot: 1, what: "bad" },
      },
    });
    const again = await sim(["--replay", path!], fake);
    expect(again.code).toBe(1);
    expect(again.stdout).toMatch(
      /^seed 5: 3 robots, 1 word, 0 fault rules, 3 ticks skipped; latency /,
    );
    expect(again.stdout).toContain("2.000 ms  VIOLATION at r2: fake: bad\n");
    expect(again.stdout).toMatch(
      /^trace matches the recording: [0-9a-f]{16}\nviolation reproduced: fake at 2 ms, r2: bad\n$/m,
    );
  });

  test("with --json, prints the replay path to stdout and the replay command to stderr", async () => {
    enterTempDirectory();
    const out = "found.json";
    const args = ["--seed", "5", ...scriptFlags({ failing: [5] }), "--json", "--save-failure", out];
    const { code, stdout, stderr } = await sim(args, fake);
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({
      failures: 1,
      violations: [{ seed: "5", checker: "fake", atMs: 2, robot: 1, what: "bad" }],
      replay: out,
    });
    expect(stderr).toContain(`replay: hearsay sim --replay ${out}\n`);
    expect(existsSync(out)).toBe(true);
  });

  test("--no-shrink saves the original scenario", async () => {
    enterTempDirectory();
    const args = [
      "--seeds",
      "5",
      ...scriptFlags({ failing: [5] }),
      "--words=64",
      "--no-shrink",
      "--save-failure",
      "a.json",
    ];
    const { code } = await sim(args, fake);
    expect(code).toBe(1);
    expect(parseReplay(readFileSync("a.json", "utf8"), SCENARIO_REPLAY)).toMatchObject({
      replay: { scenario: { robots: 10, words: 64, plan: { rules: [{ kind: "loss" }] } } },
    });
  });

  test("names the replay file after the seed's hash if the seed contains unsafe characters", async () => {
    enterTempDirectory();
    const { stdout } = await sim(["--seed", "5 ../x", ...scriptFlags({ failing: [5] })], fake);
    expect(stdout).toMatch(/^replay: hearsay sim --replay runs\/sim-[0-9a-f]{16}\.json$/m);
  });

  test("prints a one-line error with the affected seeds when a worker thread crashes", async () => {
    const args = ["--seeds", "1..8", "--jobs", "1", ...scriptFlags({ dieAt: 7 })];
    const { code, stdout, stderr } = await sim(args, fake);
    expect(code).toBe(1);
    expect(stdout).toMatch(/^simulated {3}6 of 8 seeds/m);
    expect(stderr).toContain(
      "hearsay: the worker for seeds 7..8 crashed at seed 7: worker exited\n",
    );
  });
});

describe("hearsay sim settings", () => {
  test("ends the faults at --fault-duration", async () => {
    expect(await faultEndMs("--loss", "0.1", "--fault-duration", "70ms")).toBe(70);
  });

  test.for([
    [8, 1e12, 8],
    [8, 3 * 222_400_000, 3],
    [2, 3 * 222_400_000, 2],
    [8, 222_400_000, 1],
  ] as const)(
    "given --jobs %i and %i bytes of memory, the thread count is %i",
    ([jobs, memoryBytes, expected]) => {
      const flags = { ...FLAGS, jobs, seeds: 10 };
      const simulation = checkRobotSweep(simCommand(), flags, { memoryBytes });
      expect(simulation.jobs).toBe(expected);
    },
  );
});

/** Flags as parsed by commander. */
const FLAGS: SimFlags = {
  robots: 100_000,
  words: 64,
  seed: "1",
  exchange: "pull",
  fanout: 1,
  gossipMs: 100,
  quietMs: 300,
  inboxMax: 1024,
  shrink: true,
};

/**
 * Runs a small simulation with the given flags and returns the time at which fault injection stops.
 */
async function faultEndMs(...args: string[]): Promise<number> {
  const { stdout } = await sim(["--robots", "2", "--words", "1", "--trace", "--json", ...args]);
  const steps = stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { kind: string; atMs: number });
  return steps.find(({ kind }) => kind === "healed")!.atMs;
}

/** Returns a copy of `result` with its machine-dependent timing fields set to zero. */
function withoutTimes(result: Record<string, unknown>): Record<string, unknown> {
  return { ...result, wallMs: 0, seedsPerSec: 0, eventsPerSec: 0 };
}

test("the default time limit outlasts a long delay of the start", async () => {
  const plan = JSON.stringify({ rules: [{ kind: "late-start", delayMs: 590_000 }] });
  expect(await sim(["--faults", plan])).toMatchObject({ code: 0 });
});
