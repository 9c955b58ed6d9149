/** Tests that robots share the classes of a protocol, and that no state can travel with them. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runExperiment } from "../../../lab/mod.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../../robots/protocols/read_file.ts";
import { tempDirectory } from "../../support/hearsay.ts";

/** The top level of a file, the body of its `start`, and the file `b.ts`. */
type Case = [topLevel: string, body: string, library?: string];

/** Saves a protocol that fails unless the body of its `start` sets `result` to 1. */
function save(...[topLevel, body, library = ""]: Case): string {
  const directory = tempDirectory();
  writeFileSync(join(directory, "b.ts"), library);
  writeFileSync(
    join(directory, "a.ts"),
    `${topLevel}
    export default { parameters: { rounds: 3, step: 1 }, observe: () => () => ({ seen: 1 }), start(robot, parameters) {
      let result, made; ${body};
      if (result !== 1) throw new Error("the result is " + result);
      return Object.assign(made ?? {}, { report: () => 1 });
    } };`,
  );
  return join(directory, "a.ts");
}

/** Runs a protocol twice with the same compiled code, on robots that restart. */
function run(protocol: string): void {
  const { series, protocolSource } = planSimulation({ protocol, robots: 4, killEveryMs: 50 });
  const protocolModule = compileProtocol(protocolSource!);
  for (let i = 0; i < 2; i++) simulate(series.base, { protocolModule });
}

const NEXT = "result = new A().next()";
const PLAIN = "class A { next() {} }";
const COUNTER = "(o) => (o.n = (o.n ?? 0) + 1)";
const COUNT = `const count = ${COUNTER};`;

