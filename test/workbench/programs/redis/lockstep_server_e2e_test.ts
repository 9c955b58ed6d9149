/** Tests the real processes behind `sim.redis`: their setup, failures and cleanup. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { SOURCES } from "../../../support/architecture.ts";
import { findRedisExecutable } from "../../../../redis/server/find.ts";
import { simulate, type SimulationError } from "../../../../workbench/programs/mod.ts";
import {
  ENTROPY_BYTES,
  type LockstepInstallation,
  LockstepServer,
} from "../../../../workbench/programs/redis/lockstep_server.ts";
import { cacheDirectory } from "../../../../lib/platform/paths.ts";
import { ROOT } from "../../../../tools/entries.ts";
import { ConsumerProject } from "../../../support/consumer_project.ts";
import { BOUNDED_MS, eventually } from "../../../support/eventually.ts";
import { hearsay, startHearsay, tempDirectory } from "../../../support/hearsay.ts";
import { REQUIRES_SIM_REDIS } from "../../../support/requirements.ts";
import { byTier, LONG } from "../../../support/runs.ts";
import { writeProgram } from "../programs.ts";
import { firstOnPath } from "./servers.ts";

/** Writes a test file that starts a server and then runs `body`, in which `send` sends a command. */
function writeTest(body = ""): string {
  const source = `import net from "node:net";
    export default async function (sim) {
      await sim.redis("redis");
      const send = (command) => new Promise((resolve) => {
        net.connect(6379, "redis").end(command + "\\r\\n").on("close", resolve).resume();
      });
      await send("SET key 1");
      ${body}
    }`;
  return writeProgram({ "test.mjs": source });
}

/** Returns the processes that work in a directory below `directory`, even a deleted one. */
function processesIn(directory: string): number[] {
  const pids = fs.readdirSync("/proc").map(Number).filter(Boolean);
  return pids.filter((pid) => readProc(pid, "cwd").startsWith(`${directory}/`));
}

