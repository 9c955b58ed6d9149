/**
 * Runs the shipped `hearsay run` under seeded faults, and checks that the simulation finds injected bugs.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { EARLY_CRASHES_MAX } from "../../../coordinator/policy/restart_policy.ts";
import { simulate, type SimulationError } from "../../../workbench/programs/mod.ts";
import type { RunResult } from "../../../results/run_result.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { writeProgram } from "../../workbench/programs/programs.ts";
import { REQUIRES_SIM_REDIS } from "../../support/requirements.ts";
import { byTier, FIRST_SEED, LONG, NIGHTLY, runs } from "../../support/runs.ts";
import { applyEdit } from "../mutants/mutant.ts";
import { installJob } from "./installation.ts";
import { jobTest } from "./job.ts";
import type { MachineReport } from "./machine_program.ts";
import { JOB_MUTANTS } from "./mutants.ts";
import { drawFrozenStream, drawObserved, drawSlowStart, type Focus, REDIS } from "./scenario.ts";
import { winnerOf } from "../../support/winner.ts";

const MUTANT_SEEDS_MAX = 300;

/** A seed needs a few seconds of a core, which it shares with the other test files. */
const MUTANT_OPTIONS = { timeout: MUTANT_SEEDS_MAX * 10_000 };

/** Performs `hearsay run` with faults in virtual time, and returns its result. */
async function runWithFault(options: string, ...rules: Rule[]): Promise<RunResult> {
  const directory = await installJob();
  const faults = JSON.stringify({ rules });
  const command = `run --redis redis://redis --seed 1 --json --faults ${faults} ${options}`;
  // With jitter, any additional Redis command would change the measured times.
  const network = { latencyMs: 5, latencyJitterMs: 0 };
  const {
    runs: [run],
  } = await simulate(network, async (sim) => {
    const lines: string[] = [];
    await sim.redis("redis");
    await sim.host("a", "./machine_program.ts", {
      args: [join(directory, "bin/hearsay.mjs"), ...command.split(" ")],
      readOnly: [directory],
      onOutput: (line) => void lines.push(line),
    });
    while (!lines.at(-1)!.includes("command-exited")) await sim.sleep(1000);
    return JSON.parse(lines.find((line) => line.startsWith('{"status"'))!) as RunResult;
  });
  return run!.result;
}

/** Returns the latencies of a stream with six deliveries in ascending order, in tenths of a second. */
function latenciesOf({ deliveries }: RunResult): number[] {
  return [1, 2, 3, 4, 5, 6].map((rank) =>
    Math.round(deliveries!.coverageMs[Math.floor((100 * rank) / 6) - 1]! / 100),
  );
}

describe("the default timeout", REQUIRES_SIM_REDIS, () => {
  const options = "--robots 2 --gossip-interval 500ms";
  const partition = { kind: "partition", groups: [["r1"]] } as const;

  for (const [rules, tier] of byTier<Rule>(
    [{ ...partition, untilMs: 75_000 }],
    [
      { kind: "late-start", delayMs: 75_000, robots: ["r1"] },
      { kind: "power-cut", everyMs: 100, untilMs: 100, downMs: 75_000 },
      { kind: "delay", delayMs: 40_000 },
      { kind: "claim-delay", delayMs: 75_000 },
    ],
  ))
    test.for(rules)("outlasts a long $kind", tier, async (rule) => {
      const { ending, elapsedMs } = await runWithFault(options, rule);
      expect(winnerOf({ ending })).not.toBeNull();
      expect(elapsedMs).toBeGreaterThan(70_000);
    });

  test("ends a run whose fault has no end", LONG, async () => {
    const { ending, elapsedMs } = await runWithFault(options, partition);
    expect(winnerOf({ ending })).toBeNull();
    expect(elapsedMs).toBeLessThan(62_000);
  });

  test("is the only timeout that waits for a fault", LONG, async () => {
    const rule = { ...partition, untilMs: 10_000 };
    expect(await runWithFault(`${options} --timeout 5s`, rule)).toMatchObject({
      ending: { kind: "timed-out" },
    });
  });
});

