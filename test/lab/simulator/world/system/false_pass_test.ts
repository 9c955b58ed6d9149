/** Tests that `simulateSystem` never passes a system that it could not check. */
import { Console } from "node:console";
import { PassThrough } from "node:stream";
import { describe, expect, test } from "vitest";

import {
  DEFAULT_SCENARIO,
  InvalidTypeError,
  simulateSystem,
  type SystemEnvironment,
} from "../../../../../lab/simulator/mod.ts";
import {
  InvariantViolation,
  type ViolationEvidence,
} from "../../../../../robots/engine/replica.ts";

type Hook = () => unknown;

function withNode(methods: object) {
  return {
    create: ({ send }: SystemEnvironment<number>) => ({
      receive() {},
      operate: () => send("r1", 1),
      ...methods,
    }),
  };
}

function withInvariant(hooks: object) {
  return { invariants: () => [{ name: "holds", atEnd: () => undefined, ...hooks }] };
}

function withCodec(methods: object) {
  return { codec: { encode: () => Uint8Array.of(1), decode: () => 1, ...methods } };
}

function withTimer(delayMs: number, action: Hook) {
  return {
    create(environment: SystemEnvironment<number>) {
      environment.after(delayMs, action);
      return withNode({}).create(environment);
    },
  };
}

/** Runs a correct system with some properties replaced, and returns the violations. */
function run(system: object, scenario: object = {}) {
  const correct = {
    ...withNode({}),
    ...withInvariant({}),
    operation: () => 1,
    converged: () => true,
  };
  const simulate = simulateSystem({ ...correct, ...system });
  return simulate({ ...DEFAULT_SCENARIO, robots: 2, faultsMs: 300, ...scenario }).violations;
}

async function failLater(): Promise<void> {
  await Promise.resolve();
  throw new Error("broken");
}

describe.each<[string, (hook: Hook) => object]>([
  ["create", (create) => ({ create })],
  ["operation", (operation) => ({ operation })],
  ["invariants", (invariants) => ({ invariants })],
  ["converged", (converged) => ({ converged })],
  ["receive", (receive) => withNode({ receive })],
  ["operate", (operate) => withNode({ operate })],
  ["a timer callback", (action) => withTimer(1, action)],
  ["afterOperation", (afterOperation) => withInvariant({ afterOperation })],
  ["afterStep", (afterStep) => withInvariant({ afterStep })],
  ["atEnd", (atEnd) => withInvariant({ atEnd })],
  ["encode", (encode) => withCodec({ encode })],
  ["decode", (decode) => withCodec({ decode })],
])("%s", (name, systemWith) => {
  test.each<[string, Hook]>([
    ["is async", failLater],
    ["returns a thenable", () => new Proxy({}, { get: () => () => {} })],
    [
      "is a generator",
      function* () {
        yield 1;
      },
    ],
    [
      "is an async generator",
      async function* () {
        yield await Promise.resolve(1);
      },
    ],
    ["discards a promise that rejects", () => void failLater()],
    ["queues a microtask", () => queueMicrotask(() => {})],
    ["calls nextTick", () => process.nextTick(() => {})],
    ["starts a real timer", () => void setTimeout(() => {}, 0)],
  ])("is rejected if it %s", (_, hook) => {
    expect(() => run(systemWith(hook))).toThrow(new RegExp(`^${name}.* must be synchronous`));
  });
});

test("passes a system that logs and keeps state in an invariant", () => {
  const logger = new Console(new PassThrough());
  expect(run(withInvariant({ steps: 0, afterStep: () => logger.log("step") }))).toEqual([]);
});

class MisspelledInvariant {
  readonly name = "misspelled";
  afterstep(): string {
    return this.name;
  }
}

test.each<[string, object]>([
  ['unknown property "codecs"', { codecs: {} }],
  ['"decode" of the codec must be a function', withCodec({ decode: 1 })],
  ["encode() must be a Uint8Array", withCodec({ encode: () => "1" })],
  ['"receive" of the result of create()', withNode({ receive: undefined })],
  ["after() must be a number, got NaN", withTimer(NaN, () => {})],
  ["converged() must be a boolean", { converged: () => [false] }],
  ["invariants() must be an array", { invariants: () => ({}) }],
  ["at least one invariant", { invariants: () => [] }],
  ["name must be a string", withInvariant({ name: undefined })],
  ["must have one of", withInvariant({ atEnd: undefined })],
  ['unknown property "check"', withInvariant({ check() {} })],
  ['unknown property "afterstep"', { invariants: () => [new MisspelledInvariant()] }],
  ["must be a function, got null", withInvariant({ afterStep: null })],
  ["describes the violation, got false", withInvariant({ atEnd: () => false })],
])("rejects a malformed system: %s", (problem, system) => {
  expect(() => run(system)).toThrow(InvalidTypeError);
  expect(() => run(system)).toThrow(problem);
});

test.each<[string, object]>([
  ['unknown property "faults"', { faults: [] }],
  ["robots must be a number", { robots: "3" }],
])("rejects a malformed scenario: %s", (problem, scenario) => {
  expect(() => run({}, scenario)).toThrow(problem);
});

test("fails if the codec cannot decode its own messages", () => {
  expect(() => run(withCodec({ decode() {} }))).toThrow("decode() returned undefined");
});

test("propagates an InvariantViolation instead of restarting the node", () => {
  const system = withNode({
    receive() {
      throw new InvariantViolation({} as ViolationEvidence);
    },
  });
  expect(() => run(system)).toThrow(
    expect.objectContaining({ cause: expect.any(InvariantViolation) }),
  );
});

test("executes an operation after faults that suppressed every tick", () => {
  const plan = { rules: [{ kind: "tick-loss", rate: 1 }] };
  const [violation] = run(withInvariant({ afterOperation: () => "evaluated" }), { plan });
  expect(violation).toMatchObject({ what: "evaluated" });
  expect(violation!.atMs).toBeGreaterThanOrEqual(300);
});

test.each([{ faultsMs: 0 }, { robots: 0 }])("reports that no operation ran with %j", (scenario) => {
  expect(run({}, scenario)).toMatchObject([{ checker: "no_operations" }]);
});
