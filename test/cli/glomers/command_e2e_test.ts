/** Tests `hearsay glomers` in real and virtual time, including its output and exit codes. */
import { randomUUID } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

import type { SeededFlags } from "../../../cli/glomers/report.ts";
import { Matrix, type Programs } from "../../../cli/glomers/matrix.ts";
import type { Challenge } from "../../../workbench/maelstrom/challenges/challenge.ts";
import type { ChallengeResult } from "../../../workbench/maelstrom/challenges/challenge_result.ts";
import type { RobotProgress } from "../../../ui/terminal/progress.ts";
import { defineProgram } from "../../../apps/glomers/programs.ts";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory, hearsay, startHearsay } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { processesWith } from "../../support/processes.ts";

const NODES = join(import.meta.dirname, "../../workbench/maelstrom");

const node = (file: string): Programs[string] =>
  defineProgram(file, () => import(join(NODES, file)) as Promise<{ default: NodeProgram }>);

const PROGRAMS: Programs = {
  echo: node("correct/echo.ts"),
  broadcast: node("correct/broadcast.ts"),
  forgetful: node("broken/broadcast_no_retry.ts"),
  torn: node("broken/nothing.ts"),
};

const ECHO: Challenge = {
  id: "a",
  title: "echo",
  program: "echo",
  args: [],
  flags: "-w echo --node-count 1 --time-limit 2",
  survives: [],
};
const BROADCAST: Challenge = {
  id: "b",
  title: "broadcast",
  program: "broadcast",
  args: [],
  flags: "-w broadcast --node-count 3 --time-limit 2 --rate 20",
  survives: ["loss", "duplicate"],
};

interface MatrixRun {
  readonly results: readonly ChallengeResult[];
  readonly updates: readonly RobotProgress[];
}

/** Runs the given challenges, by default in virtual time and without storing results. */
async function runChallenges(
  rows: readonly Challenge[],
  flags: Partial<SeededFlags> = {},
  signal = new AbortController().signal,
): Promise<MatrixRun> {
  const updates: RobotProgress[] = [];
  const all: SeededFlags = {
    virtual: true,
    seeds: 1,
    seed: 1,
    delivery: "maelstrom",
    nemesis: [],
    loss: 0,
    duplicate: 0,
    store: false,
    ...flags,
  };
  const view = { show: (progress: RobotProgress) => void updates.push(progress), close: () => {} };
  const { console: before } = globalThis;
  try {
    return { results: await new Matrix(all, PROGRAMS, signal, view).run(rows), updates };
  } finally {
    globalThis.console = before;
  }
}

