import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { runProgram } from "../../../../workbench/programs/run.ts";
import { outputOf, writeProgram } from "../programs.ts";

/** Programs by the behavior that they show. The first file of each is its entry point. */
const PROGRAMS: Record<string, Record<string, string>> = {
  "live bindings": {
    "main.mjs": `#!/usr/bin/env node
      import { a, b, c, Late, change, "odd name" as odd } from "./star.mjs"
      import * as all from "./star.mjs"
      console.log(a, b, c, Late.name, odd, this)
      for (const step of change()) console.log(step, a, b, c, all.a, all.inner.b)
      console.log(Object.keys(all), String(all[Symbol.toStringTag]), Object.isExtensible(all))
      try { all.a = 1 } catch (error) { console.log(error.name) }`,
    "star.mjs": `export * from "./values.mjs"; export * as inner from "./values.mjs"
      export * from "./other.mjs"; import { a } from "./values.mjs"; export { a as "odd name" }`,
    "other.mjs": `export const twice = 2; export { a } from "./values.mjs"; export default 1`,
    "values.mjs": `{ let a; a = 5 }
      export let a = 1, { b = 2, ...twice } = {}
      if (a) { var c = 3 }
      export { c }; export class Late {}
      export function* change() {
        yield a++; yield++a; yield b = c = 7; [a, { b }] = [8, { b: 9 }]; yield
        for (c of [10, 11]) yield
        for (a in { x: 1 }) b ||= c += 1
        yield ((a) => (a = 0))()
      }`,
  },
  "default exports": {
    "main.mjs": `for (const name of "abcdef") {
        const { default: value } = await import(\`./\${name}.mjs\`)
        console.log(typeof value, value.name ?? value)
      }`,
    "a.mjs": "export default async function* /* ( */ () {}\n(1)",
    "b.mjs": "export let x = 1; export default class {}\n[1].at(0)",
    "c.mjs": "export /* default */ default (() => {});",
    "d.mjs": "let x = 1; export { x }; export default x = 2\nx = 3",
    "e.mjs": "export default function named() {}",
    "f.mjs": "export default(1, 2)// comment",
  },
  "cycles with hoisted functions": {
    "main.mjs": `import { sep } from "node:path"; import { early } from "./b.mjs";
      export function hoisted() { return sep } export const late = 1; console.log(early());`,
    "b.mjs": `import { hoisted, late } from "./main.mjs"; import * as main from "./main.mjs";
      console.log(hoisted()); export const early = () => late;
      try { main.late } catch (error) { console.log(error.name) }`,
  },
  "top-level await": {
    "main.mjs": `import { value } from "./slow.mjs"; import "./quick.mjs"; import "./after.mjs";
      console.log("main", value);
      process.nextTick(console.log, "tick"); queueMicrotask(() => console.log("microtask"));`,
    "slow.mjs": `console.log("slow");
      export const value = await new Promise((resolve) => setTimeout(resolve, 5, 1));`,
    "quick.mjs": `console.log("quick");`,
    "after.mjs": `import "./slow.mjs"; for await (const each of ["after"]) console.log(each);`,
  },
  "errors of import": {
    "main.mjs": `const names = ["./none.mjs", "./throws", "none", "node:none", "./data.json",
        "./missing.mjs", "./missing_cjs.mjs", "./throws.mjs", "./throws.mjs", "./syntax.js", "./a.txt"];
      for (const name of names)
        await import(name).catch((error) => console.log(name, error.name, error.code));`,
    "data.json": "1",
    "a.txt": "1",
    "missing.mjs": `import { none } from "node:fs"; console.log("not reached");`,
    "missing_cjs.mjs": `import { none } from "./empty.cjs";`,
    "empty.cjs": "",
    "throws.mjs": `console.log("once"); throw new RangeError();`,
    "syntax.js": "let let",
  },
  "import.meta and stack traces": {
    "main.mjs": `import {
        other,
      } from "./other.mjs?query"; import { other as again } from "./other.mjs";
      export const place = () => new Error().stack.split("\\n")[1].match(/file:.*\\d/)[0];
      const { url, dirname, filename, main, resolve } = import.meta;
      console.log(url, dirname, filename, main, resolve("./none"), resolve("fs"), place());
      console.log(other.url, other.main, other === again);`,
    "other.mjs": "export const other = import.meta;",
  },
  "CommonJS from an ES module": {
    "main.mjs": `import whole, { a } from "./a.cjs"; import { a as b } from "./star.mjs";
      import * as star from "./star.mjs"; import data from "./data.json" with { type: "json" };
      import fs, { readFile } from "fs"; import { createRequire } from "node:module";
      const require = createRequire(import.meta.url);
      console.log(whole, a, b, star.a, data, data === require("./data"), require.main);
      console.log(whole === require("./a.cjs"), fs === require("node:fs"), readFile === fs.readFile);
      console.log(fs.promises === require("fs/promises"), process === require("process"));
      console.log(fs === process.getBuiltinModule("fs"), global === globalThis.globalThis);`,
    "star.mjs": `export * from "./a.cjs";`,
    "a.cjs": "exports.a = 1;",
    "data.json": '\uFEFF{ "b": 2 }',
  },
  "a namespace whose exports come from CommonJS": {
    "main.mjs": `import * as all from "./wrapper.mjs"; import { inner } from "./outer.mjs";
      console.log(Object.keys(all), all.A.name, all.b, all.default.name, all.c, inner.b);`,
    "outer.mjs": `export * as inner from "./wrapper.mjs";`,
    "wrapper.mjs": `import A from "./a.cjs"; export { A, A as default };
      export { b } from "./b.cjs"; export * from "./middle.mjs";`,
    "middle.mjs": `export { b as c } from "./b.cjs";`,
    "a.cjs": "module.exports = class A {};",
    "b.cjs": "exports.b = 2;",
  },
  immediates: {
    "main.cjs": `const kept = setImmediate(console.log, "kept").unref();
      console.log(kept.hasRef(), kept.ref().hasRef());
      setImmediate(console.log, "disposed")[Symbol.dispose]();
      clearImmediate(setImmediate(console.log, "cleared"));
      setImmediate(() => {
        console.log(kept.hasRef());
        setImmediate(console.log, "keeps nothing alive").unref();
      });`,
  },
  CommonJS: {
    "main.js": `const process = require("process"); exports.early = 1;
      console.log(require.main === module, module.id, this === exports, __filename, __dirname);
      console.log(require("./lib"), module.children.length, module.loaded, module.paths[0]);
      delete require.cache[require.resolve("./lib")]; require("./lib");
      console.log(Object.keys(require.cache));
      for (const name of ["./none", "./throws", "./throws", "./async.mjs", "./bad.json"])
        try { require(name) } catch (error) { console.log(error.name, error.code) }
      console.log({ ...require("./detected.js") }, require("./whole.mjs"));
      import("./async.mjs").then(({ a }) => console.log(a));
      process.nextTick(console.log, "tick"); queueMicrotask(() => console.log("microtask"));
      return`,
    "lib/index.js": `console.log(require("../main"), module.parent === require.main);
      module.exports = (function () { return typeof this })();`,
    "throws.js": `console.log("again"); throw new RangeError();`,
    "async.mjs": "export const a = await 1;",
    "bad.json": "{",
    "detected.js": "export default 1; export const a = typeof require;",
    "whole.mjs": `const a = 5; export { a as "module.exports" };`,
  },
  "package resolution": {
    "main.js": `import a from "dual"; import b from "#inner"; import c from "self/c";
      import d from "dual/sync"; import e from "old"; import f from "./f.cjs";
      console.log(a, b, c, d, e, f);
      await import("dual/a.mjs").catch((error) => console.log(error.code));`,
    "package.json": JSON.stringify({
      name: "self",
      type: "module",
      imports: { "#inner": { node: "./c.js" } },
      exports: { "./c": "./c.js" },
    }),
    "c.js": "export default typeof module;",
    "f.cjs": `module.exports = [require("dual"), require("dual/sync").default];`,
    "node_modules/old/index.js": "module.exports = typeof module;",
    "node_modules/dual/package.json": JSON.stringify({
      exports: {
        ".": { import: "./a.mjs", require: "./a.js" },
        "./sync": { "module-sync": "./a.mjs", default: "./a.js" },
      },
    }),
    "node_modules/dual/a.mjs": `export default "import";`,
    "node_modules/dual/a.js": `module.exports = "require";`,
  },
  TypeScript: {
    "main.ts": `import type { None } from "./none.ts"; import b from "./b.cts";
      import { type T, a } from "./a.mts"; console.log(a satisfies T, b);`,
    "a.mts": "export type T = number; export const a: T = 1;",
    "b.cts": "module.exports = 2 as number;",
  },
};

it.for(Object.entries(PROGRAMS))("prints the same as Node.js for %s", async ([, files]) => {
  const main = writeProgram(files);
  const { stdout } = await promisify(execFile)(process.execPath, [main], { env: {} });
  const simulate = () =>
    runProgram((sim) => sim.host("a", main).then(() => sim.sleep(100)), { seed: "1" });
  const cold = await simulate();
  const warm = await simulate();
  expect(outputOf(cold)).toEqual(stdout.trimEnd().split("\n"));
  expect(warm).toEqual(cold);
});
