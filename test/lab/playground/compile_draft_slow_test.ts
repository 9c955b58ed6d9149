/** Tests that the playground and the commands accept the same files, and blame the same lines. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";

import { compileDraft } from "../../../lab/playground/compile_draft.ts";
import { protocolSources } from "../../../lab/playground/page.ts";
import { planOf, protocolOf } from "../../../lab/playground/plan.ts";
import { isEditable, parseFragment } from "../../../lab/playground/settings.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import {
  chooseProtocol,
  PROTOCOL_NAMES,
  type ProtocolModule,
} from "../../../robots/protocols/choice.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../../robots/protocols/read_file.ts";

function compileFile(name: string, text: string): ProtocolModule {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-draft-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, name), text);
  return compileProtocol(readProtocolFile(join(directory, name)));
}

function loadersOf(line: string): (() => unknown)[] {
  const text = `interface A {\n}\n${line}\nexport default { promisesConvergence: false, start: () => ({}) };`;
  return [compileFile, compileDraft].map(
    (compile) => () => chooseProtocol("a.ts", {}, compile("a.ts", text)),
  );
}

it.each(PROTOCOL_NAMES.filter(isEditable))(
  "the source of %s has the built-in's trace, as a draft and as a file",
  (name) => {
    const settings = parseFragment(
      `protocol=${name}&loss=10&crash=20&crashAtMs=300&kill=r2:100-400`,
    );
    const traceOf = (protocolModule?: ProtocolModule): string =>
      simulate(planOf(settings, protocolOf(settings, protocolModule)).scenario, { protocolModule })
        .traceHash;
    for (const compile of [compileFile, compileDraft])
      expect(traceOf(compile("a.ts", protocolSources()[name]!))).toBe(traceOf());
  },
);

it.each([
  "const a = ;",
  "let a; let a;",
  "let a: = 1;",
  "type B = [number number];",
  "enum B { C }",
  "export const enum B { C }",
  "namespace B { export const c = 1; }",
  "module B { export const c = 1; }",
  "class B { constructor(private c: number) {} }",
  "class B { constructor(readonly c: number) {} }",
  "const b = <number>1;",
  'import { Protocol } from "hearsay/protocol";',
  'import "b";',
  'import b = require("b");',
  "import b = Math.PI;",
  "export = 1;",
  'import("b");',
  "async function b() {}",
  "Math.random();",
  'fetch("http://localhost");',
  "undeclared = 1;",
])("both refuse %s with its line", (line) => {
  for (const load of loadersOf(line)) expect(load).toThrow("a.ts:3)");
});

it.each([
  'import { type Protocol } from "hearsay/protocol";',
  "const b = <T>(c: T): T => c, d = <T>(e) => e;",
  "const b = (c: readonly number[]) => ({ enum: c, namespace: 1 }) satisfies A;",
  "class B { private readonly c = 1; d?: number; }",
  "declare enum B { C }",
  "const b = new Map<number, Set<number>>().size < 1;",
])("both accept %s", (line) => {
  for (const load of loadersOf(line)) expect(load).not.toThrow();
});

it("logs 5,000 messages for all robots of a draft together, and then one warning", () => {
  const log = vi.spyOn(console, "log").mockReturnValue();
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  const text = 'for (let i = 1; i <= 3000; i++) console.log("i", i); export default {};';
  const module = compileDraft("a.ts", text);
  module.evaluate();
  module.evaluate();
  expect(log).toHaveBeenCalledTimes(5000);
  expect(log).toHaveBeenLastCalledWith("i", 2000);
  expect(warn).toHaveBeenCalledOnce();
});

it("shares a class without state between the robots of a draft", () => {
  const { evaluate } = compileDraft("a.ts", "class A { a: number = 1; } export default new A();");
  expect(Object.getPrototypeOf(evaluate())).toBe(Object.getPrototypeOf(evaluate()));
});
