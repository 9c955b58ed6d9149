import { EventEmitter } from "node:events";
import fs from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import { runProgram } from "../../../workbench/programs/run.ts";
import { outputOf, writeProgram } from "./programs.ts";

/** Starts the program on two hosts, and then restarts the first. */
function runOnTwoHosts(main: string) {
  return runProgram(
    async (sim) => {
      for (const name of ["a", "b"]) await sim.host(name, main);
      await sim.restart("a");
      await sim.sleep(10);
    },
    { seed: "1" },
  );
}

describe("each process", () => {
  it("has its own instance of every module", async () => {
    const main = writeProgram({
      "main.mjs": `import a from "./a.mjs"; import b from "./b.cjs";
        import c from "./c.json" with { type: "json" };
        console.log(a.push(0), b.push(0), c.push(0));`,
      "a.mjs": "export default [];",
      "b.cjs": "module.exports = [];",
      "c.json": "[]",
    });
    expect(outputOf(await runOnTwoHosts(main))).toEqual(["1 1 1", "1 1 1", "1 1 1"]);
  });

  it("loads a file again once it has been edited", async () => {
    const main = writeProgram({ "main.mjs": "console.log(1);" });
    await runOnTwoHosts(main);
    fs.writeFileSync(main, "console.log(2);");
    expect(outputOf(await runOnTwoHosts(main))).toEqual(["2", "2", "2"]);
  });

  it.for([
    ["globalThis", "'count'"],
    ["global", "Symbol.for('count')"],
    ["process", "'count'"],
    ["console", "'count2'"],
    ["Reflect", "'count'"],
    ["require('fs')", "'count'"],
    ["require('fs').promises", "'count'"],
  ])("has its own properties of %s", async ([owner, key]) => {
    const main = writeProgram({
      "main.cjs": `const [owner, key] = [${owner}, ${key}]; const had = key in owner;
        owner[key] = (owner[key] ?? 0) + 1; console.log(had, owner[key]);`,
    });
    expect(outputOf(await runOnTwoHosts(main))).toEqual(["false 1", "false 1", "false 1"]);
    expect(["count" in globalThis, "count" in process, "count" in fs]).not.toContain(true);
  });

  it("has its own undeclared variables", async () => {
    const main = writeProgram({
      "main.cjs": `const before = [typeof host, typeof both].join();
        host = require("os").hostname(); Function("return this")().both = 1; globalThis.both += 1;
        setTimeout(() => console.log(before, host, globalThis.host, both), 5);`,
    });
    expect(outputOf(await runOnTwoHosts(main))).toEqual([
      "undefined,undefined b b 2",
      "undefined,undefined a a 2",
    ]);
    expect(["host" in globalThis, "both" in globalThis]).toEqual([false, false]);
  });

  it("can add a permanent property to Reflect, and does not see those of the test", async () => {
    Object.assign(Reflect, { getMetadata() {} });
    onTestFinished(() => void Reflect.deleteProperty(Reflect, "getMetadata"));
    const main = writeProgram({
      "main.cjs": `Object.defineProperty(globalThis.Reflect, Symbol.for("registry"), { value: [] });
        console.log(Reflect[Symbol.for("registry")].push(1), typeof Reflect.getMetadata);`,
    });
    expect(outputOf(await runOnTwoHosts(main))).toEqual(Array(3).fill("1 undefined"));
  });

  it("sees its own replacements of globals and built-in functions", async () => {
    const main = writeProgram({
      "main.cjs": `const fs = require("fs"); const { open } = fs; const before = typeof added;
        Object.defineProperty(globalThis, "added", { value: 1 }); delete globalThis.atob;
        const realFetch = fetch; global.fetch = () => realFetch.name;
        fs.open = (...args) => (console.log(before, added, typeof atob, fetch()), open(...args));
        Object.defineProperty(fs, Symbol.for("queue"), { get: () => [] });
        const { prepareStackTrace, stackTraceLimit } = Error;
        Object.assign(Error, { prepareStackTrace: () => 1, stackTraceLimit: 1 });
        Object.assign(Error, { prepareStackTrace, stackTraceLimit });
        if (require("os").hostname() === "b") fs.createWriteStream("file").end();`,
    });
    expect(outputOf(await runOnTwoHosts(main))).toEqual(["undefined 1 undefined fetch"]);
    expect([typeof atob, "added" in globalThis]).toEqual(["function", false]);
  });
});

