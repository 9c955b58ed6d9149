/** Tests `hearsay sim` with the systems that run on simulated hosts. */
import { expect, test } from "vitest";

import type { Rule } from "../../../lib/faults/plan.ts";
import { hearsay } from "../../support/hearsay.ts";
import { enterTempDirectory, planFile, sim } from "./fixture.ts";
import { cases, IS_LONG } from "../../support/runs.ts";

const VOLATILE_COUNTER = {
  simulator: new URL("../../lab/simulator/deployment/volatile_counter.ts", import.meta.url),
};

function traceHashOf({ stdout }: { readonly stdout: string }): string {
  return /"traceHash":"(\w{16})"/.exec(stdout)![1]!;
}

test.runIf(IS_LONG).each(["mesh", "chat"])(
  "%s has the same trace across processes, worker counts and recording",
  async (system) => {
    const out = `${enterTempDirectory()}/failure.json`;
    const args = [
      "--system",
      system,
      "--swarm",
      "--robots",
      "3",
      "--fault-duration",
      "8s",
      "--json",
    ];
    const sweep = [...args, "--no-shrink", "--out", out, "--seeds"];
    const all = traceHashOf(await sim([...sweep, "1..3", "--jobs", "1"]));
    expect(traceHashOf(await hearsay(["sim", ...sweep, "1..3", "--jobs", "2"]))).toBe(all);
    const second = traceHashOf(await sim([...sweep, "2..2"]));
    expect(traceHashOf(await sim([...args, "--seed", "2", "--trace"]))).toBe(second);
    expect(traceHashOf(await sim([...sweep, "3..3"]))).not.toBe(second);
  },
);

test("the mesh has the same trace in a sweep of another process and in a recording", async () => {
  const args = ["--system", "mesh", "--swarm", "--robots", "2", "--fault-duration", "2s", "--json"];
  const swept = await hearsay(["sim", ...args, "--seeds", "2..2"], { cwd: enterTempDirectory() });
  expect(traceHashOf(await sim([...args, "--seed", "2", "--trace"]))).toBe(traceHashOf(swept));
});

test("shrinks a failing deployment to the steps that matter and replays it", async () => {
  enterTempDirectory();
  const found = await sim(
    ["--system", "mesh", "--swarm", "--seeds", "1..9", "--out", "failure.json"],
    VOLATILE_COUNTER,
  );
  expect(found.code).toBe(1);
  expect(found.stdout).toContain("1 node, 3 steps, 0 rules: durable");
  const replayed = await sim(["--replay", "failure.json"], VOLATILE_COUNTER);
  expect(replayed.stdout).toMatch(/r\d+ increments/);
  expect(replayed.stdout).toContain("trace matches the recording");
});

const HOST_RULES: Rule[] = [
  { kind: "crash", everyMs: 1000, downMs: 100 },
  { kind: "crash-amnesia", everyMs: 1500, downMs: 100 },
  { kind: "crash-loop", times: 2, downMs: 50, afterMs: 1000 },
  { kind: "power-cut", everyMs: 1500, downMs: 100 },
  { kind: "pause", everyMs: 700, forMs: 100 },
  { kind: "clock-skew", skewMs: 5000, robots: ["r1"] },
  { kind: "clock-jump", everyMs: 1000, jumpMs: 70_000 },
  { kind: "clock-drift", rate: 2, robots: ["r2"] },
  { kind: "clock-freeze", everyMs: 1000, forMs: 500 },
];

test.each(cases(["chat"], ["mesh"]))("%s runs crash, pause and clock rules", async (system) => {
  const args = ["--system", system, "--robots", "3", "--fault-duration", "4s", "--trace"];
  const { code, stdout } = await sim([...args, "--faults", planFile({ rules: HOST_RULES })]);
  for (const effect of [
    "loses its directory",
    "power-cut",
    " pauses",
    "r1 has a clock skew of 5000 ms",
  ])
    expect(stdout).toContain(effect);
  // Exit code 0 also means that every rule fired.
  expect(code).toBe(0);
});

test("keeps a crash rule that causes a failure, and replays it", async () => {
  enterTempDirectory();
  const faults = planFile({ rules: [{ kind: "crash", everyMs: 500, downMs: 10 }] });
  const args = ["--system", "mesh", "--robots", "1", "--fault-duration", "3s", "--faults", faults];
  // With this seed, no step of the deployment restarts the node.
  const found = await sim([...args, "--seed", "4", "--out", "failure.json"], VOLATILE_COUNTER);
  expect(found.stdout).toContain("1 node, 2 steps, 1 rule: durable");
  const replayed = await sim(["--replay", "failure.json"], VOLATILE_COUNTER);
  expect(replayed.stdout).toContain("trace matches the recording");
  expect(replayed.code).toBe(1);
});

test("stops at --duration and totals the counters of the finished seeds", async () => {
  enterTempDirectory();
  const args = ["--system", "mesh", "--robots", "40", "--seeds", "1..1000000000", "--jobs", "1"];
  const { stdout, stderr } = await sim(
    [...args, "--duration", "1s", "--no-shrink", "--json"],
    VOLATILE_COUNTER,
  );
  const report = JSON.parse(stdout) as { readonly seedsDone: number };
  expect(report).toMatchObject({
    complete: false,
    counters: { "seeds with 20 or more nodes": report.seedsDone },
  });
  expect(stderr).toContain(`reached --duration before seed ${report.seedsDone + 1}`);
});

test.each<[string[], Rule[], string]>([
  [["--gossip-interval", "50ms"], [], "cannot use --gossip-interval with --system mesh"],
  [["--robots", "201"], [], "the limit is 200"],
  [["--duration", "5s"], [], "cannot use --duration without --seeds"],
  [["--trace", "--no-shrink"], [], "cannot use --no-shrink with --trace"],
  [[], [{ kind: "tick-loss", rate: 1 }], "only partition, crash, pause and clock rules"],
  [[], [{ kind: "loss", rate: 1, carrying: "update" }], 'without "carrying"'],
  [[], [{ kind: "mute", robots: ["r2"] }], "set the cluster size with --robots"],
])("rejects the options %j with the rules %j", async (args, rules, message) => {
  const { code, stderr } = await sim([
    "--system",
    "mesh",
    "--faults",
    planFile({ rules }),
    ...args,
  ]);
  expect(stderr).toContain(message);
  expect(code).toBe(2);
});
