/**
 * Tests how `CheckerSet` dispatches hooks and collects violations.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import type { Checker } from "../../../lab/invariants/checker.ts";
import type { Violation } from "../../../lib/simulation/outcome.ts";
import { VIOLATIONS_MAX, CheckerSet } from "../../../lab/invariants/checker_set.ts";
import { FakeRobot, messageFrom } from "./fixtures.ts";

const ROBOT = new FakeRobot(0);
const MESSAGE = messageFrom(1);
const FILE = new Uint8Array();

/** Sample arguments for every hook. */
const HOOK_ARGS = {
  generationStarted: [ROBOT, 1],
  generationEnded: [ROBOT, true, 2],
  heldDown: [1, 7],
  ticking: [ROBOT, 3],
  ticked: [ROBOT, 4],
  receiving: [ROBOT, MESSAGE, 5],
  received: [ROBOT, MESSAGE, 6],
  sent: [ROBOT, 1, MESSAGE, 7],
  refused: [ROBOT, 8],
  queued: [1, 4, 9],
  done: [ROBOT, 10],
  claimed: [ROBOT, "won", 11],
  wrote: [ROBOT, FILE, 12],
  forgot: [1, 13],
  storeForgot: [14],
  diedOut: [],
  healed: [15],
  ended: [[ROBOT], 16],
} satisfies {
  [H in keyof Omit<Checker, "name" | "violations">]-?: Parameters<Required<Checker>[H]>;
};

const HOOKS = Object.keys(HOOK_ARGS) as (keyof typeof HOOK_ARGS)[];

/** Creates a checker that implements `hooks` and appends each call to `calls`. */
function listener(name: string, hooks: readonly string[], calls: unknown[]): Checker {
  const spyOn =
    (hook: string) =>
    (...args: unknown[]) =>
      void calls.push([name, hook, ...args]);
  const found = Object.fromEntries(hooks.map((hook) => [hook, spyOn(hook)]));
  return { name, violations: [], ...found };
}

function callHook(checkers: CheckerSet, hook: keyof typeof HOOK_ARGS): void {
  const call = checkers[hook] as (...args: unknown[]) => void;
  call.apply(checkers, HOOK_ARGS[hook]);
}

describe.each(HOOKS)("CheckerSet.%s", (hook) => {
  test.each([0, 1, 3, 9])("calls all %i checkers that implement the hook, in order", (count) => {
    const calls: unknown[] = [];
    const others = HOOKS.filter((other) => other !== hook);
    const names = Array.from({ length: count }, (_, i) => `c${i}`);
    const listeners = names.map((name) => listener(name, [hook], calls));
    const checkers = new CheckerSet([listener("unrelated", others, calls), ...listeners]);
    callHook(checkers, hook);
    expect(calls).toEqual(names.map((name) => [name, hook, ...HOOK_ARGS[hook]]));
  });
});

function violation(checker: string, atMs: number): Violation {
  return { checker, atMs, robot: 0, what: "" };
}

/** Creates a checker with preset violations. */
function stubChecker(...violations: Violation[]) {
  return { name: "finder", violations };
}

test("returns violations in a stable chronological order", () => {
  const a = stubChecker(violation("a", 7));
  const b = stubChecker(violation("b", 3));
  const checkers = new CheckerSet([a, b]);
  expect(checkers.violations.map(({ checker }) => checker)).toEqual(["b", "a"]);
  b.violations.push(violation("c", 9));
  a.violations.push(violation("d", 8), violation("e", 9));
  const names = () => checkers.violations.map(({ checker }) => checker);
  expect(names()).toEqual(["b", "a", "d", "e", "c"]);
  // Violations with equal timestamps stay in detection order.
  a.violations.push(violation("f", 9));
  expect(names()).toEqual(["b", "a", "d", "e", "c", "f"]);
  expect(names()).toEqual(["b", "a", "d", "e", "c", "f"]);
});

test("returns at most VIOLATIONS_MAX violations", () => {
  const many = stubChecker(...Array.from({ length: 40 }, (_, i) => violation("a", i)));
  const checkers = new CheckerSet([many]);
  expect(checkers.violations.map(({ atMs }) => atMs)).toEqual([...Array(VIOLATIONS_MAX).keys()]);
  many.violations.push(violation("a", 50));
  expect(checkers.violations).toHaveLength(VIOLATIONS_MAX);
});

test.each([0, 1, 2])(
  "sets `failed` to true when the checker at index %i reports a violation",
  (index) => {
    const stubs = [stubChecker(), stubChecker(), stubChecker()];
    const checkers = new CheckerSet(stubs);
    expect(checkers.failed).toBe(false);
    stubs[index]!.violations.push(violation("a", 1));
    expect(checkers.failed).toBe(true);
  },
);
