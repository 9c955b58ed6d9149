/** A program may look for what the simulation hides, but is refused if it cannot do without. */
import { describe, expect, it } from "vitest";
import {
  simulate,
  type SimulationError,
  type SimulationTest,
} from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";
import { outputOf, writeProgram } from "./programs.ts";

/** Returns a test that runs `code` in an asynchronous function of the package "library". */
function inPackage(code: string, files: Record<string, string> = {}) {
  return running({
    "main.cjs": `require("library")();`,
    "node_modules/library/index.js": `const fs = require("fs"); module.exports = async () => { ${code} };`,
    "node_modules/library/addon.node": "",
    ...files,
  });
}

function running(files: Record<string, string>): SimulationTest {
  const main = writeProgram(files);
  return (sim) => sim.host("app", main).then(() => sim.sleep(100));
}

function errorOf(test: SimulationTest): Promise<SimulationError> {
  return simulate({ out: false }, test).then(
    () => expect.unreachable("the simulation passed"),
    (error: unknown) => error as SimulationError,
  );
}

const PROBES = [
  ["fs.readFileSync('/proc/self/status')", "ENOENT", "status"],
  ["await fs.promises.readdir('/proc/self/fd')", "ENOENT", "fd"],
  ["fs.statSync('/etc/hosts')", "ENOENT", "hosts"],
  ["fs.readFileSync('/etc/no-such-app/config')", "ENOENT", "config"],
  ["require('./addon.node')", "ERR_DLOPEN_FAILED", "addon.node"],
  ["process.dlopen(module, 'addon.node')", "ERR_DLOPEN_FAILED", "addon.node"],
] as const;

describe.for(PROBES)("%s", ([code, errorCode, name]) => {
  it("gets an error that it can catch, and one line in the trace", async () => {
    const attempt = `try { ${code} } catch (error) { console.log(error.code) }`;
    const run = await runProgram(inPackage(attempt + attempt), { seed: "1" });
    expect(outputOf(run)).toEqual([errorCode, errorCode]);
    expect(run.lines.filter(({ text }) => text.startsWith("not simulated"))).toMatchObject([
      { host: "app", text: expect.stringContaining(name) as string },
    ]);
  });

  it("is refused in the name of its package if the error fails the run", async () => {
    expect(await errorOf(inPackage(code))).toMatchObject({
      code: "ERR_SIMULATION_REFUSED",
      message: expect.stringMatching(`${name}.* not simulated.*called by the package library`),
    });
  });
});

it.for(["new Error('no binding', { cause })", "new Error('no binding: ' + cause.message)"])(
  "refuses a program that throws %s for an addon",
  async (error) => {
    const test = inPackage(`try { require("./addon.node") } catch (cause) { throw ${error} }`);
    expect(await errorOf(test)).toMatchObject({ code: "ERR_SIMULATION_REFUSED" });
  },
);

it.for([
  ["console.error(error)", "ERR_SIMULATION_REFUSED"],
  ["console.warn(error); console.error('corrupt state')", "ERR_SIMULATION_FAILED"],
  [
    "console.warn(error); await new Promise((done) => setTimeout(done, 1))",
    "ERR_SIMULATION_FAILED",
  ],
])("treats an exit with 1 after %s as %s", async ([report, code]) => {
  const test = inPackage(
    `try { require("./addon.node") } catch (error) { ${report}; process.exit(1) }`,
  );
  expect(await errorOf(test)).toMatchObject({ code });
});

it.for([
  "require('net').connect(80, '192.0.2.1')",
  "require('dgram').createSocket('udp4').send('a', 53, '192.0.2.1')",
  "fs.createWriteStream('/var/log/app')",
])("names the package behind %s, which Node.js continues later", async (code) => {
  expect((await errorOf(inPackage(code))).message).toContain("called by the package library");
});

it("refuses a test that lets the error of a probe fail it", async () => {
  const error = await errorOf(() => process.dlopen({}, "addon.node"));
  expect(error.code).toBe("ERR_SIMULATION_REFUSED");
});

it("reports another failure as a bug, and lists what was hidden", async () => {
  const code = `fs.existsSync("/proc/cpuinfo"); fs.readFileSync("config.json");`;
  const error = await errorOf(inPackage(code, { "config.json": "{}" }));
  expect(error.code).toBe("ERR_SIMULATION_FAILED");
  expect(error.message).toMatch(
    /needs it:\n.*cpuinfo[^]*the real\s+\S*config\.json;\s+the\s+files/,
  );
});

it("refuses a real file outside the project, even if the program falls back", async () => {
  const other = writeProgram({ "config.json": "{}" });
  const error = await errorOf(inPackage(`fs.existsSync(${JSON.stringify(other)});`));
  expect(error.message).toMatch(/^cannot simulate .*config\.json.*readOnly or files/);
});

it("names the package that changes a prototype", async () => {
  const error = await errorOf(inPackage("Array.prototype.last = function last() { return 1 };"));
  expect(error.message).toContain("Array.prototype.last (from the package library) changed");
});

it.for<[string, Record<string, string>, RegExp]>([
  ["a decorator", { "a.mts": "const d = () => {}; @d class A {}" }, /use a loader/],
  ["an enum", { "a.cjs": "require('./b.cts')", "b.cts": "enum A {}" }, /b\.cts.*use a loader/],
  ["no extension", { "a.mts": "import './b'", "b.ts": "" }, /use a loader/],
  ["an imported type", { "a.mts": "import { B } from './b.mts'", "b.mts": "" }, /use a loader/],
  ["a syntax error", { "a.mjs": "import './b.mjs'", "b.mjs": "let let" }, /load \S*b\.mjs[^;]*$/],
  ["a missing package", { "a.cjs": "require('none')" }, /Cannot find module 'none'/],
])("refuses a program that cannot be loaded because of %s", async ([, files, message]) => {
  expect(await errorOf(running(files))).toMatchObject({
    code: "ERR_SIMULATION_REFUSED",
    message: expect.stringMatching(message),
  });
});

it("refuses a program that does not exist", async () => {
  const { message } = await errorOf((sim) => sim.host("app", "./none.ts"));
  expect(message).toMatch(/^cannot simulate .*none\.ts: the file does not exist$/);
});

it("reports the statistics of an idle process", async () => {
  const test = inPackage(`const { monitorEventLoopDelay } = require("perf_hooks");
    const delay = monitorEventLoopDelay({ resolution: 20 }); delay.enable(); delay.reset();
    new PerformanceObserver(() => {}).observe({ entryTypes: ["gc"] }); setTimeout(() => {}, 1);
    const [space] = require("v8").getHeapSpaceStatistics();
    console.log(Math.round(delay.mean / 1e6), performance.eventLoopUtilization().utilization);
    console.log(process.getActiveResourcesInfo().join(), process._getActiveHandles().length);
    console.log(process.resourceUsage().userCPUTime, space.space_size === space.space_used_size);`);
  expect(outputOf(await runProgram(test, { seed: "1" }))).toEqual(["20 0", "Timeout 0", "0 true"]);
});