describe("a run fails, and the change is undone, after", () => {
  it.for<[string, string, () => unknown]>([
    ["Function('return this')().escape = 1", "globalThis.escape", () => escape],
    ["Array.prototype.leaked = 1", "Array.prototype.leaked", () => "leaked" in []],
    ["delete Math.hypot", "Math.hypot", () => "hypot" in Math],
    ["atob.leaked = 1", "atob.leaked", () => "leaked" in atob],
    ["performance.leaked = 1", "performance.leaked", () => "leaked" in performance],
    ["process.versions.leaked = 1", "process.versions.leaked", () => process.versions["leaked"]],
    ["require('events').prototype.a = 1", "events.prototype.a", () => "a" in process],
    ["require('fs').Stats.prototype.a = 1", "fs.Stats.prototype.a", () => "a" in fs.statSync(".")],
    [
      "require('events').captureRejections = true",
      "events.captureRejections",
      () => EventEmitter.captureRejections,
    ],
  ])("%s", async ([code, name, observe]) => {
    const before = observe();
    const { failure } = await runOnTwoHosts(writeProgram({ "main.cjs": code }));
    expect(failure?.checker).toBe("no_escape");
    expect(String(failure?.error)).toContain(`state is shared between hosts: ${name} changed`);
    expect(observe()).toBe(before);
  });
});

describe("a run fails, even if the program catches the error, after", () => {
  it.for([
    ["require('module').register('./other.cjs')", "module.register"],
    ["require('module').registerHooks({})", "module.registerHooks"],
    ["require('module')._load('./other.cjs', module)", 'require("./other.cjs")'],
    ["require('module').prototype.require.call(module, './other.cjs')", 'require("./other.cjs")'],
    ["new module.constructor('a')._compile('', 'a')", "Module.prototype._compile"],
    ["await eval('import(`./other.cjs`)')", 'import("./other.cjs")'],
    ["await new Function('name', 'return import(name)')('zod')", 'import("zod")'],
    ["await import('data:text/javascript,')", 'import("data:text/javascript,")'],
    ["require.extensions['.ts'] = () => {}", "require.extensions"],
    ["fs.writeFileSync('a.js', ''); require('/data/a.js')", "/data/a.js from the simulated disk"],
    ["new (require('node:sqlite').DatabaseSync)('a.db')", "node:sqlite"],
    ["require('node:domain')", "node:domain"],
    ["fs.readFileSync(__dirname + '/other.cjs')", /fs.readFileSync .*other.cjs .* readOnly/],
    ["fs.existsSync(__dirname)", /fs.existsSync .*hearsay-program/],
    ["await fs.promises.writeFile('/var/a', '')", /promises.writeFile .* .var.a .* dataDirectory/],
    ["fs.writeFileSync(__dirname + '/new', '')", "fs.writeFileSync"],
    ["fs.chmodSync(__filename, 0)", "fs.chmodSync"],
    ["fs.writeFileSync('/node_modules/a', '')", "fs.writeFileSync"],
    ["fs.rmSync('/', { recursive: true })", "fs.rmSync"],
    ["fs.createReadStream(__filename).on('error', () => {})", "fs.open"],
    ["fs.readSync(0, Buffer.alloc(1))", "fs.readSync of the real file descriptor 0"],
    ["fs.renameSync('/tmp', '/dev/null')", "fs.renameSync of the real path"],
    ["fs.cpSync('/tmp', '/var/a', { recursive: true })", "fs.cpSync of the real path"],
    ["await fs.promises.cp('/tmp', 'a', { filter: async () => true })", "asynchronous filter"],
    ["fs.watch('.')", "fs.watch"],
    ["fs.symlinkSync('a', 'b')", "fs.symlinkSync"],
    ["(await fs.promises.open('.')).readableWebStream()", "FileHandle.readableWebStream"],
  ] as const)("%s", async ([code, message]) => {
    const main = writeProgram({
      "main.cjs": `const fs = require("fs"); (async () => { ${code} })().catch(() => {});`,
      "other.cjs": "",
    });
    const { failure } = await runOnTwoHosts(main);
    expect(failure?.checker).toBe("no_escape");
    expect(String(failure?.error)).toMatch(message);
  });
});
