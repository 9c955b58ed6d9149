/** Tests protocols that consist of several files, or that wrap a built-in protocol. */
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { describe, expect, test } from "vitest";
import { describeOverlap } from "../../../results/overlap.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { BUILT_IN_PROTOCOLS, needsStream } from "../../../robots/protocols/choice.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import * as builtIns from "../../../robots/protocols/mod.ts";
import { readProtocolFile } from "../../../robots/protocols/read_file.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { caveatsOf } from "../../../results/verdict.ts";

type Files = Record<string, string>;

/** Writes the files into a new directory, and returns the path of the first. */
function save(files: Files): string {
  const directory = tempDirectory();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return join(directory, Object.keys(files)[0]!);
}

const compile = (files: Files) => compileProtocol(readProtocolFile(save(files)));

function run(protocol: string, settings: SettingValues = {}) {
  const { series, protocolSource } = planSimulation({ protocol, ...settings });
  const protocolModule = protocolSource && compileProtocol(protocolSource);
  return simulate(series.base, { protocolModule });
}

/** Returns the error of a protocol's run, with paths from the directory of its main file. */
function errorOf(files: Files): string {
  const path = save(files);
  let message = "no error";
  try {
    run(path);
  } catch (error) {
    message = (error as Error).message;
  }
  return message.replaceAll(dirname(path) + sep, "").replaceAll(sep, "/");
}

