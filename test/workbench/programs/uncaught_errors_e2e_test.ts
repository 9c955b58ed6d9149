/** Tests that error listeners and supervised restarts work as they do in production. */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { simulate } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";
import { outputOf, writeProgram } from "./programs.ts";

const PRELUDE = `const log = (name) => (error, more) =>
    console.log(name, error?.message ?? error, typeof more === "string" ? more : typeof more);
  const on = (name) => process.on(name, log(name));
  const fail = () => { throw new Error("boom"); };
  on("exit"); on("uncaughtExceptionMonitor");
  setTimeout(() => console.log("alive"), 100);`;

/** On a busy machine, the real timer may print "alive" before the other lines. */
function withAliveLast(lines: string[]): string[] {
  return lines.toSorted((a, b) => Number(a === "alive") - Number(b === "alive"));
}

test.each([
  `on("uncaughtException"); setTimeout(fail, 1)`,
  `on("uncaughtException"); fail()`,
  `on("uncaughtException"); let n = 0;
  const timer = setInterval(() => (++n < 3 ? fail() : clearInterval(timer)), 1)`,
  `process.on("uncaughtException", () => {}).removeAllListeners("uncaughtExceptionMonitor");
  const net = require("net");
  const server = net.createServer((socket) => { socket.end("text"); server.close(); }).listen(0, () =>
    net.connect(server.address().port).on("data", fail).on("close", () => (process.exitCode = 9)))`,
  `on("uncaughtException"); process.nextTick(fail); queueMicrotask(fail)`,
  `on("uncaughtException"); Promise.reject(new Error("boom"))`,
  `on("uncaughtException"); on("unhandledRejection"); Promise.reject(new Error("boom"))`,
  `on("uncaughtException"); process.on("unhandledRejection", fail); Promise.reject(1)`,
  `on("unhandledRejection"); setTimeout(fail, 1)`,
  `process.on("uncaughtException", () => process.exit(4)); setImmediate(fail)`,
  `process.on("unhandledRejection", () => process.exit(5)); Promise.reject(1)`,
  `process.on("uncaughtException", fail); setImmediate(fail)`,
  `Promise.reject(new Error("boom"))`,
  `process.removeAllListeners("uncaughtExceptionMonitor");
  process.on("uncaughtException", ({ code }) => console.log(code)); Promise.reject("text")`,
  `on("unhandledRejection"); process.on("rejectionHandled", () => console.log("handled"));
  const late = Promise.reject(new Error("boom")); setTimeout(() => late.catch(() => {}), 1)`,
])("behaves like Node.js: %s", async (code) => {
  const file = writeProgram({ "main.cjs": `${PRELUDE} ${code}` });
  const real = spawnSync(process.execPath, [file], { encoding: "utf8" });
  const run = await runProgram(
    async (sim) => {
      await sim.host("a", file, { restartDelayMs: 2000 });
      await sim.sleep(1000);
      await sim.stop("a");
    },
    { seed: "1" },
  );
  const lines = outputOf(run).filter((line) => !line.startsWith("uncaught "));
  expect(withAliveLast(lines)).toEqual(withAliveLast(real.stdout.split("\n").slice(0, -1)));
  expect(run.lines.at(-1)!.text).toBe(`exits with code ${real.status}`);
});

test("restarts a service that throws until its database is up, and reports the errors", async () => {
  const file = writeProgram({
    "main.mjs": `await fetch("http://database"); console.log("ready"); setInterval(() => {}, 1000);`,
  });
  const { errors, runs } = await simulate({ out: false }, async (sim) => {
    const lines: string[] = [];
    await sim.host("database", "./fixtures/register.ts");
    sim.crash("database");
    await sim.host("app", file, { restartDelayMs: 500, onOutput: (line) => lines.push(line) });
    await sim.sleep(700);
    await sim.restart("database");
    return lines;
  });
  const error = "uncaught TypeError: fetch failed";
  expect(runs[0]!.result).toEqual([error, error, "ready"]);
  expect(errors).toMatchObject({ "app: died of an uncaught TypeError": 2 });
});

