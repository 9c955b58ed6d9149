import { expect, it } from "vitest";
import type { ProgramHostOptions, Simulation } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";
import { heapBytes } from "../../support/hostile.ts";
import { outputOf, writeProgram } from "./programs.ts";

/** A supervisor with the children `a` and `b`, which run `child`. It prints their exits. */
function writeSupervisor(child: string): string {
  return writeProgram({
    "main.mjs": `import { fork } from "node:child_process";
      setInterval(() => {}, 1000);
      for (const name of ["a", "b"])
        fork(new URL("child.mjs", import.meta.url), [name], { env: { NAME: name }, detached: name === "b" })
          .on("exit", (code, signal) => console.log(name, "exited", code, signal));`,
    "child.mjs": `import fs from "node:fs"; const name = process.argv[2]; ${child}`,
  });
}

/** Runs `test` once the children have started. */
function supervise<T>(
  child: string,
  test: (sim: Simulation, pids: number[]) => T | Promise<T>,
  options: ProgramHostOptions = {},
) {
  const main = writeSupervisor(child);
  return runProgram(
    async (sim) => {
      await sim.host("app", main, options);
      await sim.sleep(50);
      return test(
        sim,
        sim.processes("app").map(({ pid }) => pid),
      );
    },
    { seed: "1" },
  );
}

const IDLE = "setInterval(() => {}, 1000);";
const TICKING = "setInterval(() => console.log(name), 100);";

it("lists the processes of a host, and kills one of them", async () => {
  const run = await supervise(IDLE, (sim, [, a]) => ({
    before: sim.processes("app"),
    kills: [sim.kill("app", a!), sim.kill("app", a!)],
    after: sim.processes("app"),
  }));
  expect(outputOf(run)).toEqual(["a exited null SIGKILL"]);
  const { before, kills, after } = run.result!;
  const [main, a, b] = before;
  expect(before).toMatchObject([
    { ppid: 1, argv: [process.execPath, expect.stringMatching(/main.mjs$/)], env: {} },
    { ppid: main!.pid, argv: [process.execPath, expect.stringMatching(/child.mjs$/), "a"] },
    { ppid: main!.pid, env: { NAME: "b" } },
  ]);
  expect([kills, after]).toEqual([
    [true, false],
    [main, b],
  ]);
  expect(run.evidence!.faults["sim.kill"]).toMatchObject({ fired: 1 });
  expect(run.lines.map(({ text }) => text).filter((text) => text.includes("child"))).toEqual([
    `starts child ${a!.pid} (child.mjs)`,
    `starts child ${b!.pid} (child.mjs)`,
    `child ${a!.pid} receives SIGKILL`,
    `child ${a!.pid} is ended by SIGKILL`,
  ]);
});

it("has the same trace hash wherever the program's files are", async () => {
  const first = await supervise("throw new Error()", () => {});
  const second = await supervise("throw new Error()", () => {});
  expect(outputOf(first)).not.toEqual(outputOf(second));
  expect(first.traceHash).toBe(second.traceHash);
});

it("pauses all processes of a host, and keeps a stopped one stopped when it resumes", async () => {
  const output = new Set<string>();
  const run = await supervise(
    TICKING,
    async (sim, [, a]) => {
      const active: string[] = [];
      for (const step of [
        () => sim.kill("app", a!, "SIGSTOP"),
        () => sim.pause("app"),
        () => sim.resume("app"),
        () => sim.pause("app"),
        () => sim.kill("app", a!, "SIGCONT"),
        () => sim.resume("app"),
      ]) {
        step();
        output.clear();
        await sim.sleep(250);
        active.push([...output].sort().join());
      }
      return active;
    },
    { onOutput: (line) => output.add(line) },
  );
  expect(run.result).toEqual(["b", "", "b", "", "", "a,b"]);
});

it.for(["crash", "powerCut", "stop"] as const)("ends all processes with sim.%s", async (fault) => {
  const run = await supervise(TICKING, async (sim) => {
    await sim[fault]("app");
    return sim.processes("app");
  });
  expect([outputOf(run), run.result]).toEqual([[], []]);
});

it("frees the ports of the children before a supervised program restarts", async () => {
  const child = `(await import("node:net")).createServer().listen(name === "a" ? 80 : 81, () => console.log(name));`;
  const run = await supervise(child, (sim, [main]) => sim.kill("app", main!), {
    restartDelayMs: 1,
  });
  expect(outputOf(run).sort()).toEqual(["a", "a", "b", "b"]);
});

it("ignores what a child does after it has exited", async () => {
  const child = `const { fork } = await import("node:child_process");
    try { process.exit(); } catch {}
    process.kill(process.ppid);
    console.log("late");
    fork(import.meta.filename);`;
  const run = await supervise(child, (_sim, pids) => pids.length);
  expect([outputOf(run).sort(), run.result]).toEqual([["a exited 0 null", "b exited 0 null"], 1]);
});

it("prints and counts the uncaught error of a child, and reports its abort", async () => {
  const child = `if (name === "a") throw new RangeError("boom"); setTimeout(process.abort, 100);`;
  const run = await supervise(child, () => {});
  expect(outputOf(run)).toEqual([
    "RangeError: boom",
    expect.stringMatching(/^ +at .*child.mjs:1/),
    "a exited 1 null",
    "b exited null SIGABRT",
  ]);
  expect(run.evidence!.errors).toEqual({ "app: died of an uncaught RangeError": 1 });
});

it.for([
  ['(await import("node:assert")).ok(false)', "no_exception"],
  ['try { fs.watch("."); } catch {}', "no_escape"],
  ['await import("./missing.mjs")', "no_escape"],
])("fails the run if a child runs %s", async ([child, checker]) => {
  expect((await supervise(child!, () => {})).failure).toMatchObject({ checker });
});

it("shares a file lock between the processes of a host, until its owner dies", async () => {
  const child = `const { DatabaseSync } = await import("node:sqlite");
    const lock = () => {
      try { new DatabaseSync("a.lock").exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE"); }
      catch { return console.log(name, "waits"); }
      console.log(name, "locks");
    };
    ${IDLE} for (const delayMs of name === "a" ? [0] : [100, 1000]) setTimeout(lock, delayMs);`;
  const run = await supervise(child, (sim, [, a]) =>
    sim.sleep(500).then(() => sim.kill("app", a!)),
  );
  expect(outputOf(run)).toEqual(["a locks", "b waits", "a exited null SIGKILL", "b locks"]);
});

it("frees the memory of a run that had children", async () => {
  const sizeBytes = 20_000_000;
  const child = `export const data = globalThis.data = new Uint8Array(${sizeBytes}); ${IDLE}`;
  const beforeBytes = heapBytes();
  for (let i = 0; i < 5; i++) await supervise(child, () => {});
  expect(heapBytes() - beforeBytes).toBeLessThan(5 * sizeBytes);
});

it.for<[string, (sim: Simulation) => unknown]>([
  ["signal must be the name of a signal", (sim) => sim.kill("app", 1, "KILL" as "SIGKILL")],
  ["pid must be a finite number", (sim) => sim.kill("app", undefined as never)],
  [
    "a child process of the test or a client is not simulated",
    async (sim) =>
      (await sim.import<typeof import("node:child_process")>("node:child_process")).fork("a.js"),
  ],
])("refuses the run because %s", async ([message, test]) => {
  const { failure } = await supervise(IDLE, test);
  expect([failure?.checker, String(failure?.error)]).toEqual([
    "no_escape",
    expect.stringContaining(message),
  ]);
});