describe("imports", () => {
  const LIBRARY = {
    "a.ts": `export const one: number = 1, { two, list: [three] } = { two: 2, list: [3] }
      export let count = 0;
      export function add() { [count] = [count + 1]; }
      export class Four { value = 4 }
      export const early = five();
      export default function five() { return 5; }
      export { one as "a name" };`,
    "star.mjs": `export * from "./a.ts"; export * from "./sub/again.js"; export * as all from "./a.ts";
      export const two = "own";`,
    "sub/again.js": `import { count, one } from "../a.ts"; export { count, one };
      export { default, add as increment } from "../a.ts";`,
    "effect.js": `import { add } from "./a.ts"; add();`,
    "data.json": '\uFEFF{ "list": [{ "a": 1 }], "__proto__": 2 }',
  };

  test.each([
    [
      'import five, { one, two as b, three, Four, early } from "./a.ts"',
      "[one, b, three, new Four().value, five(), early]",
      [1, 2, 3, 4, 5, 5],
    ],
    ['import { "a name" as one } from "./a.ts"', "one", 1],
    [
      'import * as a from "./sub/again.js"',
      "Object.keys(a)",
      ["count", "default", "increment", "one"],
    ],
    [
      'import * as a from "./star.mjs"',
      "[a.one, a.two, a.all.two, a.default]",
      [1, "own", 2, undefined],
    ],
    ['import { count, add } from "./a.ts"', "[count, add(), count]", [0, undefined, 1]],
    [
      'import { count, increment, all } from "./star.mjs"',
      "(increment(), [count, all.count])",
      [1, 1],
    ],
    [
      'import "./effect.js"; import "./sub/../effect.js"; import { count } from "./a.ts"',
      "count",
      1,
    ],
    ['import {} from "./effect.js"; import { count } from "./a.ts"', "count", 1],
    ['import { type A } from "absent"; export { type B } from "./absent.ts"', "1", 1],
    [
      'import data from "./data.json" with { type: "json" }',
      "Object.values(data)",
      [[{ a: 1 }], 2],
    ],
    ['import * as all from "hearsay/protocol"', "all.rumor.parameters", { k: 2, fanout: 1 }],
    ["", "(() => { return{ ...(0, { a: 1 }), ...null, ...{ ...[2] } } })()", { a: 1, 0: 2 }],
  ])("%s gives %s its usual value, even above the import", (imports, expression, expected) => {
    const module = compile({ "main.ts": `export default ${expression}\n${imports}`, ...LIBRARY });
    // The second robot must not see the first one's changes.
    expect([module.evaluate(), module.evaluate()]).toEqual([expected, expected]);
  });

  test.each([
    ['import { b } from "./ok.js"', '"./ok.js" has no export named "b"; it exports a, list'],
    ['import b from "./ok.js"', '"./ok.js" has no default export'],
    ['export { b } from "./ok.js"', 'has no export named "b"'],
    ['import { A } from "./ok.js"; let b: A', 'a type needs "import type"'],
    ['import { A } from "./ok.js"', 'a type needs "import type"'],
    ["const __files = 1", "the name __files is reserved"],
    ["let __default; export default 1", "the name __default is reserved"],
    ['import { a as __builtIns } from "./ok.js"', "the name __builtIns is reserved"],
    ["(function (__linkCopy) { return { ...[] } })()", "the name __linkCopy is reserved"],
    ["function __copySource() {}", "the name __copySource is reserved"],
    ['import { a } from "./both.js"', 'has no export named "a"'],
    ['import { a } from "./data.json"', "it exports default"],
    ['import "../main.js"', "the imports form a cycle"],
    ['import "./inner.ts"', "the imports form a cycle"],
    ['import "./absent.ts"', 'cannot import "./absent.ts": no such file'],
    ['import "./ok"', "the path must end in .ts, .mts, .js, .mjs or .json"],
    ['import ".."', "the path must end in"],
    ['import "./ok.js" with { type: "json" }', "the only attribute is"],
    ['import "zod"', "can import only paths that start with ./ or ../"],
    ['import "node:fs"', "can import only paths"],
    ['export * from "/tmp/a.js"', "can import only paths"],
    ['import "file:///tmp/a.js"', "can import only paths"],
    ['import { antiEntropy } from "hearsay/protocol"', "has no start function to wrap"],
    [
      'import a from "hearsay/protocol"',
      "it exports cyclon, flood, gossipsub, plumtree, pushSum, raft, rumor, swim",
    ],
    ['import("./ok.js")', "import() is not allowed"],
    ["import.meta.url", "import.meta is not allowed"],
    ["await 1", "async and await are not allowed"],
    ["let a = ;", "Expression expected"],
    ["Math.random()", "impossible to replay"],
    ['import { a } from "./ok.js"; a = 2', "only a getter"],
    ['import { list } from "./ok.js"; list = 2', "Assignment to constant"],
    ['import * as ok from "./ok.js"; ok.list = 2', "read only"],
    ['import data from "./data.json"; data.list[0].a = 2', "read only"],
    ...["sort(() => -1)", "shift()", "pop()", "push(1)", "splice(0, 1)", "unshift(1)"].map(
      (call) => [
        `import data from "./data.json"; data.list.${call}`,
        "copy it first, because those are frozen",
      ],
    ),
    ["Math.n = 1", "not extensible"],
    ['import { swim } from "hearsay/protocol"; swim.parameters.fanout = 1', "read only"],
    ['import { swim } from "hearsay/protocol"; swim.start.calls = 1', "not extensible"],
    ['import { gossipsub } from "hearsay/protocol"; gossipsub.upkeep.pop()', "Cannot delete"],
  ])("reports %s with its file and line", (statement, problem) => {
    const message = errorOf({
      "main.js": 'import "./lib/inner.ts"; export default {};',
      "lib/inner.ts": `\n\n${statement}`,
      "lib/ok.js": "export let a = 1; a++; export const list = [];",
      "lib/other.js": "export const a = 1;",
      "lib/both.js": 'export * from "./ok.js"; export * from "./other.js";',
      "lib/data.json": '{ "list": [{ "a": 1 }, 2] }',
    });
    expect(message).toContain(problem);
    expect(message).toMatch(/^[^\n]* \(lib\/inner\.ts:3\)$/);
  });

  test.each(["/* default */", "// default\n", "/* default\n */ /**/"])(
    "ignores the comment %j inside export default",
    (comment) => {
      expect(compile({ "main.js": `export ${comment} default /* default */ 5` }).evaluate()).toBe(
        5,
      );
    },
  );

  test.each(["[\n1,\n]\n\n", '{\n"a": 1\n"b": 2\n}', "[\n1,\nNaN,\n2\n]", "[\n1,\n2"])(
    "reports the line of the mistake in the JSON %j",
    (json) => {
      const files = { "main.js": 'import "./data.json"', "data.json": json };
      expect(errorOf(files)).toMatch(/: invalid JSON: [^\n]* \(data\.json:3\)$/);
    },
  );

  test.each([
    ["onTick: fail, report: () => 0", "() => ({})", "failed on r"],
    ["report: () => 0", "fail", "the observer of main.js failed"],
  ])("names the imported file in which { %s } or %s throws", (handlers, observer, start) => {
    const message = errorOf({
      "main.js": `import { fail } from "./lib/fail.ts";
        export default { start: () => ({ ${handlers} }), observe: () => ${observer} };`,
      "lib/fail.ts": 'import "../main.json";\nexport function fail(): void { Date.now(); }',
      "main.json": "0",
    });
    expect(message).toMatch(new RegExp(`${start}.*impossible to replay.* \\(lib/fail\\.ts:2\\)$`));
  });

  test("the hash covers every file, but not the location or the line endings", () => {
    const files = {
      "app/main.ts": 'import "../star.mjs";\nimport "../data.json";\nexport default 1',
      ...LIBRARY,
    };
    const hashOf = (changed: Files) => readProtocolFile(save({ ...files, ...changed })).sha256;
    const windows = Object.entries(files).map(
      ([name, text]) => [name, text.replaceAll("\n", "\r\n")] as const,
    );
    const original = hashOf({});
    expect(hashOf(Object.fromEntries(windows))).toBe(original);
    expect(readProtocolFile(relative(".", save(files))).sha256).toBe(original);
    for (const name of ["app/main.ts", "a.ts", "sub/again.js", "data.json"] as const)
      expect(hashOf({ [name]: `${files[name]} ` }), name).not.toBe(original);
  });

  test("10,000 robots, and a later loading of the same protocol, share one copy of the data", () => {
    const path = save({ "main.js": 'export { default } from "./a.json"', "a.json": "[[1, 2]]" });
    const [first, second] = [1, 2].map(() => compileProtocol(readProtocolFile(path)));
    const copies = new Set(Array.from({ length: 10_000 }, first!.evaluate));
    expect([...copies.add(second!.evaluate())]).toEqual([[[1, 2]]]);
  });

  test("refuses more than 32 MiB", () => {
    const files = { "main.js": 'import "./a.json"', "a.json": "0".padEnd(2 ** 25) };
    expect(errorOf(files)).toContain("at most 32 MiB together (main.js:1)");
  });

  test("follows symbolic links, as in a mounted ConfigMap", () => {
    const real = save({
      "..1/main.js": 'export { default } from "./lib/a.js"',
      "..1/lib/a.js": "export default 1",
    });
    const mount = dirname(dirname(real));
    symlinkSync("..1", join(mount, "..data"));
    symlinkSync("..data/main.js", join(mount, "main.js"));
    expect(readProtocolFile(join(mount, "main.js")).sha256).toBe(readProtocolFile(real).sha256);
  });

  test.each([
    ["a linked main file", "current.js", "real/v1/main.js", "current.js", "real/a.js"],
    ["a linked directory of imports", "lib", "real/v1", "main.js", "real/a.js"],
    ["a linked directory of the main file", "lib", "real/v1", "lib/main.js", "real/a.js"],
    ["a link that keeps the path valid", "mount", "real", "mount/v1/main.js", "mount/a.js"],
  ])("names the file of an error behind %s", (_, link, target, main, expected) => {
    for (const mistake of ["null.x", "let a = ;"]) {
      const first = save({
        "main.js": 'export { default } from "./lib/main.js"',
        "a.js": "",
        "real/v1/main.js": 'import "../a.js"; export default {}',
        "real/a.js": mistake,
      });
      const directory = realpathSync.native(dirname(first));
      symlinkSync(target, join(directory, link));
      expect(() => run(join(directory, main))).toThrow(`(${join(directory, expected)}:1)`);
    }
  });
});

