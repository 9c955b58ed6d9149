/** Tests that `run` and `sim` understand the description of an experiment in the same way. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { simCommandOf } from "../../../results/sim_command.ts";
import { describeFaults } from "../../../lib/faults/describe.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";
import { indexesOf } from "../../../lib/knowledge.ts";
import { eventOf } from "../../../robots/redis/event_stream.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { newestEntries } from "../../../robots/redis/scan_stream.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { hearsay, onSharedRedis, resultOf, tempDirectory } from "../../support/hearsay.ts";
import { freshRun, openRedis } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { byTier } from "../../support/runs.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { sim } from "../../cli/sim/fixture.ts";

interface Summary {
  readonly roundsMedian: number;
  readonly traceHash: string;
  readonly faults: string[];
  readonly generations: number;
}

async function simulate(...args: string[]): Promise<Summary> {
  const { code, stdout, stderr } = await sim([...args, "--jobs", "1", "--json"]);
  expect(code, stdout + stderr).toBe(0);
  return JSON.parse(stdout) as Summary;
}

const planOf = (...rules: object[]): string[] => ["--faults", JSON.stringify({ rules })];

/** Returns the arguments that a shell passes for a `hearsay sim` command. */
function argumentsOf(command: string): string[] {
  const script = command.replace(/^.*? sim /, "printf '%s\\n' ");
  return execFileSync("sh", ["-c", script], { encoding: "utf8" }).trimEnd().split("\n");
}

test("loss costs the same number of rounds as a flag and as a rule", async () => {
  const args = "--robots 100 --words 1 --copies 1 --seeds 20".split(" ");
  const { roundsMedian, traceHash } = await simulate(...args, "--loss", "0.3");
  const planned = await simulate(...args, ...planOf({ kind: "loss", rate: 0.3 }));
  expect(planned).toMatchObject({ roundsMedian, traceHash, faults: ["drop 30% of messages"] });
  expect(roundsMedian).toBeGreaterThan(8);
});

const traceOf = async (robots: string[]): Promise<string> => {
  const plan = planOf(
    { kind: "partition", groups: [robots], untilMs: 500 },
    { kind: "delay", delayMs: 7, from: robots },
    { kind: "delay", delayMs: 11, to: robots },
    { kind: "late-start", delayMs: 50, robots },
  );
  return (await simulate(...plan)).traceHash;
};

test("a range has the effect of its members in every field of a rule", async () => {
  expect(await traceOf(["r1-r5"])).toBe(await traceOf(["r1", "r2", "r3", "r4", "r5"]));
});

test("a periodic rule hits every member of its range, once in each period of a long run", async () => {
  const rule = { kind: "power-cut", robots: ["r4-r6"], everyMs: 500, downMs: 0, untilMs: 10_000 };
  expect((await simulate(...planOf(rule))).generations).toBe(10 + 3 * 20);
});

test("a simulation with endless kills ends once it has converged and has a winner", async () => {
  const args = "--robots 20 --loss 0.3 --kill-every 200ms --quiet-period 1s --seeds 10";
  const { generations } = await simulate(...args.split(" "));
  expect(generations / 10).toBeGreaterThan(20);
  expect(generations / 10).toBeLessThan(200);
});

test("sim takes only the number and size of the words from a secret", async () => {
  const { traceHash } = await simulate("--words", "3", "--chunk-bytes", "4");
  const page = join(tempDirectory(), "run.html");
  expect(await simulate("--secret", "one two four", "--report", page)).toMatchObject({ traceHash });
  expect(/ sim (--[^<]*)<\/pre>/.exec(readFileSync(page, "utf8"))![1]).toBe(
    "--words 3 --chunk-bytes 4 --jobs 1",
  );
});

test.each([
  "--copies 11",
  "--duplicate-count 3",
  "--corrupt 2",
  "--kill-every 1h",
  "--inbox-max 0",
  "--words 3 --secret text",
  "--words 2000 --chunk-bytes 65536",
  '--faults {"rules":[{"kind":"deaf","robots":[]}]}',
])("run and sim reject %s with the same message", async (flags) => {
  const real = await hearsayInProcess(["run", ...flags.split(" ")]);
  const simulated = await hearsayInProcess(["sim", ...flags.split(" ")]);
  expect([real.code, simulated.code]).toEqual([2, 2]);
  expect(simulated.stderr.replaceAll(" sim", " run")).toBe(real.stderr);
});

