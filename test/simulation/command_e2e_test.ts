/** Tests `npm run simulate`. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

import type { Rule } from "../../lib/faults/plan.ts";
import { type CommandResult, runInProcess } from "../cli/in_process.ts";
import { enterTempDirectory, planFile, sim } from "../cli/sim/fixture.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { LONG } from "../support/runs.ts";
import { simulateCommand } from "./command.ts";

const VOLATILE_COUNTER = new URL("deployment/volatile_counter.ts", import.meta.url);
const MAIN = join(import.meta.dirname, "main.ts");

function simulate(args: readonly string[], simulator?: URL): Promise<CommandResult> {
  return runInProcess(simulateCommand(simulator), args);
}

/** Runs the script in a process of its own. It rejects unless the exit code is 0. */
function spawnScript(args: readonly string[]) {
  return promisify(execFile)(process.execPath, [MAIN, ...args], { cwd: tempDirectory() });
}

/** Returns the arguments of the command that follows `label` in the output. */
function suggestedArgs(label: string, output: string): string[] {
  return new RegExp(`${label}: npm run simulate -- (.*)`).exec(output)![1]!.split(" ");
}

function traceHashOf({ stdout }: { readonly stdout: string }): string {
  return /"traceHash":"(\w{16})"/.exec(stdout)![1]!;
}

test.each(["mesh", "chat"])(
  "%s has the same trace across processes, worker counts and recording",
  LONG,
  async (system) => {
    const out = `${enterTempDirectory()}/failure.json`;
    const args = [system, "--nodes", "3", "--fault-duration", "8s", "--json"];
    const sweep = [...args, "--no-shrink", "--save-failure", out, "--seeds"];
    const all = traceHashOf(await simulate([...sweep, "1..3", "--jobs", "1"]));
    expect(traceHashOf(await spawnScript([...sweep, "1..3", "--jobs", "2"]))).toBe(all);
    const second = traceHashOf(await simulate([...sweep, "2..2"]));
    expect(traceHashOf(await simulate([...args, "--seed", "2", "--trace"]))).toBe(second);
    expect(traceHashOf(await simulate([...sweep, "3..3"]))).not.toBe(second);
  },
);

test("the mesh has the same trace in a sweep of another process and in a recording", async () => {
  const args = ["mesh", "--nodes", "2", "--fault-duration", "2s", "--json"];
  const swept = await spawnScript([...args, "--seeds", "2..2"]);
  expect(traceHashOf(await simulate([...args, "--seed", "2", "--trace"]))).toBe(traceHashOf(swept));
});

test("shrinks a failing deployment to the steps that matter and replays it", async () => {
  enterTempDirectory();
  const found = await simulate(
    ["mesh", "--seeds", "1..9", "--save-failure", "failure.json"],
    VOLATILE_COUNTER,
  );
  expect(found.code).toBe(1);
  expect(found.stdout).toContain("1 node, 3 steps, 0 rules: durable");
  const replayed = await simulate(suggestedArgs("replay", found.stdout), VOLATILE_COUNTER);
  expect(replayed.stdout).toMatch(/r\d+ increments/);
  expect(replayed.stdout).toContain("trace matches the recording");
  const rerun = await simulate(suggestedArgs("rerun", found.stderr), VOLATILE_COUNTER);
  expect(rerun.stdout).toContain(/seed \d+: durable.*/.exec(found.stdout)![0]);

  const refused = await sim(["--replay", "failure.json"]);
  expect(refused.stderr).toMatch(/needs a clone .* npm run simulate -- mesh --replay .*failure/);
  expect(refused.code).toBe(2);
  for (const other of ["chat", "scores"])
    expect((await simulate([other, "--replay", "failure.json"])).code).toBe(2);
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

test.each(["chat", "mesh"])("%s runs crash, pause and clock rules", async (system) => {
  // With this seed, every rule finds its target running at least once.
  const args = [system, "--seed", "9", "--nodes", "3", "--fault-duration", "4s", "--trace"];
  const { code, stdout } = await simulate([...args, "--faults", planFile({ rules: HOST_RULES })]);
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
  const args = ["mesh", "--nodes", "1", "--fault-duration", "3s", "--faults", faults];
  // With this seed, no step of the deployment restarts the node.
  const found = await simulate(
    [...args, "--seed", "4", "--save-failure", "failure.json"],
    VOLATILE_COUNTER,
  );
  expect(found.stdout).toContain("1 node, 2 steps, 1 rule: durable");
  const replayed = await simulate(suggestedArgs("replay", found.stdout), VOLATILE_COUNTER);
  expect(replayed.stdout).toContain("trace matches the recording");
  expect(replayed.code).toBe(1);
});

test("stops at --duration and totals the counters of the finished seeds", async () => {
  enterTempDirectory();
  const args = ["mesh", "--nodes", "40", "--seed", "1", "--jobs", "1"];
  const { stdout, stderr } = await simulate(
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

test("prints a new first seed for a duration, and how to resume after Ctrl-C", async () => {
  const running = spawnScript(["chat", "--nodes", "1", "--duration", "5m", "--jobs", "1"]);
  onTestFinished(() => void running.child.kill("SIGKILL"));
  running.child.stderr!.once("data", () => running.child.kill("SIGINT"));
  await expect(running).rejects.toMatchObject({
    code: 130,
    stderr: expect.stringMatching(
      /the first seed is \d{2,}\n.*interrupted before seed (\d+); resume with: npm run simulate -- chat --seed \1 /,
    ) as string,
  });
});

test("is inconclusive if no client operation ran", async () => {
  const { code, stdout } = await simulate(["chat", "--nodes", "2", "--fault-duration", "1ms"]);
  expect(stdout).toContain("no client operation ran");
  expect(code).toBe(3);
});

test("runs the scores server", LONG, async () => {
  expect((await spawnScript(["scores", "--seed", "3"])).stdout).toContain(
    "operations acknowledged",
  );
});

test("rejects an option that has no effect on the scores server", async () => {
  const { code, stderr } = await simulate(["scores", "--nodes", "3"]);
  expect(stderr).toContain("cannot use --nodes with scores");
  expect(code).toBe(2);
});

test.each<[string[], Rule[], string]>([
  [["--duration", "5s", "--trace"], [], "cannot use --trace with --duration"],
  [["--replay", "a.json"], [], "cannot use --faults with --replay"],
  [["--nodes", "1"], [{ kind: "mute", robots: ["r2"] }], "unknown robot r2"],
  [["--trace", "--no-shrink"], [], "cannot use --no-shrink with --trace"],
  [[], [{ kind: "tick-loss", rate: 1 }], "only partition, crash, pause and clock rules"],
  [[], [{ kind: "loss", rate: 1, carrying: "update" }], 'without "carrying"'],
  [[], [{ kind: "mute", robots: ["r2"] }], "set the cluster size with --nodes"],
])("rejects the options %j with the rules %j", async (args, rules, message) => {
  const { code, stderr } = await simulate(["mesh", "--faults", planFile({ rules }), ...args]);
  expect(stderr).toContain(message);
  expect(code).toBe(2);
});