const wrapperOf = (name: string, copy: string): string =>
  save({
    "wrapper.js": `import { ${name === "push-sum" ? "pushSum" : name} as inner } from "hearsay/protocol";
        export default { ...inner, start(robot, parameters) {
          const send = (...values) => robot.send(...values);
          return { ...inner.start(${copy}, parameters) };
        } };`,
  });

const planOf = (name: string, settings: SettingValues) =>
  planSimulation({ protocol: wrapperOf(name, "robot"), ...settings }).series.base;

function expectSameRun(name: string, copy: string): void {
  const stream = needsStream({ name }) && { publishEveryMs: 100, words: 5 };
  const settings = { robots: 8, loss: 0.1, killEveryMs: 700, ...stream };
  const [wrapped, builtIn] = [wrapperOf(name, copy), name].map((each) => run(each, settings));
  expect(wrapped!.violations).toEqual([]);
  expect(wrapped!.traceHash).toBe(builtIn!.traceHash);
  expect({ ...wrapped!.result, protocol: "" }).toEqual({ ...builtIn!.result, protocol: "" });
}

describe("wrappers", () => {
  test.each(Object.keys(BUILT_IN_PROTOCOLS).slice(1))(
    "a wrapper of %s that changes nothing has the same run",
    (name) => {
      expectSameRun(name, "{ ...robot, send }");
    },
  );

  test.each([
    "{ nowMs: 0, ...{ ...robot, send }, ...{} }",
    "Object.assign({}, robot, { send })",
    "Object.create(robot, { send: { value: send } })",
    "{ ...Object.create(Object.freeze({ ...robot })) }",
    "{ ...new Proxy(robot, {}) }",
    "Object.assign({ ...robot, nowMs: 0, known: [] }, robot)",
  ])("the copy %s follows the time", (copy) => {
    expectSameRun("gossipsub", copy);
  });

  test("a wrapper gets the checks and warnings of its built-in protocol", () => {
    expect(() => planOf("gossipsub", {})).toThrow("without --publish-every");
    const early = planOf("gossipsub", { publishEveryMs: 100, warmUpMs: 0 });
    expect(caveatsOf({ setup: early })[0]?.fact).toContain("before gossipsub has its mesh");
    expect(describeOverlap(planOf("rumor", { gossipMs: 5 }))).toContain("exchanges overlap");
  });

  test.each(Object.entries(builtIns))("%s refuses to lack any of its parameters", (name, inner) => {
    // Every observer has defaults for rounds and observeEvery.
    for (const key of Object.keys(inner.parameters ?? {}).filter(
      (each) => !/^(rounds|observeEvery)$/.test(each),
    )) {
      const message = errorOf({
        "main.js": `import { ${name} as inner } from "hearsay/protocol";
          const { ${key}, ...parameters } = inner.parameters;
          export default { ...inner, parameters, validate() {} };`,
      });
      expect(message).toContain(`lacks the parameter ${key}; add ...${name}.parameters to its`);
    }
  });

  test("does not suggest the built-in parameters to a wrapper that has them", () => {
    expect(() => run(`${wrapperOf("push-sum", "robot")}:epsilon=0`)).toThrow(/positive, got 0$/);
  });

  test("only the protocol that a file spreads decides whether it needs a stream", () => {
    const imports =
      'import * as all from "hearsay/protocol"; import { gossipsub } from "hearsay/protocol";';
    const plan = (name: string) =>
      planSimulation({
        protocol: save({ "main.js": `${imports} export default { ...all.${name} };` }),
      });
    expect(() => plan("gossipsub")).toThrow("without --publish-every");
    expect(() => plan("flood")).not.toThrow();
  });

  test("the functions of a copy use its replaced neighbors and words", () => {
    const file = save({
      "main.js": `export default { promisesConvergence: false, start(robot) {
        const copy = { ...robot, known: [5] };
        copy.neighbors = [7];
        const { randomNeighbors, has } = { ...copy };
        throw new Error(JSON.stringify([randomNeighbors(3), has(5), has(0), new { ...{ Set } }.Set().size]));
      } };`,
    });
    expect(() => run(file)).toThrow("[[7],true,false,0]");
  });

  test.each([
    ["neighbors", "copy = { ...robot, neighbors: new Set(robot.neighbors) }"],
    ["known", "copy = Object.assign({}, robot, { known: new Set() })"],
    ["neighbors", "copy = { ...robot, get neighbors() { return new Set(); } }"],
    ["known", "copy = { ...robot, get known() { return new Set(); } }"],
    ["neighbors", "copy.neighbors = new Set()"],
    ["neighbors", "copy.neighbors = [2]; copy.neighbors = new Set()"],
    ["known", "copy = { ...robot, known: [] }; Object.assign(copy, { known: new Set() })"],
  ])("refuses a Set as %s in %s", (key, statement) => {
    const message = errorOf({
      "main.js": `import { rumor } from "hearsay/protocol";
        export default { ...rumor, start(robot, parameters) { let copy = { ...robot };
          ${statement};
          return rumor.start(copy, parameters);
        } };`,
    });
    expect(message).toContain(`robot.${key} must be an array, got a value of type Set (main.js:3)`);
  });

  test("a copy follows the known words, and keeps what a wrapper overrides or adds", () => {
    const file = save({
      "main.js": `export default { promisesConvergence: false, start(robot) {
        let reads = 0;
        const inner = { ...robot, neighbors: [7], get nowMs() { return ++reads; }, extra: 1 };
        const outer = { ...inner, id: 9 };
        inner.neighbors = [8];
        if (robot.id === 1) robot.send(2, "a", { words: robot.known });
        return { onMessage() {
          const { id, neighbors, known, extra } = outer;
          throw new Error(JSON.stringify([id, neighbors, known, extra, outer.nowMs, outer.nowMs]));
        } };
      } };`,
    });
    expect(() => run(file, { robots: 2, words: 2, copies: 1 })).toThrow("[9,[8],[0,1],1,1,2]");
  });
});