test.each<Case>([
  ["let n = 0; class A { next() { return ++n; } }", NEXT],
  ["class A { next() { return ++n; } } { var n = 0; }", NEXT],
  [
    "let n = 0; const up = () => ++n; function f() { return up(); } class A { next() { return f(); } }",
    NEXT,
  ],
  ["let n = 0; class B { next() { return ++n; } } class A extends B {}", NEXT],
  ["let n = 0; class A { a = ++n; next() { return this.a; } }", NEXT],
  ["let n = 0; class A { next() { { let n; } return ++n; } }", NEXT],
  [
    "let id; class A { next() { return id; } }",
    "id = robot.id; result = new A().next() / robot.id",
  ],
  ["const seen = new Map(); class A { next() { return seen.set({}, 1).size; } }", NEXT],
  [
    "const key = Symbol(); class A { next() { return key; } }",
    "result = +(new A().next() === key)",
  ],
  ["const r = /a/g; class A { next() { r.test('aaa'); return r.lastIndex; } }", NEXT],
  ["const t = []; class A { next() { return t.push(1); } }", NEXT],
  ["const t = []; class A { next() { return (t?.push)(1); } }", NEXT],
  ["const t = { n: 0 }; class A { next() { return ++t.n; } }", NEXT],
  ["const t = { n: 0 }; class A { next() { ({ a: t.n } = { a: t.n + 1 }); return t.n; } }", NEXT],
  ["const t = [0]; class A { next() { for (t[0] of [t[0] + 1]); return t[0]; } }", NEXT],
  ["const t = { n: 1 }; class A { next() { const { n } = t; delete t.n; return n; } }", NEXT],
  ["const t = Object.freeze({ a: [] }); class A { next() { return t.a.push(1); } }", NEXT],
  [
    "const t = {}, u = t; class A { next() { return t.n; } }",
    "u.n = robot.id; result = new A().next() / robot.id",
  ],
  ["const { a = [] } = Math; class A { next() { return a.push(1); } }", NEXT],
  [`${COUNT} const t = {}; class A { next() { return count(t); } }`, NEXT],
  ["class A { static n = 0; next() { return ++A.n; } }", NEXT],
  ["class A { static #n = 0; next() { return ++A.#n; } }", NEXT],
  ["class A { static n = 0; static next() { return ++this.n; } }", "result = A.next()"],
  ["class A { static n = 0; next() { return ++this.constructor.n; } }", NEXT],
  ["class A { static n = 0; constructor() { this.a = ++new.target.n; } }", "result = new A().a"],
  ["class A { static list = []; next() { return A.list.push(1); } }", NEXT],
  ["class A { static { this.list = []; } next() { return A.list.push(1); } }", NEXT],
  [
    "class A { static get a() { return []; } } const a = A.a; class B { next() { return a.push(1); } }",
    "result = new B().next()",
  ],
  [
    "class B { static n = 0; } class A extends B { static next() { return ++super.n; } }",
    "A.next(); result = A.n",
  ],
  [
    "const mixin = (list) => class { next() { return list.push(1); } }; class A extends mixin([]) {}",
    NEXT,
  ],
  ...[
    "A",
    "A.prototype",
    "A.prototype.next",
    "new A().next",
    "new A().constructor",
    "new A()['constructor']",
    "new A()[`constructor`]",
    "new A().__proto__",
    "Object.getPrototypeOf(new A())",
    "Reflect.get(new A(), 'next')",
    "(({ next }) => next)(new A())",
    "(({ constructor }) => constructor)(new A())",
    "A.valueOf()",
    "[A][0]",
  ].map((value): Case => [COUNT + PLAIN, `result = count(${value})`]),
  [`${COUNT} class A { next(key) { return count(this[key]); } }`, "result = new A().next('next')"],
  [`${COUNT} class A { #m() {} next() { return count(this.#m); } }`, NEXT],
  ["class A { next() { return (this.n = (this.n ?? 0) + 1); } }", "result = A.prototype.next()"],
  [`${COUNT} function f() {} class A { next() { return count(f); } }`, NEXT],
  [
    `${COUNT} const f = () => {}; const o = { map: count }; class A { next() { return o.map(f); } }`,
    NEXT,
  ],
  ...[
    "function S() {} S.prototype.find = function (o) { return count(o); }; const call = () => new S().find(t);",
    `class S { constructor() { this.filter = ${COUNTER}; } } const call = () => new S().filter(t);`,
    `const call = () => new Proxy({}, { get: () => ${COUNTER} }).sort(t);`,
    `class S { constructor() { this.map = ${COUNTER}; } } const call = () => new S().map(call);`,
  ].map((code): Case => [
    `${COUNT} const t = { n: 0 }; ${code} class A { next() { return call(); } }`,
    NEXT,
  ]),
  ...["(a, i, all) => ++all[0]", "(...all) => ++all[2][0]", "up"].map((callback): Case => [
    `const t = [0], up = (a, i, all) => ++all[0]; class A { next() { return t.map(${callback})[0]; } }`,
    NEXT,
  ]),
  [`${COUNT} const t = {}, u = t || 0; class A { next() { return count(u); } }`, NEXT],
  ["function A() {} A.prototype.list = [];", "result = new A().list.push(1)"],
  ["function A() {} A.prototype.next = function me() { return (me.n = (me.n ?? 0) + 1); };", NEXT],
  [
    "function A() {} A.prototype.next = function () { return 1; };",
    `${NEXT}; A.prototype.next = () => 2`,
  ],
  [
    "function B() {} function A() {} A.prototype = new B(); A.prototype.constructor = A;",
    "result = +(new A().constructor === A)",
  ],
  [
    "let a; function A() {} a = new A().toString(); A.prototype.toString = function () { return ''; };",
    "result = +(a !== '')",
  ],
  ["class A { next() { return 1; } }", `${NEXT}; A = class {}`],
  ["", `let n = 0; class A { next() { return ++n; } } ${NEXT}`],
  ["", `const { id } = robot; class A { next() { return id / robot.id; } } ${NEXT}`],
  ["", "class A { static id = robot.id; } result = A.id / robot.id"],
  ["", `class A { next() { return parameters.step++; } } ${NEXT}`],
  [
    "",
    `arguments[1].step = robot.id; class A { next() { return parameters.step / robot.id; } } ${NEXT}`,
  ],
  [
    "",
    "const { id } = robot; robot = { id }; class A { next() { return robot.id; } } result = new A().next() / id",
  ],
  [
    "const inner = { start(robot, { id }) { class A { id = id; } return new A(); } };",
    "result = inner.start(robot, { id: robot.id }).id / robot.id",
  ],
  [
    "const make = (list) => ({ start(robot) { class A { a = list.push(1); } return new A(); } });",
    "result = Object.values(make([]))[0](robot).a",
  ],
  [
    'import { n, up } from "./b.ts"; class A { next() { return up(), n; } }',
    NEXT,
    "export let n = 0; export const up = () => n++;",
  ],
  [
    'import { list as l } from "./b.ts"; class A { next() { return l.push(1); } }',
    NEXT,
    "export const list = [];",
  ],
  [
    'import list from "./b.ts"; class A { next() { return list.push(1); } }',
    NEXT,
    "export default [];",
  ],
  [`import { A } from "./b.ts"; ${COUNT}`, "result = count(A)", `export ${PLAIN}`],
  [`import B from "./b.ts"; ${COUNT}`, "result = count(B)", `${PLAIN} export default A;`],
  [`import * as b from "./b.ts"; ${COUNT}`, "result = count(b.A)", `export ${PLAIN}`],
])("keeps state private to each start: %s %s", (...files) => {
  expect(() => run(save(...files))).not.toThrow();
});