describe("Matrix in virtual time", () => {
  it("runs each challenge once per seed, in order, and reports progress", async () => {
    const { results, updates } = await runChallenges([ECHO, BROADCAST], { seeds: 3, seed: 5 });
    expect(results.map(({ row, done }) => [row.id, done.map(({ seed }) => seed)])).toEqual([
      ["a", ["5", "6", "7"]],
      ["b", ["5", "6", "7"]],
    ]);
    expect(results.flatMap(({ done }) => done.map(({ valid }) => valid))).not.toContain(false);
    const [{ figures }] = results[1]!.done as [ChallengeResult["done"][number]];
    expect(figures.msgsPerOp).toBeGreaterThan(0);
    expect(figures.medianMs).toBeLessThan(1000);
    expect(figures.availability).toBe(1);
    // The total is 42 s: six tests run for 2 s each, and three of them add a 10 s recovery period.
    expect(updates.at(-1)).toMatchObject({ total: 42, noun: "second" });
    const done = updates.map((progress) => progress.done);
    expect(done).toEqual(done.toSorted((a, b) => a - b));
    expect(done).toEqual(expect.arrayContaining([0, 2, 4, 6, 18, 30]));
  });

  it("notes a fault that does not apply, without a warning", async () => {
    const flags = "-w echo --node-count 3 --time-limit 2 --nemesis partition";
    const { results } = await runChallenges([{ ...ECHO, flags }]);
    expect(results[0]!.done[0]).toMatchObject({
      valid: true,
      warning: undefined,
      evidence: { faults: [{ reason: "the nodes sent each other no messages" }] },
    });
  });

  it("produces the same results for the same seed", async () => {
    const flags = { seeds: 2, loss: 0.1 };
    const first = await runChallenges([BROADCAST], flags);
    const second = await runChallenges([BROADCAST], flags);
    expect(second.results).toEqual(first.results);
    expect(first.results[0]!.faults).toBe("drop 10% of messages");
  });

  it("enforces a challenge's performance target only when no extra faults are injected", async () => {
    const greedy = { ...BROADCAST, target: "servers.msgs-per-op<0.01" };
    const { results } = await runChallenges([greedy]);
    expect(results[0]!.done[0]).toMatchObject({
      valid: false,
      problem: { anomaly: "expectation" },
    });
    const harder = await runChallenges([greedy], { loss: 0.1 });
    expect(harder.results[0]!.done[0]!.valid).toBe(true);
  });

  it("continues with the next challenge after reporting a missing or broken program", async () => {
    const rows = ["absent", "torn", "toString"].map((program) => ({ ...ECHO, program }));
    const { results } = await runChallenges([...rows, ECHO]);
    expect(results.map(({ missing }) => missing)).toEqual([
      expect.stringMatching(/^absent is not registered/),
      expect.stringMatching(/^torn cannot be loaded: .*nothing\.ts/),
      expect.stringMatching(/^toString is not registered/),
      undefined,
    ]);
    expect(results[3]!.done).toHaveLength(1);
  });

  it("stores results only for failed runs", async () => {
    const store = join(tempDirectory(), "store");
    const losing = { ...BROADCAST, program: "forgetful" };
    const { results } = await runChallenges([ECHO, losing], { store, loss: 0.2 });
    const [result] = results[1]!.done;
    expect(result).toMatchObject({ valid: false, problem: { anomaly: "lost" } });
    expect(readdirSync(store).toSorted()).toEqual(["broadcast", "latest"]);
    expect(readdirSync(join(store, "latest"))).toContain("results.html");
    expect(readFileSync(join(store, "latest/results.html"), "utf8")).toContain(
      "hearsay glomers --only b --seed 1 --virtual --loss 0.2",
    );
  });

  it("when interrupted, returns the results collected so far", async () => {
    const abort = new AbortController();
    const stopping: NodeProgram = (self) => {
      self.on("echo", ({ body }) => {
        abort.abort();
        return { type: "echo_ok", echo: body["echo"] };
      });
    };
    const programs = {
      ...PROGRAMS,
      stopping: defineProgram("", () => Promise.resolve({ default: stopping })),
    };
    const flags: SeededFlags = {
      virtual: true,
      seeds: 2,
      seed: 1,
      delivery: "maelstrom",
      nemesis: [],
      loss: 0,
      duplicate: 0,
      store: false,
    };
    const view = { show: () => {}, close: () => {} };
    const { console: before } = globalThis;
    const matrix = new Matrix(flags, programs, abort.signal, view);
    const results = await matrix.run([ECHO, { ...ECHO, program: "stopping" }, ECHO]);
    globalThis.console = before;
    expect(results.map(({ done }) => done.length)).toEqual([2, 0, 0]);
  });
});