for (const [rows, tier] of byTier<[string, Record<string, string>, string[]]>(
  [
    ["--loss 0", {}, []],
    ["--protocol rumor", {}, []],
  ],
  [
    ["--protocol anti-entropy", {}, []],
    ["--topology complete", {}, []],
    ["--latency 1ms", {}, []],
    ["--words 5", { HEARSAY_PROTOCOL: "flood" }, []],
    ["--words 5", { HEARSAY_TOPOLOGY: "complete" }, []],
    ['--faults {"rules":[]}', {}, []],
    ["--kill-every 10s", {}, ["kill a robot every 10 s"]],
    ["--words 5", { HEARSAY_TRUNCATE: "0.2" }, ["truncate 20% of messages"]],
  ],
))
  test.each(rows)(
    "run %s with %j has no demonstration faults",
    tier,
    async (flags, env, faults) => {
      const args = `run --robots 1 --quiet-period 0 --json ${flags}`.split(" ");
      const done = await hearsay([...args, ...onSharedRedis(freshRun(), tempDirectory())], { env });
      expect(resultOf(done).faults).toEqual(faults);
      expect(done.stderr).toContain(`faults: ${faults[0] ?? "none"}\n`);
    },
  );

test("a report's sim command has the run's faults and shares, but not its secret", async () => {
  const run = freshRun();
  const directory = tempDirectory();
  const secret = "xyzzy b c d e f g h i j k l";
  const args = ["run", "--robots", "3", "--secret", secret, "--seed", "5", "--json"];
  // Compose passes an empty variable for a setting that the user has left out.
  const env = { HEARSAY_FAULTS: "", HEARSAY_PROTOCOL: "", HEARSAY_TOPOLOGY: "" };
  const done = await hearsay([...args, ...onSharedRedis(run, directory)], { env });
  const { faults } = resultOf(done);
  expect(faults).toHaveLength(3);
  expect(done.stderr).toContain(`demonstration faults: ${faults.join("; ")}`);
  const page = readFileSync(join(directory, run, "report.html"), "utf8");
  expect(page.includes(`Demonstration faults: ${faults.join("; ")}.`)).toBe(true);
  const [, command] = /id="sim-command".*?>(.*?)</.exec(page)!;
  expect(command).not.toContain("xyzzy");
  expect(await simulate(...argumentsOf(command!))).toMatchObject({ robots: 3, words: 12, faults });

  const entries = await newestEntries(await openRedis(), runKeys(run).events, Infinity);
  const shares = entries
    .map((entry) => eventOf(entry)!)
    .filter(({ kind }) => kind === "started")
    .sort((a, b) => a.robot.localeCompare(b.robot))
    .map(({ learned }) => ({ knows: [...indexesOf(learned)] }));
  const trace = await sim([...argumentsOf(command!), "--trace", "--json"]);
  expect(trace.stdout.split("\n", 3).map((line): unknown => JSON.parse(line))).toMatchObject(
    shares,
  );
});

const LOSS = { kind: "loss", rate: 0.2 } as const;
const CUT = { kind: "partition", groups: [["r1-r2"]], untilMs: 300 } as const;

test.each<[Partial<RunConfig>, FaultPlan, string]>([
  [{ seed: "-it's", robotsPerProcess: 2 }, { rules: [LOSS, CUT] }, "after the first win"],
  [{ quietMs: 86_400_000, gossipMs: 60_000 }, { seed: "x", rules: [LOSS] }, "quiet period"],
  [
    { secret: { wordCount: 25, bytes: 99_000, sha256: "" } },
    { rules: [CUT, LOSS] },
    "Flow control",
  ],
])("the sim command for %j and %j runs as pasted", async (settings, plan, caveat) => {
  const config = { ...RUN_CONFIG, robots: 6, idleTimeoutMs: 60_000, ...settings };
  const { command, caption } = simCommandOf(config, plan);
  expect(caption).toContain(caveat);
  expect(await simulate(...argumentsOf(command))).toMatchObject({
    seeds: config.seed,
    faults: describeFaults(plan),
  });
});

test("the sim command omits the robots that may join later, and accepts another fanout", async () => {
  const rules = [
    { ...LOSS, from: ["r2-r9"] },
    { ...LOSS, to: ["r9"] },
  ];
  const { command, caption } = simCommandOf(
    { ...RUN_CONFIG, robots: 6, timeoutMs: 60_000 },
    { rules },
  );
  expect(caption).toContain("may join later");
  const { faults } = await simulate(...argumentsOf(command), "--fanout", "2");
  expect(faults).toEqual(["drop 20% of messages from r2-r6"]);
});
