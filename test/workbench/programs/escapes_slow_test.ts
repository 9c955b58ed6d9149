/** Whatever leaves the simulation must fail the run, even if the program swallows the error. */
import { execSync } from "node:child_process";
import { readFileSync, stat } from "node:fs";
import { setTimeout as realSleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";

import { simulate, type SimulationTest } from "../../../workbench/programs/mod.ts";
import { writeProgram } from "./programs.ts";

async function messageOf(test: SimulationTest): Promise<string> {
  return simulate({ out: false }, test).then(
    () => "the run passed",
    (error: Error) => error.message.replaceAll(/\s+/g, " "),
  );
}

function failureOfProgram(source: string): Promise<string> {
  const file = writeProgram({ "program.mjs": source });
  return messageOf(async (sim) => {
    await sim.host("app", file);
    await sim.sleep(1000);
  });
}

/** Statements, in which `node(name)` loads a built-in module, and the text that names each. */
const ESCAPES = [
  ['node("child_process").execSync("true")', "child_process.execSync"],
  ['node("child_process").spawn("true")', "a child process that runs true"],
  ['node("child_process").exec("true")', "child_process.exec"],
  ['node("child_process").spawnSync("node", ["a.js"])', "child_process.spawnSync"],
  ['node("child_process").spawn("node a.js", { shell: true })', "with a shell"],
  ['node("child_process").spawn("node", ["-e", "1"])', "the Node.js flag -e"],
  ['node("child_process").spawn("node")', "without a script"],
  ['node("child_process").fork("a.js", { execArgv: ["--import=b"] })', "flag --import=b"],
  ['node("child_process").fork("a.js", { env: { NODE_OPTIONS: "-r b" } })', "flag -r"],
  ['node("child_process").fork("a.js", { env: { TZ: "Asia/Dili" } })', "its own time zone"],
  ['node("child_process").fork("a.js", { cwd: "/tmp" })', "a cwd other than"],
  ['node("child_process").fork("a.js", { uid: 1 })', "the uid or gid option"],
  ['node("child_process").fork("a.js", { argv0: "b" })', "the argv0 option"],
  ['node("child_process").fork("a.js", { stdio: [0, 1, 2, "ipc", "pipe"] })', '"pipe" as stdio[4]'],
  ['node("child_process").fork("a.js").send(1, node("net").createServer())', "sending a handle"],
  ['node("child_process").fork("program.mjs")', "give an absolute path"],
  ['node("fs").writeFileSync("a.js", ""); node("child_process").fork("a.js")', "simulated disk"],
  ['new (node("child_process").ChildProcess)()._handle.spawn()', "native Process.spawn"],
  ['node("cluster").fork()', "cluster.fork"],
  ['await node("util").promisify(node("child_process").execFile)("true")', "that runs true"],
  ['node("cluster").fork()', "cluster.fork"],
  ['new (node("worker_threads").Worker)("", { eval: true })', "Worker"],
  ["new MessageChannel()", "MessageChannel"],
  ['new BroadcastChannel("all")', "BroadcastChannel"],
  ["Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)", "Atomics.wait"],
  ['node("http2").connect("http://app")', "http2"],
  ['node("http2").createServer().listen(80)', "http2"],
  ['node("tls").connect(443, "app")', "tls.connect"],
  ['await fetch("https://app/")', "tls.connect"],
  ['await fetch("http://example.com/")', "example.com"],
  ['node("net").connect(80, "192.0.2.1").on("error", () => {})', "192.0.2.1"],
  ['node("net").connect("/run/docker.sock").on("error", () => {})', "Unix"],
  ['await node("dns").promises.resolve4("app")', "resolve4"],
  ['node("fs").readFileSync(import.meta.filename)', "program.mjs is not simulated"],
  ['await node("fs/promises").writeFile("/var/escaped", "")', "/var/escaped"],
  ['node("fs").watch(".")', "watch"],
  ['new (node("sqlite").DatabaseSync)("/tmp/escaped.db")', "sqlite"],
  ['node("inspector").open()', "node:inspector"],
  ['new (node("wasi").WASI)({ version: "preview1" })', "node:wasi"],
  ['node("trace_events").createTracing({ categories: ["v8"] }).enable()', "node:trace_events"],
  ['node("vm").runInNewContext("Date.now()")', "vm.runInNewContext"],
  ['node("crypto").generateKeyPairSync("ed25519")', "crypto.generateKeyPairSync"],
  ['await crypto.subtle.generateKey("Ed25519", true, ["sign"])', "crypto.subtle.generateKey"],
  ['node("crypto").checkPrime(7n, () => {})', ": checkPrime"],
  ['new PerformanceObserver(() => {}).observe({ type: "http" })', "PerformanceObserver"],
  ['node("diagnostics_channel").subscribe("all", () => {})', "diagnostics_channel.subscribe"],
  ["process.kill(1)", "process.kill"],
  ['process.chdir("/")', "process.chdir"],
  ["for (const end = Date.now() + 1; Date.now() < end; );", "a loop waits for the clock"],
  ["Array.prototype.shared = 1", "shared"],
  ['node("util").inspect.defaultOptions.depth = 0', "inspect.defaultOptions.depth"],
] as const;

describe("a program", () => {
  it.each(ESCAPES)("fails the run with %s", async (statement, expected) => {
    const source = `const node = (name) => process.getBuiltinModule("node:" + name);
      try { ${statement} } catch {}`;
    expect(await failureOfProgram(source)).toContain(expected);
  });

  it.each([
    ['Promise.reject(new Error("boom"))'],
    ['process.on("unhandledRejection", () => {}); setTimeout(() => { throw new Error("boom") })'],
    ['setTimeout(() => { throw new Error("boom") }, 500)'],
    ['setImmediate(async () => { throw new Error("boom") })'],
    ['process.nextTick(() => { throw new Error("boom") })'],
    ['queueMicrotask(() => { throw new Error("boom") })'],
    ['throw new Error("boom")'],
  ])("fails the run with the uncaught error of %s", async (source) => {
    expect(await failureOfProgram(source)).toContain("boom");
  });

  it.each([
    ["process.exit(3)", "exits with code 3"],
    ["process.exitCode = 3", "exits with code 3"],
    ["process.exitCode = 3; setTimeout(() => process.exit(process.exitCode ?? 0))", "with code 3"],
    ["await new Promise(() => {})", "exits with code 13"],
    ['process.kill(process.pid, "SIGABRT")', "is ended by SIGABRT"],
    ['process.kill(process.pid, "SIGKILL")', "is ended by SIGKILL"],
  ])("fails the run by ending with %s", async (source, expected) => {
    expect(await failureOfProgram(source)).toContain(expected);
    expect(process.exitCode).toBeUndefined();
  });
});

function fail(): never {
  throw new Error("boom");
}

describe("a test", () => {
  const savedStat = stat;
  const savedRandom = Math.random;
  const savedRead = readFileSync;
  const savedExec = execSync;

  it.each<[string, SimulationTest, string]>([
    ["forgets to await a client", (sim) => void sim.client("a", () => sim.sleep(9)), "await it"],
    ["leaves a rejection unhandled", () => void Promise.reject(new Error("boom")), "boom"],
    ["waits forever", () => new Promise(() => {}), "did not finish"],
    ["calls process.exit", () => process.exit(0), "process.exit"],
    ["uses a saved function for I/O", () => savedStat("/", () => {}), "stat used the real"],
    [
      "uses a saved synchronous function",
      () => savedRead(import.meta.filename, "utf8"),
      "readFileSync used",
    ],
    ["starts a process with a saved function", () => savedExec("true"), "execSync used"],
    ["passes a saved function as a callback", () => ["true"].map(savedExec), "execSync used"],
    [
      "starts a client after it has returned",
      (sim) => void sim.sleep(9).then(() => sim.client("a", () => new Promise(() => {}))),
      "await it",
    ],
    ["throws after it has returned", (sim) => void sim.sleep(9000).then(fail), "boom"],
    [
      "has a client that throws after it has returned",
      (sim) => sim.client("a", () => void setTimeout(fail, 9000)),
      "boom",
    ],
    ["imports a module for real", async () => void (await import("ws")), "import()"],
    ["sets an exit code", () => void (process.exitCode = 1), "set process.exitCode"],
    [
      "gives a host a time zone",
      (sim) => sim.host("a", "a.js", { env: { TZ: "Etc/GMT+9" } }),
      "time zone",
    ],
    ["uses a saved source of randomness", () => savedRandom(), "nondeterministic"],
    ["nests simulations", () => simulate({ seeds: 1 }, () => {}).catch(() => {}), "nested"],
    ["passes a function as a host", (sim) => sim.host("a", (() => {}) as never), "path or URL"],
    ["mistypes an option", (sim) => sim.host("a", "a.js", { argv: [] } as never), "argv"],
    [
      "swallows the error for an unknown host",
      (sim) => expect(() => sim.partition(["typo"])).toThrow("typo"),
      "no host called typo",
    ],
  ])("fails if it %s", async (_name, test, expected) => {
    expect(await messageOf(test)).toContain(expected);
  });

  it.each<[string, SimulationTest]>([
    ["forgets to await a client", (sim) => void sim.client("a", () => sim.sleep(9))],
    ["forgets to await its faults", (sim) => void sim.injectFaults({ durationMs: 100 })],
  ])("is refused, and not taken for a bug, if it %s", async (_name, test) => {
    await expect(simulate({}, test)).rejects.toMatchObject({ code: "ERR_SIMULATION_REFUSED" });
  });

  it("names the test's own line for an invalid argument", async () => {
    expect(await messageOf((sim) => sim.sleep("1s" as never))).toContain("(escapes_slow_test.ts:");
  });

  it("escapes control characters in the message of a failure", async () => {
    expect(await messageOf(() => Promise.reject(new Error("a\0b")))).toContain("Error: a\\u{0}b");
  });

  it("fails if it continues after a promise from outside the simulation", async () => {
    const real = realSleep(200);
    const message = await messageOf(async (sim) => {
      setInterval(() => {}, 0.1);
      await real;
      await sim.sleep(1);
    });
    expect(message).toMatch(/real work|nondetermin/);
  });
});