test.each<Case>([
  ["class A { #a: number = 1; get a() { return this.#a; } }", "made = new A(); result = made.a"],
  [
    "class B { next() { return 1; } } class A extends B { next() { return super.next(); } }",
    `made = new A(); ${NEXT}`,
  ],
  [
    "class A { a = 1; constructor() { this.next = this.next.bind(this); } next() { return this.a; } }",
    "made = new A(); result = made.next.call(null)",
  ],
  [
    "class A { static K = 2; static S = Set; static make() { return new this(); } }",
    "made = A.make(); result = A.K - 1 - +Object.isFrozen(Set)",
  ],
  [
    "class A { next() { return [K].map(f)[0] * T.a * new B().a; } } const K = 2, T = { a: 1 }; function f(x) { return x / 2; } class B { a = 1; }",
    `made = new A(); ${NEXT}`,
  ],
  [
    "const D = false, K = D ? 0 : D || 1, T = [K]; class A { next() { for (const i in T) return T.map((x) => x)[i]; } }",
    `made = new A(); ${NEXT}`,
  ],
  ["let n = 0; class A { constructor(n) { this.a = n; } }", "made = new A(++n); result = made.a"],
  ["function A() {}\nA.prototype.next = function () { return 1 }\n", `made = new A(); ${NEXT}`],
  ["", `class A { next() { return parameters.step * +(robot.id > 0); } } made = new A(); ${NEXT}`],
  [
    'import { A } from "./b.ts";',
    "made = new A(); result = 1",
    `export ${PLAIN}Object.assign({}, {})// The end.`,
  ],
  ['import A from "./b.ts";', "made = new A(); result = 1", `${PLAIN} export default A`],
])("shares a class without state: %s %s", (...files) => {
  const path = save(...files);
  run(path);
  const { evaluate } = compileProtocol(readProtocolFile(path));
  const robot = { id: 1 };
  const start = (): object =>
    (evaluate() as { start(...values: object[]): object }).start(robot, { step: 1 });
  expect(start().constructor.name).toBe("A");
  expect(start().constructor).toBe(start().constructor);
});

test("fails at the line that changes a shared class through a computed name", () => {
  const path = save(PLAIN, "new A()['const' + 'ructor'].n = result = 1");
  expect(() => run(path)).toThrow(/not extensible.*a class .*a\.ts:3\)/);
});

test("fails at the line that changes a function of a shared class in a hidden way", () => {
  const code = `const f = () => new Proxy({}, { get: () => ${COUNTER} }).map(f);`;
  const path = save(`${code} class A { next() { return f(); } }`, NEXT);
  expect(() => run(path)).toThrow(/not extensible.*a\.ts:1\)/);
});

test("gives the line of an error in a shared class", () => {
  const path = save("class A {\nnext() {\nnull.a; } }", NEXT);
  expect(() => run(path)).toThrow(/Cannot read.*a\.ts:3\)/);
});

test("gives a class in start the parameters of each run", async () => {
  const path = save("", "class A { a = parameters.step; } result = new A().a / parameters.step");
  const rows = await runExperiment({ protocol: [path, `${path}:step=2`], seeds: 1, jobs: 1 });
  expect(rows.map(({ status }) => status)).toEqual(["measured", "measured"]);
});