test.each([
  ["has no supervisor", undefined, `throw new Error("boom")`],
  ["keeps dying after the test has returned", 500, `throw new Error("boom")`],
  ["keeps dying, and is restarted slowly", 60_000, `throw new Error("boom")`],
  ["keeps dying after 4 s", 3000, `setTimeout(() => { throw new Error("boom"); }, 4000)`],
  ["keeps dying after 12 s", 100, `setTimeout(() => { throw new Error("boom"); }, 12_000)`],
  ["keeps dying, and is restarted at once", 0, `throw new Error("boom")`],
  [
    "fails an assertion, although it has listeners and a supervisor",
    60_000,
    `process.on("uncaughtException", () => {}).on("unhandledRejection", () => {});
    void (async () => require("node:assert").fail("boom"))()`,
  ],
])("fails the run if a program %s", async (_, restartDelayMs, code) => {
  const file = writeProgram({ "main.cjs": code });
  const running = simulate({ out: false }, async (sim) => {
    await sim.host("a", file, restartDelayMs === undefined ? {} : { restartDelayMs });
    if (restartDelayMs === 100) await sim.sleep(13_000);
  });
  await expect(running).rejects.toMatchObject({ cause: { message: "boom" } });
});

test("fails the run if a supervised program keeps exiting with an error code", async () => {
  const file = writeProgram({ "main.cjs": "process.exit(1)" });
  const running = simulate({ out: false }, (sim) => sim.host("a", file, { restartDelayMs: 5000 }));
  await expect(running).rejects.toThrow("crash loop: Error: a exits with code 1 after");
});

test("fails the run if a supervised server keeps exiting with 0 before it listens", async () => {
  const file = writeProgram({
    "main.cjs": `process.on("uncaughtException", console.error);
      require("fs").mkdirSync("lock"); require("net").createServer().listen(80);`,
  });
  const running = simulate({ out: false }, async (sim) => {
    await sim.host("a", file, { restartDelayMs: 1000 });
    await sim.restart("a");
  });
  await expect(running).rejects.toThrow("crash loop: Error: a exits with code 0 before");
});

test("names a program that keeps failing if the test runs out of time", async () => {
  const file = writeProgram({ "main.cjs": `throw new Error("boom")` });
  const running = simulate({ out: false, timeLimitMs: 5000 }, async (sim) => {
    await sim.host("a", file, { restartDelayMs: 500 });
    await new Promise(() => {});
  });
  const message = expect.stringContaining("a has not recovered from Error: boom");
  await expect(running).rejects.toMatchObject({ cause: { message } });
});

test("counts the nonzero exits of a supervised program", async () => {
  const file = writeProgram({
    "main.cjs": `const fs = require("fs"); fs.appendFileSync("starts", "x");
      if (fs.statSync("starts").size < 3) process.exit(1);
      setInterval(() => {}, 1000);`,
  });
  const { errors } = await simulate({}, (sim) => sim.host("a", file, { restartDelayMs: 100 }));
  expect(errors).toEqual({ "a: exited with code 1": 2 });
});

test("allows a supervised job to exit with 0 after every start", async () => {
  const file = writeProgram({ "main.cjs": `require("net").createServer().listen(80).unref()` });
  const running = simulate({}, (sim) => sim.host("a", file, { restartDelayMs: 100 }));
  await expect(running).resolves.toMatchObject({ errors: {} });
});

test.each([
  [20_000, true],
  [70_000, false],
])("judges a program that can start %i ms after the test has returned", async (ms, passes) => {
  const file = writeProgram({
    "main.cjs": `if (Date.now() < Number(process.argv[2])) throw new Error("boom");
      setInterval(() => {}, 1000);`,
  });
  const running = simulate({ out: false }, (sim) =>
    sim.host("a", file, { restartDelayMs: 100, args: [String(Date.now() + ms)] }),
  );
  expect(await running.then(() => "passes", String)).toMatch(passes ? "passes" : "crash loop");
});

test("allows a program to fail twice after the test has returned", async () => {
  const file = writeProgram({
    "main.cjs": `const fs = require("fs"); fs.appendFileSync("starts", "x");
      if (fs.statSync("starts").size < 4) throw new Error("boom");
      setInterval(() => {}, 1000);`,
  });
  const { errors } = await simulate({}, (sim) => sim.host("a", file, { restartDelayMs: 5000 }));
  expect(errors).toEqual({ "a: died of an uncaught Error": 3 });
});

test("allows a program to keep dying while the test leaves its database down", async () => {
  const file = writeProgram({ "main.mjs": `await fetch("http://database")` });
  const { errors } = await simulate({ out: false }, async (sim) => {
    await sim.host("database", "./fixtures/register.ts");
    sim.crash("database");
    await sim.host("app", file, { restartDelayMs: 500 });
  });
  expect(errors["app: died of an uncaught TypeError"]).toBeGreaterThan(3);
});

test("fails the run for an error of the test, even if the test has a listener", async () => {
  const running = simulate({ out: false }, () => {
    process.on("unhandledRejection", () => {});
    void Promise.reject(new Error("boom"));
  });
  await expect(running).rejects.toMatchObject({ cause: { message: "boom" } });
});