describe("an observed run", REQUIRES_SIM_REDIS, () => {
  test("outlasts the usual timeout, even between two observations", LONG, async () => {
    const { ending, observation } = await runWithFault(
      "--robots 2 --gossip-interval 10s --protocol cyclon:rounds=9:observeEvery=8",
    );
    expect(ending.kind).toBe("measured");
    expect(observation!.curve.map(({ round }) => round)).toEqual([0, 8, 9]);
  });

  test.for([1, 4])(
    "counts a slow robot as up, but not a late, killed or crashed one, in groups of %i",
    async (size) => {
      const { observation, overload } = await runWithFault(
        `--robots 4 --robots-per-process ${size} --gossip-interval 1s --protocol cyclon:rounds=8`,
        { kind: "late-start", robots: ["r1"], delayMs: 1500 },
        { kind: "slow", robots: ["r2"], delayMs: 5000 },
        { kind: "power-cut", robots: ["r3"], everyMs: 2500, untilMs: 2500, downMs: 2000 },
        { kind: "crash-stop", robots: ["r4"], afterMs: 7000 },
      );
      const { curve } = observation!;
      expect(curve.map(({ robotsUp }) => robotsUp).join("")).toBe("334334433");
      expect(curve.filter(({ missingReports }) => missingReports > 0)).toEqual([]);
      expect(overload).toContain("could not keep up");
    },
  );

  test.for([
    ["coordinator", "host", /run-overdue/],
    ["host", "coordinator", /inconclusive: timed out .* no robot to observe/],
  ] as const)("ends if its %s is gone for good", LONG, async ([victim, survivor, message]) => {
    const directory = await installJob();
    const commands = {
      coordinator:
        "run --run job --robots 2 --hosted 0 --protocol cyclon:rounds=20 --gossip-interval 1s",
      host: "host job --wait 1m",
    };
    await simulate({ shrink: false, out: false }, async (sim) => {
      let output = "";
      await sim.redis("redis");
      for (const [name, command] of Object.entries(commands))
        await sim.host(name, "./machine_program.ts", {
          args: [
            join(directory, "bin/hearsay.mjs"),
            ...command.split(" "),
            "--redis=redis://redis",
          ],
          readOnly: [directory],
          onOutput: (line) => void (output += `${line}\n`),
        });
      await sim.sleep(5000);
      sim.powerCut(victim);
      await sim.sleep(100_000);
      assert.match(output, message);
      assert.equal(sim.processes(survivor).length, 1);
    });
  });
});