describe("hearsay glomers", () => {
  it("prints the results table and exits with code 0 when all challenges pass", async () => {
    const cwd = tempDirectory();
    const args = "glomers --only 1 --virtual --compat --seeds 3 --seed 1".split(" ");
    const { code, stdout, stderr } = await hearsay(args, { cwd });
    expect(stderr).toBe("");
    expect(stdout).toMatch(/^1 test in virtual time, seeds 1 to 3, compat mode\ntest/);
    expect(stdout).toMatch(/^1 +echo +valid +3\/3 +0 /m);
    expect(stdout).toMatch(/\n1 of 1 test passed\n$/);
    expect(code).toBe(0);
    expect(existsSync(join(cwd, "store"))).toBe(false);
  });

  it("prints only JSON with --json", async () => {
    const args = "glomers --only 1 --virtual --json --no-store".split(" ");
    const { code, stdout } = await hearsay(args);
    expect(JSON.parse(stdout)).toMatchObject({ "valid?": true, rows: [{ id: "1" }] });
    expect(code).toBe(0);
  });

  it("runs nodes as real processes and saves results even on success", async () => {
    const store = join(tempDirectory(), "store");
    const short = { ...ECHO, flags: "-w echo --node-count 2 --time-limit 1 --rate 20" };
    const { results } = await runChallenges([short], { virtual: false, store });
    expect(results[0]!.done[0]).toMatchObject({ valid: true, problem: undefined });
    expect(readdirSync(join(store, "latest"))).toContain("messages.jsonl");
  });

  it("prints partial results on Ctrl-C and leaves no child processes", async () => {
    const cwd = tempDirectory();
    const mark = `HEARSAY_TEST_RUN=${randomUUID()}`;
    const [name = "", value = ""] = mark.split("=");
    const running = startHearsay(["glomers", "--only", "1,2"], { cwd, env: { [name]: value } });
    // Wait for the command and at least one node to be running.
    await eventually(() => processesWith(mark).length > 1);
    running.process.kill("SIGINT");
    const { code, stdout, stderr } = await running.finished;
    expect(code).toBe(130);
    expect(stderr).toMatch(/interrupted; resume with: hearsay glomers --only 1,2 --seed \d+$/m);
    expect(stdout).toMatch(/^1 +echo +not run/m);
    expect(stdout).toMatch(/^2 +unique ids +not run/m);
    expect(stdout).toContain("0 of 2 tests passed");
    expect(processesWith(mark).length).toBe(0);
  });

  it("--print-maelstrom prints the Maelstrom commands without running them", async () => {
    const { code, stdout } = await hearsayInProcess([
      "glomers",
      "--only",
      "1",
      "--print-maelstrom",
    ]);
    expect(stdout).toBe(
      "maelstrom/maelstrom test -w echo --node-count 1 --time-limit 10 --bin bin/hearsay -- node echo\n",
    );
    expect(code).toBe(0);
  });

  it.each([
    [["--only", "7"], /^hearsay: unknown test "7": expected one of 1, 2, 3a/],
    [
      ["--print-maelstrom", "--loss", "0.1"],
      /^hearsay: option '--print-maelstrom' cannot be used with/,
    ],
    [
      ["--nemesis", "rain"],
      /Expected a comma-separated list of faults\. Valid faults are: partition, one-way, kill, pause/,
    ],
    [["--print-maelstrom", "--compat"], /cannot be used with/],
    [["--bin", "sh"], /cannot grade sh: name its challenges, as in --only 3d/],
    [["--bin", "sh", "--only", "5c-all"], /"5c-all" is not an official challenge/],
    [["--bin", "sh", "--virtual"], /cannot be used with/],
    [["--bin", "./none", "--only", "1"], /cannot run .\/none: no such file/],
    [["--", "--eager"], /without --bin or --module/],
    [["3d"], /did you mean --only 3d/],
    [["--seeds", "0"], /Expected a count/],
    [["--loss", "2"], /from 0 to 1/],
  ])("rejects %j with a one-line error", async (args, message) => {
    const { code, stdout, stderr } = await hearsayInProcess(["glomers", ...args]);
    expect(stderr).toMatch(message);
    expect(stderr.trim().split("\n")).toHaveLength(1);
    expect(stdout).toBe("");
    expect(code).toBe(2);
  });
});