/** Returns an entry of a process in /proc, or "" if the process has exited. */
function readProc(pid: number, name: "cwd" | "stat"): string {
  try {
    const path = `/proc/${pid}/${name}`;
    return name === "cwd" ? fs.readlinkSync(path) : fs.readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

function parentOf(pid: number): number {
  return Number(/\) \w (\d+)/.exec(readProc(pid, "stat"))?.[1]);
}

async function expectNothingLeft(directory: string): Promise<void> {
  await eventually(() => processesIn(directory).length === 0, BOUNDED_MS);
  expect(fs.readdirSync(directory).filter((name) => name.includes("lockstep"))).toEqual([]);
}

/** Returns the number of this process's descriptors and children, including zombies. */
function countResources(): number {
  const children = fs.readdirSync("/proc").filter((pid) => parentOf(Number(pid)) === process.pid);
  return fs.readdirSync("/proc/self/fd").length + children.length;
}

/** Returns whether a process works in the directory of a server that has logged some commands. */
function hasWritten(pid: number): boolean {
  return fs
    .globSync(`${readProc(pid, "cwd")}/appendonlydir/*.incr.aof`)
    .some((path) => (fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 5000);
}

function findServer() {
  const options = { env: process.env, cacheDir: cacheDirectory(), log: () => {} };
  return findRedisExecutable(options, (binary) => Promise.resolve(binary));
}

/** Returns the report of a simulation that fails after it has started a server. */
function fail(options: object, delayMs = 0): Promise<unknown> {
  return simulate(options, async (sim) => {
    await sim.sleep(delayMs);
    await sim.redis("redis");
    throw new Error("planned");
  }).catch((error: SimulationError) => error.message);
}

/** Replaces the server's version in a replay file, and returns what a replay should say. */
function changeVersion(path: string): string {
  const replay = JSON.parse(fs.readFileSync(path, "utf8")) as { redis: string };
  expect(replay.redis).toMatch(/^(Redis|Valkey) \d+\.\d+\.\d+$/);
  fs.writeFileSync(path, JSON.stringify({ ...replay, redis: "Redis 6.2.0" }));
  return `recorded with Redis 6.2.0, replayed with ${replay.redis}`;
}

/** Starts a run that uses its server forever, and returns the real processes once it does. */
async function startEndlessRun() {
  const TMPDIR = tempDirectory();
  const file = writeTest(`for (;;) await Promise.all(Array(200).fill("INCR count").map(send));`);
  const running = startHearsay(["sim", file], { env: { TMPDIR }, cwd: tempDirectory() });
  let pids: number[] = [];
  await eventually(() => (pids = processesIn(TMPDIR).filter(hasWritten)).length === 2, BOUNDED_MS);
  const server = pids.find((pid) => pids.includes(parentOf(pid)))!;
  return { running, TMPDIR, pids: { server, supervisor: parentOf(server) } };
}

// A simulation refuses DEBUG, and the order that depends on these addresses shows only rarely.
it("places the server's objects at the same addresses in every run", () => {
  const program = join(ROOT, "workbench/programs/redis/install.ts");
  const installation = JSON.parse(
    execFileSync(process.execPath, [program, "cc"]).toString(),
  ) as LockstepInstallation;
  const listAddresses = (): string[] => {
    let nowMs = Date.UTC(2030, 0, 1);
    const clock = { nowMs: () => nowMs, wallMs: () => nowMs };
    const config = installation.version.includes(" 6.") ? {} : { "enable-debug-command": "yes" };
    const options = { config, clock, files: new Map(), entropy: new Uint8Array(ENTROPY_BYTES) };
    const server = new LockstepServer(installation, options);
    onTestFinished(() => server.close());
    server.step({ kind: "tick" });
    return Array.from({ length: 400 }, (_, i) => {
      nowMs += 100;
      const client = server.step({ kind: "open" }).opened!;
      const churn = `SETRANGE k${i % 37} ${(i * 7919) % 90_000} x\r\nUNLINK k${(i * 5) % 37}`;
      const bytes = Buffer.from(`${churn}\r\nSET e${i} text\r\nDEBUG OBJECT e${i}\r\n`);
      const { replies } = server.step({ kind: "data", client, bytes });
      if (i % 3 > 0) server.step({ kind: "close", client });
      return /at:\S+/.exec(Buffer.concat(replies.get(client)!).toString())![0];
    });
  };
  expect(listAddresses()).toEqual(listAddresses());
});

describe("without Linux or a compiler", () => {
  const sentence =
    "sim.redis needs Linux and a C compiler, so run the test in Docker as docs/workbench/redis.md shows";

  it.for([
    ["an empty PATH", { PATH: "" }],
    [
      "Windows",
      { NODE_OPTIONS: `--import ${import.meta.resolve("../../../support/as_windows.mjs")}` },
    ],
  ] as const)("refuses the run in one sentence with %s", async ([, env]) => {
    const { code, stderr } = await hearsay(["sim", writeTest()], { env });
    expect(code).toBe(2);
    expect(stderr.trim().split("\n")).toEqual([expect.stringContaining(sentence)]);
  });
});

describe("setup", REQUIRES_SIM_REDIS, () => {
  it("compiles the library on first use into a cache whose path has a space", async () => {
    const project = await ConsumerProject.install();
    onTestFinished(() => project.remove());
    const root = join(project.directory, "two words");
    for (const name of [...SOURCES, "bin", "package.json"])
      fs.cpSync(join(ROOT, name), join(root, name), { recursive: true });
    fs.symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
    for (const [name, value] of Object.entries(firstOnPath(await findServer())))
      vi.stubEnv(name, value);
    const main = `import { simulate } from "./two words/workbench/programs/mod.ts";
      await simulate({}, (sim) => sim.redis("redis"));`;
    project.write("main.mjs", main);
    expect(await project.run("node", "main.mjs")).toMatchObject({ code: 0, stderr: "" });
    expect(fs.globSync(".cache/lockstep/*/*", { cwd: root })).toEqual([
      expect.stringMatching(/lockstep\.so$/),
    ]);
  });

  it("passes over a wrapper script and a server that fails the self-test", async () => {
    const binary = await findServer();
    // This server gets real entropy, because the library does not recognize the path.
    const patched = fs.readFileSync(binary.path, "latin1").replace("/dev/urandom", "/dev//random");
    for (const content of [patched, `#!/bin/sh\nexec "${binary.path}" "$@"\n`]) {
      const env = firstOnPath(binary, (path) =>
        fs.writeFileSync(path, content, { encoding: "latin1", mode: 0o755 }),
      );
      for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    }
    const { code, stderr } = await hearsay(["sim", writeTest()]);
    expect(stderr).toContain("does not load the library; it may be a script");
    expect(stderr).toMatch(/fails the self-test: ".*" does not repeat/);
    expect(code).toBe(0);
  });
});

describe("a replay file", REQUIRES_SIM_REDIS, () => {
  it("of simulate records the server's version, and a replay says if it differs", async () => {
    const path = join(tempDirectory(), "replay.json");
    await fail({ out: path });
    expect(await fail({ replay: path })).not.toContain("recorded with");
    const difference = changeVersion(path);
    expect(await fail({ replay: path })).toMatch(RegExp(`trace matches .*\\(${difference}\\)`));
    expect(await fail({ replay: path }, 5)).toMatch(RegExp(`trace differs .*\\(${difference}\\)`));
  });

  it("of hearsay sim does the same, and the failure leaves nothing behind", async () => {
    const options = { cwd: tempDirectory(), env: { TMPDIR: tempDirectory() } };
    const file = writeTest(`throw new Error("planned");`);
    expect(await hearsay(["sim", file], options)).toMatchObject({ code: 1 });
    await expectNothingLeft(options.env.TMPDIR);
    const [path] = fs.globSync(`${options.cwd}/runs/*.json`);
    const difference = changeVersion(path!);
    const { code, stdout } = await hearsay(["sim", "--replay", path!], options);
    expect([code, stdout]).toEqual([1, expect.stringContaining(difference)]);
  });
});

describe("the real server", REQUIRES_SIM_REDIS, () => {
  it("leaves no process, file, descriptor or zombie after many starts", async () => {
    const directory = tempDirectory();
    vi.stubEnv("TMPDIR", directory);
    await simulate({ out: false }, (sim) => sim.redis("redis"));
    const before = countResources();
    await simulate({ out: false }, async (sim) => {
      await sim.redis("redis");
      for (let count = 0; count < 15; count++) await sim.restart("redis");
    });
    await expectNothingLeft(directory);
    await eventually(() => countResources() <= before, BOUNDED_MS);
  });

  it.for([200, 201])("refuses the run if %i descriptors are too few", LONG, async (limit) => {
    const file = writeTest(`for (let i = 0; i < 120; i++) net.connect(6379, "redis");
      await sim.sleep(1000);`);
    const launcher = ["sh", "-c", `ulimit -n ${limit} && exec "$@"`, "sh"];
    expect(await hearsay(["sim", file], { launcher })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("having this many connections is not simulated"),
    });
  });

  for (const [rows, tier] of byTier(["SIGKILL"], ["SIGINT"]))
    it.for(rows)("is removed after %s to the simulator", tier, async (signal) => {
      const { running, TMPDIR } = await startEndlessRun();
      process.kill(running.pid, signal);
      await running.finished;
      await expectNothingLeft(TMPDIR);
    });

  it.for([
    ["server", "SIGKILL", "the server was ended by signal 9"],
    ["supervisor", "SIGKILL", "the server was killed from outside the simulation"],
    ["server", "SIGSTOP", "the server did not respond for 10 s of real time"],
  ] as const)(
    "ends the run with an error if the %s gets %s",
    LONG,
    async ([target, signal, message]) => {
      const { running, TMPDIR, pids } = await startEndlessRun();
      process.kill(pids[target], signal);
      const stderr = expect.stringContaining(message);
      expect(await running.finished).toMatchObject({ code: 2, stderr });
      await expectNothingLeft(TMPDIR);
    },
  );

  it("ends the run with an error if a script never returns", LONG, async () => {
    const TMPDIR = tempDirectory();
    const file = writeTest(`await send("EVAL 'while true do end' 0");`);
    expect(await hearsay(["sim", file], { env: { TMPDIR } })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("did not respond for 10 s of real time (during EVAL"),
    });
    await expectNothingLeft(TMPDIR);
  });
});