describe("a stream of words", REQUIRES_SIM_REDIS, () => {
  test("marks the reports of a robot that is frozen throughout", LONG, async () => {
    const options = { seeds: 6, shrink: false, out: false } as const;
    const result = await simulate(options, jobTest(await installJob(), drawFrozenStream));
    expect(result.runs).toHaveLength(options.seeds);
  });

  // r1 publishes at 2, 4 and 6 s. Each word takes 500 ms to r2, and another 500 ms to r3.
  const options =
    "--robots 3 --topology line --sources r1 --protocol flood --words 3 --latency 500ms --gossip-interval 1s --publish-every 2s --warm-up 2s";
  // The coordinator injects this fault on its next tick, and the robot is back at 4.8 s.
  const cut = { robots: ["r1"], afterMs: 3000, everyMs: 10, untilMs: 3010, downMs: 1700 };
  // The seed starts this pause at 2.8 s.
  const pause = { robots: ["r1"], everyMs: 3000, untilMs: 3000, forMs: 1700 };

  test.for<[string, number, Rule[], number[]]>([
    ["is up", 1, [], [5, 5, 5, 10, 10, 10]],
    ["is late", 1, [{ kind: "late-start", robots: ["r1"], delayMs: 3000 }], [5, 5, 10, 10, 15, 20]],
    ["is paused", 3, [{ kind: "pause", ...pause }], [5, 5, 10, 10, 10, 15]],
    ["is down", 3, [{ kind: "power-cut", ...cut }], [5, 5, 10, 10, 13, 18]],
  ])(
    "counts from the due time if the publisher %s, in groups of %i",
    async ([, size, rules, latencies]) => {
      const result = await runWithFault(`${options} --robots-per-process ${size}`, ...rules);
      expect(result).toMatchObject({ messages: { sent: 6 }, deliveries: { duplicates: 0 } });
      expect(latenciesOf(result)).toEqual(latencies);
    },
  );

  test("ignores what happens after the cool-down", async () => {
    expect(await runWithFault(`${options} --cool-down 480ms`)).toMatchObject({
      messages: { sent: 5, delivered: 4 },
      deliveries: { count: 4, p99Ms: null },
    });
  });

  test("outlasts the usual timeout during its warm-up and its cool-down", LONG, async () => {
    const long = `${options} --gossip-interval 10s --warm-up 100s --cool-down 100s`;
    expect(await runWithFault(long)).toMatchObject({ deliveries: { count: 6 } });
  });

  test.for([
    ["coordinator", /"count":6,.*"deliveriesNote":null/],
    ["redis", /"count":6,.*"deliveriesNote":null.*"attempts":2/],
    ["host", /"deliveriesNote":"the figures lack whatever r1, r2, r3 did/],
  ] as const)("is measured although its %s loses power", LONG, async ([victim, expected]) => {
    const directory = await installJob();
    const commands = {
      coordinator: `run --run job --hosted 0 --wait 1m --json ${options}`,
      host: "host job --hosted 3 --wait 1m",
    };
    await simulate({ shrink: false, out: false }, async (sim) => {
      let output = "";
      await sim.redis("redis");
      for (const [name, command] of Object.entries(commands))
        await sim.host(name, "./machine_program.ts", {
          args: [
            join(directory, "bin/hearsay.mjs"),
            ...command.split(" "),
            "--redis=redis://redis",
          ],
          readOnly: [directory],
          onOutput: (line) => void (output += `${line}\n`),
        });
      await sim.sleep(5000);
      sim.powerCut(victim);
      await sim.restart(victim);
      await sim.sleep(40_000);
      assert.match(output, expected);
    });
  });
});

describe("a coordinator that has not read time zero yet", REQUIRES_SIM_REDIS, () => {
  const cases: Record<string, Focus> = {
    "stops the robots of other hosts on Ctrl-C": (random) => ({
      ...drawSlowStart(random, { kind: "ctrl-c", phase: "robot-spawned", delayMs: 0, forMs: 0 }),
      quietMs: 1500,
    }),
    "warns that a restart of Redis has lost it": (random) =>
      drawSlowStart(random, { kind: "restart-redis", phase: "written", delayMs: 0, forMs: 5000 }),
    "does not count jumps of the Redis clock as elapsed time": (random) => ({
      ...drawSlowStart(random, {
        kind: "isolate-coordinator",
        phase: "robot-spawned",
        delayMs: 0,
        forMs: 6000,
      }),
      latenciesMs: {},
      quietMs: 5000,
      faults: { afterMs: 3000, durationMs: 5000, hosts: [REDIS], kinds: ["clock-jump"] },
    }),
  };

  test.for(Object.keys(cases))("%s", LONG, async (name) => {
    const options = { seeds: 6, shrink: false, out: false } as const;
    const result = await simulate(options, jobTest(await installJob(), cases[name]));
    expect(result.runs).toHaveLength(options.seeds);
  });

  test("does not end the run on Ctrl-C once it has been replaced", LONG, async () => {
    const directory = await installJob();
    const run = "run --run job --robots 2 --hosted 1 --seed 1 --quiet-period 40s --timeout 5m";
    const { runs: results } = await simulate({ shrink: false, out: false }, async (sim) => {
      const output: Record<string, string> = {};
      const start = (name: string, command: string) =>
        sim.host(name, "./machine_program.ts", {
          args: [
            join(directory, "bin/hearsay.mjs"),
            ...`${command} --redis redis://redis --log-level debug`.split(" "),
          ],
          readOnly: [directory],
          onOutput: (line) => void (output[name] = `${output[name] ?? ""}${line}\n`),
        });
      const waitFor = async (name: string, text: string): Promise<void> => {
        const hasPrinted = (): boolean => output[name]?.includes(text) ?? false;
        while (!hasPrinted()) await sim.sleep(10);
      };
      await sim.redis("redis");
      await start("host", "host job --wait 1m");
      await start("old", run);
      sim.setLatency(300, "old", "redis");
      await waitFor("host", "robot-spawned");
      const { pid } = sim.processes("old").find(({ argv }) => argv[2] === "run")!;
      sim.kill("old", pid, "SIGSTOP");
      await start("new", run);
      await waitFor("new", "attached to run");
      sim.kill("old", pid, "SIGINT");
      sim.kill("old", pid, "SIGCONT");
      await waitFor("new", "command-exited");
      return output["new"];
    });
    expect(results[0]!.result).toContain('"command-exited","code":0');
  });
});

describe("a whole run", REQUIRES_SIM_REDIS, () => {
  test("keeps its guarantees under seeded faults", async () => {
    const options = { seed: FIRST_SEED, seeds: runs(4, 500) };
    const { faultsFired, counters } = await simulate(options, jobTest(await installJob()));
    expect(faultsFired).not.toEqual({});
    expect(counters).not.toEqual({});
  });

  test("gives a true verdict on a measurement that faults have damaged", async () => {
    const options = { seed: FIRST_SEED, seeds: runs(1, 100) };
    const job = jobTest(await installJob(), (random) => drawObserved(random, "kill-robot"));
    const { counters } = await simulate(options, job);
    expect(counters).toHaveProperty(["inconclusive measurements"]);
  });

  test("restarts a robot that keeps crashing with backoff, gives it up, and says so", async () => {
    const directory = await installJob();
    const {
      runs: [run],
    } = await simulate({}, async (sim) => {
      const startsMs: number[] = [];
      const lines: string[] = [];
      const onOutput = (line: string): void => {
        lines.push(line);
        if (!/"robot-spawned","robot":"r1"/.test(line)) return;
        startsMs.push(sim.nowMs());
        sim.kill("a", (JSON.parse(line) as { pid: number }).pid);
      };
      const command =
        "run --redis redis://redis --robots 2 --copies 1 --gossip-interval 1s --log-level debug";
      await sim.redis("redis");
      await sim.host("a", "./machine_program.ts", {
        args: [join(directory, "bin/hearsay.mjs"), ...command.split(" ")],
        readOnly: [directory],
        onOutput,
      });
      while (!lines.at(-1)!.includes("command-exited")) await sim.sleep(1000);
      assert.match(lines.at(-1)!, /"code":1/);
      assert.match(lines.at(-2)!, /r1 has used up its restarts/);
      return startsMs;
    });
    const startsMs = run!.result;
    expect(startsMs).toHaveLength(EARLY_CRASHES_MAX + 1);
    expect(startsMs.filter((atMs) => atMs < startsMs[0]! + 5000).length).toBeLessThanOrEqual(10);
  });

  test("leaves a robot to its host while outages of Redis recur, each shorter than a lease", async () => {
    const directory = await installJob();
    const commands = {
      coordinator: "run --run job --robots 2 --hosted 0 --loss 0 --quiet-period 1m --timeout 5m",
      near: "host job --wait 1m --hosted 2",
      far: "host job --wait 1m --hosted 2",
    };
    await simulate({ shrink: false, out: false }, async (sim) => {
      let starts = 0;
      await sim.redis("redis");
      for (const [name, command] of Object.entries(commands))
        await sim.host(name, "./machine_program.ts", {
          args: [
            join(directory, "bin/hearsay.mjs"),
            ...`${command} --redis redis://redis --log-level debug`.split(" "),
          ],
          readOnly: [directory],
          onOutput: (line) => void (starts += Number(line.includes("robot-spawned"))),
        });
      await sim.sleep(8000);
      const startsBefore = starts;
      // The time between two outages is too short for a distant host to reconnect.
      sim.partition(["far"]);
      for (let outage = 0; outage < 4; outage++) {
        sim.pause("redis");
        sim.resetConnections("redis");
        await sim.sleep(1200);
        sim.resume("redis");
        await sim.sleep(1000);
      }
      assert.equal(starts, startsBefore, "a robot was taken over during the outages");
      await sim.sleep(5000);
      sim.sometimes("the robot was taken over afterward")(starts === startsBefore + 1);
    });
  });

  test.for([1, 4])(
    "wins with --wait-for-all if crashes follow convergence, in groups of %i",
    async (size) => {
      const { ending, convergedMs, elapsedMs } = await runWithFault(
        `--robots 4 --robots-per-process ${size} --wait-for-all --quiet-period 4s --timeout 10s`,
        { kind: "crash", robots: ["r3", "r4"], afterMs: 2000, everyMs: 200, downMs: 20_000 },
      );
      expect(winnerOf({ ending })).toMatch(/r[12]/);
      expect(elapsedMs).toBeLessThan(convergedMs! + 5000);
    },
  );

  test(
    "does not wait for the restart of a robot that has since crashed for good",
    LONG,
    async () => {
      const result = await runWithFault(
        "--robots 3 --protocol flood --words 2 --wait-for-all --timeout 20s",
        { kind: "power-cut", robots: ["r1"], everyMs: 50, untilMs: 50, downMs: 60_000 },
        { kind: "crash-stop", robots: ["r1"], afterMs: 500 },
      );
      expect(result).toMatchObject({ ending: { kind: "won" }, down: [], restarts: 0 });
    },
  );

  test("makes a result durable that a killed winner has left in the coordinator's directory", async () => {
    const directory = await installJob();
    const path = "/data/runs/job/secret.txt";
    const main = writeProgram({
      "main.mjs": `import fs from "node:fs";
        import "${new URL("machine_program.ts", import.meta.url).href}";
        process.on("SIGUSR2", () => fs.writeFileSync("${path}", "secret", { mode: 0o600 }));`,
    });
    await simulate({ seeds: 2, shrink: false, out: false }, async (sim) => {
      let last = "";
      const common = ["--redis", "redis://redis", "--runs-dir", "runs"];
      const start = (host: string, command: string, onOutput: (line: string) => void) =>
        sim.host(host, main, {
          args: [join(directory, "bin/hearsay.mjs"), ...command.split(" "), ...common],
          readOnly: [directory],
          onOutput,
        });
      await sim.redis("redis");
      await start(
        "a",
        "run --run job --secret secret --show-secret --robots 1 --hosted 0",
        (line) => {
          last = line;
          if (/ seed \w+, /.test(line)) sim.kill("a", sim.processes("a")[0]!.pid, "SIGUSR2");
        },
      );
      await start("b", "host job --wait 1m", () => {});
      while (!last.includes("command-exited")) await sim.sleep(100);
      sim.powerCut("a");
      await sim.restart("a");
      await sim.sleep(1);
      assert.equal((JSON.parse(last) as MachineReport).files[path], "secret");
    });
  });

  test("can still be given each of the bugs", async () => {
    const directory = await installJob();
    for (const edit of JOB_MUTANTS.flatMap(({ edits }) => edits)) {
      const source = readFileSync(join(directory, "dist", edit.file), "utf8");
      expect(() => applyEdit(source, edit)).not.toThrow();
    }
  });

  test.for(JOB_MUTANTS)(
    "fails with the bug $name",
    { ...NIGHTLY, ...MUTANT_OPTIONS },
    async ({ edits, violation, focus }, { signal }) => {
      const options = { seeds: MUTANT_SEEDS_MAX, shrink: false, out: false, signal } as const;
      const failed = simulate(options, jobTest(await installJob(edits), focus));
      const error = (await failed.catch((thrown: unknown) => thrown)) as SimulationError;
      expect(String(error.cause)).toMatch(violation);
      // Without the bug, the same seed passes.
      await simulate({ seed: error.seed }, jobTest(await installJob(), focus));
    },
  );
});
